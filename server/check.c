/* The files are read by the server's own loaders. Each value is built and freed again, and commands
 * are not executed, so only enough memory for the largest value is needed. */
#include "server/check.h"

#include "common/memory.h"
#include "common/number.h"
#include "server/command/command_list.h"
#include "server/journal/aof_damage.h"
#include "server/journal/aof_load.h"
#include "server/persistence/origin.h"
#include "server/request/command.h"
#include "server/snapshot/rdb_file.h"
#include "server/snapshot/rdb_load.h"
#include "server/sys/clock.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CHECK_USAGE = 2 };

static const char check_aof_usage[] =
    "Usage: slotd-check-aof [--fix [--at OFFSET]] FILE\n"
    "\n"
    "Checks an append-only file. FILE is its manifest, or a single file with commands.\n"
    "\n"
    "  --fix         after confirmation, truncate the file before the first damaged\n"
    "                command; the removed data is first saved in the same directory\n"
    "  --at OFFSET   truncate the last file at this offset, which slotd has logged,\n"
    "                and accept any well-formed command before it\n"
    "\n"
    "Example:\n"
    "       slotd-check-aof appendonlydir/appendonly.aof.manifest\n";

static const char check_rdb_usage[] = "Usage: slotd-check-rdb FILE\n"
                                      "\n"
                                      "Checks the values and the checksum of an RDB file.\n";

static int check_print_usage(const char *usage, int argc, char **argv)
{
    bool wanted = argc == 2 && (strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "--help") == 0);
    fputs(usage, wanted ? stdout : stderr);
    return wanted ? EXIT_SUCCESS : CHECK_USAGE;
}

static int check_exit_code(bool ok, const struct error *error)
{
    if (!ok)
        printf("%s\n", error->text);
    return ok ? EXIT_SUCCESS : EXIT_FAILURE;
}

static bool check_init(struct error *error)
{
    command_table_init(command_families);
    if (!config_load(NULL, 0, NULL, error))
        return false;
    clock_init();
    return true;
}

static const char *check_plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

/* ---- RDB ---- */

/* Returns the length of the RDB data in bytes, or -1 after an error. */
static int64_t check_read_rdb(int fd, bool is_whole, const char *path, struct error *error)
{
    struct rdb_reader reader;
    struct rdb_reader_options options = { .source = rdb_fd_source(&fd),
        .size = rdb_fd_size(fd),
        .verify = true,
        .is_whole = is_whole,
        .repair = true };
    struct rdb_load_result result;
    rdb_reader_init(&reader, &options);
    bool ok =
        rdb_load(NULL, &reader, &(struct rdb_load_options){ .check = UINT64_MAX }, &result, error);
    rdb_reader_free(&reader);
    if (!ok)
        return -1;
    printf("%s: valid RDB data, %llu key%s in %llu bytes\n", path, (unsigned long long)result.keys,
        check_plural((int64_t)result.keys), (unsigned long long)result.bytes);
    if (result.empty > 0 || result.repaired > 0)
        printf("%s: empty keys that slotd will skip: %llu; keys that it will repair: %llu\n", path,
            (unsigned long long)result.empty, (unsigned long long)result.repaired);
    return (int64_t)result.bytes;
}

static bool check_rdb(const char *path, struct error *error)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set(error, "cannot open %s: %s", path, strerror(errno));
    bool ok = check_read_rdb(fd, true, path, error) >= 0;
    close(fd);
    struct origin origin;
    if (ok && origin_read(path, &origin) && origin.id[0] != '\0')
        printf("%s: repl-id %s, repl-offset %lld\n", path, origin.id, (long long)origin.offset);
    return ok || error_prefix(error, "%s", path);
}

int check_rdb_main(int argc, char **argv)
{
    struct error error;
    if (argc != 2 || argv[1][0] == '-')
        return check_print_usage(check_rdb_usage, argc, argv);
    return check_exit_code(check_init(&error) && check_rdb(argv[1], &error), &error);
}

