/* A password is one line without its end. */
#include "console/cli/cli_password.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static bool cli_password_take_line(FILE *from, char *password, size_t size)
{
    if (fgets(password, (int)size, from) == NULL)
        return false;
    password[strcspn(password, "\r\n")] = '\0';
    return password[0] != '\0';
}

bool cli_password_read(const char *path, char *password, size_t size, struct error *error)
{
    struct stat info;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return error_set(error, "can't read the password file %.300s: %s", path, strerror(errno));
    bool open = fstat(fileno(file), &info) != 0 || (info.st_mode & 077) != 0;
    bool taken = !open && cli_password_take_line(file, password, size);
    fclose(file);
    if (open)
        return error_set(error,
            "other users can read the password file %.200s; run: chmod 600 %.200s", path, path);
    return taken || error_set(error, "the password file %.300s is empty", path);
}

bool cli_password_run(const char *command, char *password, size_t size, struct error *error)
{
    FILE *output = popen(command, "re");
    if (output == NULL)
        return error_set(error, "can't run the password command: %s", strerror(errno));
    bool taken = cli_password_take_line(output, password, size);
    int status = pclose(output);
    return (taken && status == 0) ||
           error_set(error, "the password command failed, or printed nothing: %.200s", command);
}
