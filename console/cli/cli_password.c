/* A password is one line, without its newline. Errors don't quote the command, or a bare name that
 * isn't a file: the user may have put the password there. */
#include "console/cli/cli_password.h"

#include "common/buffer.h"
#include "console/client/client.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static_assert(CLIENT_TEXT_MAX == 512, "update the limit in the error message");

/* Returns what is wrong with the first line; NULL: nothing. */
static const char *cli_password_take_line(FILE *from, char *password, size_t size)
{
    size_t len = 0;
    for (int byte; (byte = getc(from)) != EOF && byte != '\n' && byte != '\r';) {
        if (byte == '\0' || len + 1 == size)
            return byte == '\0' ? "contains a NUL byte" : "is longer than 511 bytes";
        password[len++] = (char)byte;
    }
    password[len] = '\0';
    return len == 0 ? "is empty" : NULL;
}

bool cli_password_read(const char *path, char *password, size_t size, struct error *error)
{
    struct stat info;
    FILE *file = fopen(path, "re");
    if (file == NULL && strchr(path, '/') == NULL)
        return error_set(error, "can't read the password file: %s", strerror(errno));
    if (file == NULL)
        return error_set(error, "can't read the password file %.300s: %s", path, strerror(errno));
    setvbuf(file, NULL, _IONBF, 0); /* in a pipe, the lines of a batch may follow */
    bool open = fstat(fileno(file), &info) != 0 || (info.st_mode & 077) != 0;
    const char *wrong = open ? NULL : cli_password_take_line(file, password, size);
    fclose(file);
    if (open)
        return error_set(error,
            "other users can read the password file %.200s; run: chmod 600 %.200s", path, path);
    return wrong == NULL ||
           error_set(error, "the first line of the password file %.300s %s", path, wrong);
}

bool cli_password_run(const char *command, char *password, size_t size, struct error *error)
{
    /* The command may prompt on a terminal. Any other input is for slotctl, such as a batch. */
    struct buffer script = {};
    buffer_printf(&script, "%s%s", isatty(STDIN_FILENO) ? "" : "exec </dev/null; ", command);
    buffer_terminate(&script);
    FILE *output = popen(script.data, "re");
    buffer_free(&script);
    if (output == NULL)
        return error_set(error, "can't run the password command: %s", strerror(errno));
    const char *wrong = cli_password_take_line(output, password, size);
    if (pclose(output) != 0)
        return error_set(error, "the password command failed");
    return wrong == NULL || error_set(error, "the first line of the password command %s", wrong);
}