/* ---- The append-only file ---- */

struct check_options {
    bool fix;
    int64_t at; /* -1: --at wasn't given */
};

static int64_t check_read_base(void *context, int fd, const char *path, struct error *error)
{
    return check_read_rdb(fd, false, path, error);
}

static bool check_knows_command(struct bytes name)
{
    const struct command_entry *container = NULL;
    return command_lookup_original(&name, 1, &container) || container;
}

/* The server that has logged the offset may know more commands, such as renamed ones. */
static bool check_accept_command(
    void *context, const struct bytes *argv, size_t argc, struct error *error)
{
    return true;
}

static bool check_aof_command(
    void *context, const struct bytes *argv, size_t argc, struct error *error)
{
    const struct command_entry *container = NULL;
    const struct command_entry *entry = command_lookup_original(argv, (int)argc, &container);
    if (entry == NULL)
        return error_set(error, "unknown %s '%.*s'", container ? "subcommand of" : "command",
            BYTES_SHOWN(argv[0], 64));
    if (!command_takes(entry->command, (int)argc))
        return error_set(error, "wrong number of arguments for '%s'", entry->name);
    return !(entry->command->flags & CMD_EXEC) || error_set(error, "EXEC without MULTI");
}

/* Says what truncating the file would remove. */
static bool check_print_loss(int fd, const struct aof_check *check, struct error *error)
{
    size_t size = (size_t)check->size, valid = (size_t)check->valid;
    char *data = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
    if (data == MAP_FAILED)
        return error_set(error, "cannot read the rest of the file: %s", strerror(errno));
    int64_t lost = aof_damage_count_commands((struct bytes){ data + valid, size - valid });
    munmap(data, size);
    printf("Truncating the file at offset %zu keeps %lld command%s, and loses the last %zu bytes",
        valid, (long long)check->commands, check_plural(check->commands), size - valid);
    if (lost > 0)
        printf(" with about %lld command%s.\n", (long long)lost, check_plural(lost));
    else
        printf(". They can't be read as commands, but may still contain data.\n");
    return true;
}

/* The kernel refuses a read lease if a process has the file open for writing. */
static bool check_is_in_use(int fd)
{
    if (fcntl(fd, F_SETLEASE, F_RDLCK) != 0)
        return errno == EAGAIN;
    fcntl(fd, F_SETLEASE, F_UNLCK);
    return false;
}

static bool check_confirm(void)
{
    char answer[8];
    printf("A replica or a backup may still have these commands. Truncate the file? [y/N] ");
    fflush(stdout);
    bool yes = fgets(answer, sizeof answer, stdin) && (answer[0] == 'y' || answer[0] == 'Y');
    if (!isatty(STDIN_FILENO))
        printf("\n");
    return yes;
}

static bool check_repair(const struct aof_files *files, const char *name, int fd,
    const struct aof_check *check, struct error *error)
{
    char copy[AOF_NAME_MAX + 1];
    if (!check_is_in_use(fd) && !check_confirm())
        return error_set(error, "The file was not changed.");
    if (check_is_in_use(fd)) /* the server may have been started during the prompt */
        return error_set(error,
            "The file was not changed, because it is open for writing. If a running server has the "
            "data, let it write a new file with BGREWRITEAOF. Otherwise stop the server first.");
    if (!aof_files_cut(files, name, check->size, check->valid, copy, error))
        return false;
    printf("The file was truncated. The removed bytes are in %s/%s\n", files->dirname, copy);
    return true;
}

