/* Reads the file line by line. What a setting means is up to the caller. */
#include "console/client/saved.h"

#include "common/buffer.h"
#include "console/client/trusted_file.h"
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_LENGTH = 2048 };

/* The caller frees the path. */
static struct buffer saved_path(void)
{
    const char *folder = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    struct buffer path = {};
    if (folder != NULL && folder[0] == '/')
        buffer_printf(&path, "%s/slotctl/config", folder);
    else
        buffer_printf(&path, "%s/.config/slotctl/config", home != NULL ? home : "");
    buffer_terminate(&path);
    return path;
}

/* Reads a line to its end, however long it is. *whole: all of it is in `line`, and it has no NUL
 * byte. False: the file has ended. */
static bool saved_read_line(FILE *file, char line[LINE_LENGTH], bool *whole)
{
    size_t len = 0;
    int byte;
    *whole = true;
    while ((byte = getc(file)) != EOF && byte != '\n') {
        *whole = *whole && byte != '\0' && len + 1 < LINE_LENGTH;
        if (*whole)
            line[len++] = (char)byte;
    }
    line[len] = '\0';
    return byte != EOF || len > 0 || !*whole;
}

/* Trims spaces from both ends. */
static char *saved_trim(char *text)
{
    while (isspace((unsigned char)*text))
        text++;
    size_t len = strlen(text);
    while (len > 0 && isspace((unsigned char)text[len - 1]))
        text[--len] = '\0';
    return text;
}

/* The name in "[NAME]"; NULL: the line has another form. */
static char *saved_cluster(char *line)
{
    size_t len = strlen(line);
    if (len < 3 || line[0] != '[' || line[len - 1] != ']')
        return NULL;
    line[len - 1] = '\0';
    return saved_trim(line + 1);
}

static bool saved_take_line(char *line,
    bool (*take)(void *context, const char *name, const char *value, struct error *error),
    void *context, struct error *error)
{
    char *equals = strchr(line, '=');
    if (equals == NULL) /* it isn't quoted, because it may be a password */
        return error_set(error, "the line is neither [NAME] nor SETTING = VALUE");
    *equals = '\0';
    return take(context, saved_trim(line), saved_trim(equals + 1), error);
}

static bool saved_read_file(const char *path, const char *cluster,
    bool (*take)(void *context, const char *name, const char *value, struct error *error),
    void *context, struct error *error)
{
    char line[LINE_LENGTH];
    if (!trusted_file_check(path, error))
        return false;
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return (cluster == NULL && errno == ENOENT) ||
               error_set(error, "can't read %.300s: %s", path, strerror(errno));
    }
    bool wanted = cluster == NULL, found = wanted, good = true, whole;
    for (unsigned number = 1; good && saved_read_line(file, line, &whole); number++) {
        char *text = saved_trim(line), *name;
        if ((text[0] == '\0' && whole) || text[0] == '#' || text[0] == ';')
            continue;
        if (!whole) {
            good = error_set(
                error, "%.300s:%u: the line is too long, or contains a NUL byte", path, number);
        } else if ((name = saved_cluster(text)) != NULL && strlen(name) >= SAVED_NAME_MAX) {
            good = error_set(error, "%.300s:%u: the name is longer than %d bytes", path, number,
                SAVED_NAME_MAX - 1);
        } else if (name != NULL) {
            wanted = cluster != NULL && strcmp(name, cluster) == 0;
            found |= wanted;
        } else if (wanted && !saved_take_line(text, take, context, error)) {
            good = error_prefix(error, "%.300s:%u", path, number);
        }
    }
    fclose(file);
    return good && (found || error_set(error, "%.300s has no cluster [%.60s]", path, cluster));
}

bool saved_read(const char *cluster,
    bool (*take)(void *context, const char *name, const char *value, struct error *error),
    void *context, struct error *error)
{
    struct buffer path = saved_path();
    bool read = saved_read_file(path.data, cluster, take, context, error);
    buffer_free(&path);
    return read;
}

void saved_list(struct saved_names *names)
{
    char line[LINE_LENGTH];
    bool whole;
    struct buffer path = saved_path();
    FILE *file = fopen(path.data, "re");
    buffer_free(&path);
    names->count = 0;
    while (
        file != NULL && names->count < SAVED_CLUSTERS_MAX && saved_read_line(file, line, &whole)) {
        const char *name = saved_cluster(saved_trim(line));
        if (whole && name != NULL && strlen(name) < SAVED_NAME_MAX)
            snprintf(names->items[names->count++], SAVED_NAME_MAX, "%s", name);
    }
    if (file != NULL)
        fclose(file);
}
