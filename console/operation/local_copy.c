#include "console/operation/local_copy.h"

#include "common/text.h"
#include <errno.h>
#include <fts.h>
#include <inttypes.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Changes whenever a file of a node is created, changed, replaced or deleted. */
struct local_stamp {
    char text[80]; /* empty: a directory can't be read */
};

static struct local_stamp local_copy_stamp(const char *dir)
{
    struct local_stamp stamp = { "" };
    uint16_t ports[LOCAL_NODES_MAX];
    uint64_t files = 0, bytes = 0, times = 0;
    size_t count;
    bool is_read = local_list(dir, ports, &count, NULL);
    for (size_t i = 0; i < count && is_read; i++) {
        char path[LOCAL_PATH_MAX];
        FTS *tree = local_path(dir, ports[i], "", path, NULL)
                        ? fts_open((char *[]){ path, NULL }, FTS_LOGICAL, NULL)
                        : NULL;
        if (tree == NULL)
            return stamp;
        for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;) {
            is_read &= entry->fts_errno == 0;
            if (entry->fts_info != FTS_F)
                continue;
            const struct stat *status = entry->fts_statp;
            files++;
            bytes += (uint64_t)status->st_size;
            times += (uint64_t)status->st_ctim.tv_sec * 1'000'000'000 +
                     (uint64_t)status->st_ctim.tv_nsec;
        }
        fts_close(tree);
    }
    if (is_read)
        text_print(stamp.text, sizeof stamp.text, "%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", files,
            bytes, times);
    return stamp;
}

static FILE *local_copy_open_record(const char *dir, const char *mode)
{
    char path[LOCAL_PATH_MAX + sizeof "/stopped"];
    text_print(path, sizeof path, "%s/stopped", dir);
    return fopen(path, mode);
}

void local_copy_note_stop(const char *dir)
{
    FILE *file = local_copy_open_record(dir, "we");
    if (file != NULL) {
        fputs(local_copy_stamp(dir).text, file);
        fclose(file);
    }
}

bool local_copy_is_needless(const char *dir)
{
    struct local_stamp noted;
    FILE *file = local_copy_open_record(dir, "re");
    bool is_noted = file != NULL && fgets(noted.text, sizeof noted.text, file) != NULL;
    if (file != NULL)
        fclose(file);
    return is_noted && strcmp(noted.text, local_copy_stamp(dir).text) == 0;
}

/* Whether the program has succeeded. It prints its own errors. */
static bool local_copy_run(char *const *argv)
{
    pid_t pid;
    int status;
    return posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ) == 0 &&
           TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid && status == 0;
}

/* Where the file system allows it, cp shares the blocks of the files instead of copying them. */
bool local_copy_create(
    const char *dir, const uint16_t *ports, size_t count, char *path, struct error *error)
{
    char name[64], folder[LOCAL_PATH_MAX];
    time_t now = time(NULL);
    strftime(name, sizeof name, "before-up-%Y%m%d-%H%M%S-XXXXXX", localtime(&now));
    if (snprintf(path, LOCAL_PATH_MAX, "%s/%s", dir, name) >= LOCAL_PATH_MAX)
        return error_set(error, "the path %.100s... is too long", dir);
    if (mkdtemp(path) == NULL)
        return error_set(error, "can't create a directory in %.300s: %s", dir, strerror(errno));
    for (size_t i = 0; i < count; i++) {
        if (!local_path(dir, ports[i], "", folder, NULL) ||
            !local_copy_run((char *[]){ "cp", "-RLp", "--", folder, path, NULL })) {
            local_copy_run((char *[]){ "rm", "-rf", "--", path, NULL });
            return error_set(error,
                "cp can't copy %.300s/%u, whose files a restart may replace. Correct that, or "
                "start the nodes yourself",
                dir, ports[i]);
        }
    }
    return true;
}
