/* An append-only file under test, with a journal of its own. The commands in it are NUMBER 0,
 * NUMBER 1, and so on. So the content is right if the numbers are in order, and is known by how
 * many there are. */
#ifndef TESTS_SUPPORT_TEST_AOF_H
#define TESTS_SUPPORT_TEST_AOF_H

#include "server/journal/aof.h"

struct test_aof {
    struct journal *journal;
    struct aof *aof;
    _Atomic int count; /* commands appended */
    /* If not 0, one command in this many is in the file only, and the journal has another
     * in its place, as with redis.set_repl. */
    int substitute_every;
};

/* What was loaded. */
struct test_aof_content {
    struct aof_load_result result;
    struct error error;
    bool ok;
    int count;       /* NUMBER commands */
    bool disordered; /* a number was not the one after the last */
};

/* The AOF of this folder. Nothing is loaded yet. */
struct test_aof test_aof_create(const char *folder, enum config_fsync policy);
void test_aof_free(struct test_aof *test);
struct test_aof_content test_aof_load(struct test_aof *test);
/* Creates, loads and starts it. */
struct test_aof test_aof_start(const char *folder, enum config_fsync policy);
void test_aof_stop(struct test_aof *test); /* frees it, too */

/* Appends commands until there are `count`. Returns the offset after the last one. */
int64_t test_aof_append(struct test_aof *test, int count);
/* A rewrite of the current content. This many more commands arrive before it ends. */
void test_aof_rewrite(struct test_aof *test, int more);
/* Writes a base with `count` commands, as a snapshot would do. */
void test_aof_write_base(const char *path, int count);
/* Whether everything before the offset has been fsynced. */
bool test_aof_is_synced(const struct test_aof *test, int64_t offset);

/* Loads the AOF of a folder that no other AOF is using. */
struct test_aof_content test_aof_load_folder(const char *folder);
/* The same. It must have this many commands, in order. */
void test_aof_expect(const char *folder, int count);

/* The path of a file in appendonlydir. */
char *test_aof_path(const char *folder, const char *name);
/* Writes files of appendonlydir: name, content, name, content, ..., NULL. */
void test_aof_write_files(const char *folder, ...);
void test_aof_expect_file(const char *folder, const char *name, const char *content);

#endif
