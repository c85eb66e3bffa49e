#include "console/client/request.h"

#include "common/memory.h"
#include "common/resp.h"
#include "console/client/reply.h"
#include "console/client/secret_words.h"
#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <sys/param.h>

enum { WHAT_WORD_MAX = (REQUEST_WHAT_MAX - 2) / 2 }; /* two words, a space and the NUL */
enum { FRAMING_MAX = 16 };                           /* bytes that RESP adds to an argument */

struct client_request *request_new(const struct bytes *argv, size_t argc)
{
    struct client_request *request = memory_alloc_zeroed(1, sizeof *request);
    struct buffer command = {};
    size_t size = FRAMING_MAX;
    size_t what = 0;
    for (size_t i = 0; i < argc; i++) {
        const char *word = argv[i].data != NULL ? argv[i].data : "";
        size += argv[i].len + FRAMING_MAX;
        if (i < 2 && !secret_words_has(argv, i)) {
            size_t shown = strnlen(word, MIN(argv[i].len, WHAT_WORD_MAX));
            if (i > 0)
                request->what[what++] = ' ';
            memcpy(request->what + what, word, shown);
            what += shown;
        }
    }
    buffer_reserve_exactly(&command, size);
    resp_write_command(&command, argv, argc);
    request->bytes = command.data;
    request->len = command.len;
    secret_words_collect(argv, argc, &request->secrets);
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
    free(request->bytes);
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
