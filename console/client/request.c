#include "console/client/request.h"

#include "common/memory.h"
#include "console/client/reply.h"
#include "console/client/secret_words.h"
#include <hiredis/hiredis.h>
#include <stdlib.h>

enum { WHAT_WORD_MAX = (REQUEST_WHAT_MAX - 2) / 2 }; /* two words, a space and the NUL */

struct client_request *request_new(const struct bytes *argv, size_t argc)
{
    struct client_request *request = memory_alloc_zeroed(1, sizeof *request);
    const char **data = memory_alloc(argc * sizeof *data);
    size_t *lens = memory_alloc(argc * sizeof *lens);
    size_t what = 0;
    for (size_t i = 0; i < argc; i++) {
        data[i] = argv[i].data != NULL ? argv[i].data : "";
        lens[i] = argv[i].len;
        if (i < 2 && !secret_words_has(argv, i)) {
            size_t shown = strnlen(data[i], lens[i] < WHAT_WORD_MAX ? lens[i] : WHAT_WORD_MAX);
            if (i > 0)
                request->what[what++] = ' ';
            memcpy(request->what + what, data[i], shown);
            what += shown;
        }
    }
    int len = redisFormatCommandArgv(&request->bytes, (int)argc, data, lens);
    if (len < 0)
        abort();
    request->len = (size_t)len;
    secret_words_collect(argv, argc, &request->secrets);
    free(data);
    free(lens);
    return request;
}

void request_hide_secrets(const struct client_request *request, redisReply *reply)
{
    if (!reply_is_error(reply) || request->secrets.len == 0)
        return;
    secret_words_hide_collected(reply->str, buffer_bytes(&request->secrets));
    reply->len = strlen(reply->str);
}

void request_free(struct client_request *request)
{
    if (request->bytes != NULL)
        redisFreeCommand(request->bytes);
    buffer_free(&request->secrets);
    free(request);
}

void request_free_all(struct request_list *list)
{
    struct client_request *request;
    while ((request = TAILQ_FIRST(list)) != NULL) {
        TAILQ_REMOVE(list, request, link);
        request_free(request);
    }
}
