/* Each kind of argument has a function that adds its words. */
#include "console/tui/prompt_candidates.h"

#include "common/words.h"
#include "console/client/saved.h"
#include "console/tui/app.h"
#include "console/tui/theme.h"
#include <glob.h>
#include <stdio.h>

void prompt_candidates_free(struct prompt_candidates *candidates)
{
    buffer_free(&candidates->words);
}

const char *prompt_candidates_next(const struct prompt_candidates *candidates, size_t *at)
{
    if (*at >= candidates->words.len)
        return NULL;
    const char *word = candidates->words.data + *at;
    *at += strlen(word) + 1;
    return word;
}

void prompt_candidates_add(struct prompt_candidates *candidates, const char *word)
{
    struct bytes typed = candidates->typed;
    const char *other;
    if (typed.len > 0 && (strlen(word) < typed.len || memcmp(word, typed.data, typed.len) != 0))
        return;
    for (size_t at = 0; (other = prompt_candidates_next(candidates, &at)) != NULL;)
        if (strcmp(other, word) == 0)
            return;
    buffer_append(&candidates->words, word, strlen(word) + 1);
    candidates->count++;
}

void prompt_offer_nodes(struct tui *tui, struct prompt_candidates *candidates)
{
    char name[64];
    for (size_t i = 0; i < tui->model->node_count; i++)
        prompt_candidates_add(candidates, model_node_name(tui->model, (int)i, name, sizeof name));
}

void prompt_offer_shards(struct tui *tui, struct prompt_candidates *candidates)
{
    for (size_t i = 0; i < tui->model->shard_count; i++)
        prompt_candidates_add(candidates, tui->model->shards[i].letter);
}

void prompt_offer_themes(struct tui *tui, struct prompt_candidates *candidates)
{
    for (size_t i = 0; theme_name(i) != NULL; i++)
        prompt_candidates_add(candidates, theme_name(i));
}

void prompt_offer_clusters(struct tui *tui, struct prompt_candidates *candidates)
{
    struct saved_names names;
    saved_list(&names);
    for (int i = 0; i < names.count; i++)
        prompt_candidates_add(candidates, names.items[i]);
}

void prompt_offer_files(struct prompt_candidates *candidates)
{
    struct buffer pattern = {};
    glob_t found;
    for (size_t i = 0; i < candidates->typed.len; i++) {
        if (strchr("*?[\\", candidates->typed.data[i]) != NULL)
            buffer_append_char(&pattern, '\\');
        buffer_append_char(&pattern, candidates->typed.data[i]);
    }
    buffer_append_char(&pattern, '*');
    buffer_terminate(&pattern);
    if (glob(pattern.data, GLOB_MARK, NULL, &found) == 0) {
        for (size_t i = 0; i < found.gl_pathc; i++)
            prompt_candidates_add(candidates, found.gl_pathv[i]);
        globfree(&found);
    }
    buffer_free(&pattern);
}

void prompt_candidates_complete(const struct prompt_candidates *candidates, struct buffer *line)
{
    size_t at = 0;
    const char *first = prompt_candidates_next(candidates, &at), *other;
    if (first == NULL)
        return;
    size_t common = strlen(first);
    while ((other = prompt_candidates_next(candidates, &at)) != NULL)
        for (size_t i = 0; i < common; i++)
            if (first[i] != other[i])
                common = i;
    bool ends = candidates->count == 1 && first[common - 1] != '/' && first[common - 1] != '=';
    /* Nothing can be appended to a word in quotes, so only a complete name is quoted. */
    size_t plain = strcspn(first, " \t\n\"'");
    line->len -= candidates->typed.len;
    if (plain < common && candidates->count == 1)
        words_quote(line, bytes_of(first));
    else
        buffer_append(
            line, first, plain < common && plain >= candidates->typed.len ? plain : common);
    buffer_append_text(line, ends ? " " : "");
    buffer_terminate(line);
}

const char *prompt_candidates_list(
    const struct prompt_candidates *candidates, char *out, size_t size)
{
    size_t len = 0, at = 0;
    const char *word;
    out[0] = '\0';
    while ((word = prompt_candidates_next(candidates, &at)) != NULL && len < size)
        len += (size_t)snprintf(out + len, size - len, "%s%s", len > 0 ? "  " : "", word);
    return out;
}