static bool check_aof_part(const struct aof_files *files, const char *name, bool last,
    const struct check_options *options, struct error *error)
{
    struct aof_loader loader = { .load_rdb = check_read_base, .apply = check_accept_command };
    if (options->at < 0) {
        loader.apply = check_aof_command;
        loader.knows = check_knows_command;
    }
    struct aof_check check = { .damaged_at = last ? options->at : -1 };
    if (aof_load_check(files, name, last, &loader, &check, error)) {
        printf("%s: valid, %lld command%s in %lld bytes\n", name, (long long)check.commands,
            check_plural(check.commands), (long long)check.size);
        return check.damaged_at < 0 || check.size == 0 ||
               error_set(error,
                   "No command or transaction begins at offset %lld. The file was not changed.",
                   (long long)check.damaged_at);
    }
    printf("%s\n", error->text);
    if (check.rejected >= 0 && last)
        return error_set(error,
            "The file was not changed. If the command is intact, load the file with the server "
            "that wrote it. If it is damaged, --fix --at %lld removes it and all later commands.",
            (long long)check.rejected);
    if (check.valid < 0)
        return error_set(error, "--fix cannot repair this.");
    if (!last)
        return error_set(error,
            "--fix cannot repair this, because the commands in later files depend on those that it "
            "would remove. Promote a replica, or restore all files from one backup.");
    int fd = openat(files->fd, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return aof_files_error(files, name, "cannot open the file", error);
    bool ok =
        check_print_loss(fd, &check, error) &&
        (options->fix ? check_repair(files, name, fd, &check, error)
                      : error_set(error, "The file was not changed. To truncate it, use --fix."));
    close(fd);
    return ok;
}

static bool check_aof_manifest(
    struct aof_files *files, const struct check_options *options, struct error *error)
{
    struct aof_manifest manifest;
    if (!aof_files_read(files, &manifest, error))
        return false;
    bool ok = true;
    for (size_t i = 0; ok && i < manifest.count; i++)
        if (manifest.files[i].type != AOF_HISTORY)
            ok = check_aof_part(files, manifest.files[i].name,
                aof_files_is_last_written(files, &manifest, i), options, error);
    ok = ok && aof_files_check_listed(files, &manifest, error);
    aof_manifest_free(&manifest);
    return ok;
}

static bool check_aof(const char *path, const struct check_options *options, struct error *error)
{
    struct stat status;
    if (stat(path, &status) != 0 || access(path, R_OK) != 0)
        return error_set(error, "cannot open %s: %s", path, strerror(errno));
    if (!S_ISREG(status.st_mode))
        return error_set(error,
            "%s is not a file. Specify the manifest, such as appendonlydir/appendonly.aof.manifest",
            path);
    char *copy = memory_copy_text(path), *slash = strrchr(copy, '/');
    struct aof_files files = { .dirname = slash == NULL   ? "."
                                          : slash == copy ? "/"
                                                          : copy,
        .filename = slash == NULL ? copy : slash + 1 };
    if (slash != NULL)
        *slash = '\0';
    char *suffix = strrchr(files.filename, '.');
    bool ok, is_manifest = suffix != NULL && strcmp(suffix, ".manifest") == 0;
    if (is_manifest)
        *suffix = '\0';
    files.fd = open(files.dirname, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (files.fd < 0) {
        ok = error_set(error, "cannot open the directory %s: %s", files.dirname, strerror(errno));
    } else {
        ok = is_manifest ? check_aof_manifest(&files, options, error)
                         : check_aof_part(&files, files.filename, true, options, error);
        close(files.fd);
    }
    free(copy);
    return ok;
}

int check_aof_main(int argc, char **argv)
{
    signal(SIGXFSZ, SIG_IGN); /* a copy that exceeds `ulimit -f` fails as on a full disk */
    struct error error;
    struct check_options options = { .fix = argc > 1 && strcmp(argv[1], "--fix") == 0, .at = -1 };
    bool has_offset = options.fix && argc > 3 && strcmp(argv[2], "--at") == 0 &&
                      number_parse(bytes_of(argv[3]), &options.at) && options.at >= 0;
    if (argc != 2 + options.fix + 2 * has_offset || argv[argc - 1][0] == '-')
        return check_print_usage(check_aof_usage, argc, argv);
    return check_exit_code(
        check_init(&error) && check_aof(argv[argc - 1], &options, &error), &error);
}
