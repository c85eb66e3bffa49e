/* The lock is flock(2) on the file itself, as in redis-server, so that slotd and redis-server do
 * not use one file at the same time. A save replaces the file by a new one. So the new file is
 * locked before it gets the name; and a process that opens the file checks, once it has the lock,
 * that the name still belongs to the file that it has locked.
 *
 * Each change is written before any other node hears of it. So a process that is killed has
 * forgotten nothing when it starts again. A power cut is different: it also loses what the kernel
 * has not yet written to the disk. An fsync prevents that, but costs milliseconds. It is only
 * necessary for what no other node could tell this one again, and would do harm if it were
 * forgotten:
 *
 *   - a vote: this node could vote for a second replica in the same epoch, and both could be
 *     elected;
 *   - an epoch that this node has taken: it could take the same one again for other slots, while
 *     others still know it for the old ones;
 *   - its own ID;
 *   - a node that it has met with a handshake: a node that knows no others ignores all messages.
 *
 * These are synced at once. All else (the addresses, epochs and slots of the others; which slots
 * are being moved, or have just come) is synced within a second by nodes_conf_sync(), however many
 * changes there were. After a power cut in that second, the other nodes tell this one what it has
 * missed with their first messages, and it takes no writes until it has heard from them (health.c).
 * That applies to slots that it had just received, too: see ownership_remind_sender(). If all of
 * them are redis-server, or have lost power as well, a slot of a reshard may be left without an
 * owner, as with redis-server; `slotctl fix` gives it to the node that has its keys.
 *
 * To replace the file, a new one is written and renamed. ext4 then starts to write the data to the
 * disk, and waits for that when the old file is closed. This can take milliseconds, so another
 * thread closes it. What remains still takes longer than overwriting the old text in place, and a
 * reshard saves several times for each slot. So a text that fits is written over the old one; with
 * a sync, too, that takes a third of the time. A process can't be killed in the middle of that, as
 * the kernel copies the text into one page. A power cut could leave a part of it on the disk; so
 * the text has to fit into one block, which a disk writes as a whole or not at all, and has to have
 * the same length. Spaces at the end of the last line ensure that.
 *
 * A new file needs room on the disk, and a node that can't save its votes has to exit. So that a
 * full disk does not cause that, blocks are reserved beyond the end of the file, and if there is no
 * room for a new one, a text of any size is written over the old one, as Redis 7.0 always does. */
#include "server/cluster/nodes_conf.h"

#include "common/memory.h"
#include "server/sys/thread_pool.h"
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    BLOCK = 4096,
    LENGTH_STEP = 256, /* short texts get a multiple of this length, to have room for more */
    FILE_MODE = 0644,
    SIZE_MAX_READ = 64 * 1024 * 1024,
    OPEN_TRIES = 10,
    SPARE = 64 * 1024, /* bytes by which the next text may be longer, on a full disk */
    CLOSING_MAX = 16,  /* old files waiting to be closed */
};

struct nodes_conf {
    char *path, *temporary, *folder;
    int fd;         /* of the file; holds the lock */
    size_t size;    /* of the file; 0: not known yet */
    bool unsynced;  /* the text is not synced yet */
    bool renamed;   /* the folder is not synced yet */
    bool has_spare; /* SPARE bytes are reserved beyond its end */
};

static bool nodes_conf_is_named(int fd, const char *path)
{
    struct stat opened, named;
    return fstat(fd, &opened) == 0 && stat(path, &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

/* Returns -1 with an error; *replaced: the file was replaced between opening and locking it. */
static int nodes_conf_open_locked(const char *path, bool *replaced, struct error *error)
{
    *replaced = false;
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, FILE_MODE);
    if (fd < 0) {
        error_set(
            error, "cannot open the cluster configuration file %s: %s", path, strerror(errno));
        return -1;
    }
    if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
        if (nodes_conf_is_named(fd, path))
            return fd;
        *replaced = true;
    } else if (errno == EWOULDBLOCK) {
        error_set(error,
            "%s is locked by another node. Each node needs its own cluster-config-file", path);
    } else {
        error_set(
            error, "cannot lock the cluster configuration file %s: %s", path, strerror(errno));
    }
    close(fd);
    return -1;
}

static char *nodes_conf_folder_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL)
        return memory_copy_text(".");
    size_t len = slash == path ? 1 : (size_t)(slash - path);
    char *folder = memory_alloc(len + 1);
    memcpy(folder, path, len);
    folder[len] = '\0';
    return folder;
}

static bool nodes_conf_is_out_of_space(int code)
{
    return code == ENOSPC || code == EDQUOT;
}

/* Leaves the blocks of the text alone: ext4 starts to write a renamed file only if they have not
 * been allocated yet. A file system that can't reserve blocks isn't asked again. */
static void nodes_conf_reserve(struct nodes_conf *conf)
{
    off_t end = (off_t)((conf->size + BLOCK - 1) / BLOCK * BLOCK);
    conf->has_spare = conf->has_spare ||
                      fallocate(conf->fd, FALLOC_FL_KEEP_SIZE, end, SPARE) == 0 ||
                      !nodes_conf_is_out_of_space(errno);
}

struct nodes_conf *nodes_conf_open(const char *path, struct error *error)
{
    bool replaced = true;
    int fd = -1;
    error_set(error,
        "cannot lock the cluster configuration file %s: another process keeps replacing it", path);
    for (unsigned tries = 0; fd < 0 && replaced && tries < OPEN_TRIES; tries++)
        fd = nodes_conf_open_locked(path, &replaced, error);
    if (fd < 0)
        return NULL;
    struct nodes_conf *conf = memory_alloc_zeroed(1, sizeof(*conf));
    conf->fd = fd;
    conf->path = memory_copy_text(path);
    conf->folder = nodes_conf_folder_of(path);
    conf->temporary = memory_alloc(strlen(path) + sizeof(".tmp"));
    sprintf(conf->temporary, "%s.tmp", path);
    return conf;
}

static bool nodes_conf_read(const struct nodes_conf *conf, struct buffer *text, struct error *error)
{
    enum { STEP = 64 * 1024 };
    for (;;) {
        buffer_reserve(text, STEP);
        ssize_t got = pread(conf->fd, text->data + text->len, STEP, (off_t)text->len);
        if (got == 0)
            return true;
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return error_set(error, "cannot read the cluster configuration file %s: %s", conf->path,
                strerror(errno));
        text->len += (size_t)got;
        if (text->len > SIZE_MAX_READ)
            return error_set(error, "%s is too large for a cluster configuration file", conf->path);
    }
}

/* A file that was cut short lacks its last line, the one with the epochs. They must not be taken
 * for zero. */
static bool nodes_conf_has_vars(struct bytes text)
{
    static const char start[] = "vars currentEpoch ", vote[] = " lastVoteEpoch ";
    const char *found = memmem(text.data, text.len, start, sizeof(start) - 1);
    return found != NULL && (found == text.data || found[-1] == '\n') &&
           memmem(found, (size_t)(text.data + text.len - found), vote, sizeof(vote) - 1) != NULL;
}

static const char nodes_conf_advice[] =
    "restore it from a backup in which this node has the same role and shard, or empty it and add "
    "the node again with slotctl replace";

static bool nodes_conf_parse(const struct nodes_conf *conf, struct bytes text,
    struct topology *topology, struct error *error)
{
    /* Some editors leave out the last newline, and a power failure can leave NUL bytes at the end.
     * The last number may then be incomplete or old, so this node doesn't vote before the next
     * epoch. */
    bool is_vote_known = text.data[text.len - 1] == '\n';
    while (text.len > 1 && text.data[text.len - 1] == '\0')
        text.len--;
    if (!topology_parse(text, topology, error))
        return error_prefix(error, "the cluster configuration file %s is damaged; %s", conf->path,
            nodes_conf_advice);
    size_t myself = 0;
    while (myself < topology->count && (topology->nodes[myself].flags & NODE_MYSELF) == 0)
        myself++;
    bool complete = myself < topology->count && nodes_conf_has_vars(text);
    if (complete && !is_vote_known)
        topology->last_vote_epoch = topology->current_epoch;
    if (complete)
        return true;
    bool no_myself = myself == topology->count;
    topology_free(topology);
    return error_set(error, "the cluster configuration file %s is damaged; %s: %s", conf->path,
        nodes_conf_advice,
        no_myself ? "no node has the flag \"myself\""
                  : "the last line, \"vars currentEpoch ... lastVoteEpoch ...\", is missing");
}

bool nodes_conf_load(
    struct nodes_conf *conf, struct topology *topology, bool *found, struct error *error)
{
    struct buffer text = {};
    bool ok = nodes_conf_read(conf, &text, error);
    *found = ok && text.len > 0;
    if (*found)
        ok = nodes_conf_parse(conf, buffer_bytes(&text), topology, error);
    buffer_free(&text);
    return ok;
}

static bool nodes_conf_write(int fd, struct bytes text)
{
    while (text.len > 0) {
        ssize_t put = write(fd, text.data, text.len);
        if (put < 0 && errno == EINTR)
            continue;
        if (put < 0)
            return false;
        text = (struct bytes){ text.data + put, text.len - (size_t)put };
    }
    return true;
}

static bool nodes_conf_sync_folder(const char *folder)
{
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool ok = fsync(fd) == 0;
    close(fd);
    return ok;
}

static atomic_int closing; /* old files that a background thread has yet to close */

static void nodes_conf_close_now(void *fd)
{
    close((int)(intptr_t)fd);
    atomic_fetch_sub(&closing, 1);
}

static void nodes_conf_close_old(int fd)
{
    if (atomic_fetch_add(&closing, 1) < CLOSING_MAX)
        thread_pool_run(0, nodes_conf_close_now, (void *)(intptr_t)fd);
    else
        nodes_conf_close_now((void *)(intptr_t)fd);
}

bool nodes_conf_sync(struct nodes_conf *conf, struct error *error)
{
    if ((conf->unsynced && fdatasync(conf->fd) != 0) ||
        (conf->renamed && !nodes_conf_sync_folder(conf->folder)))
        return error_set(error, "cannot sync the cluster configuration file %s: %s", conf->path,
            strerror(errno));
    conf->unsynced = conf->renamed = false;
    return true;
}

/* Returns 0, or errno with an error. */
static int nodes_conf_replace(
    struct nodes_conf *conf, struct bytes text, bool sync, struct error *error)
{
    int fd = open(conf->temporary, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
    if (fd < 0) {
        int code = errno;
        error_set(error, "cannot create %s: %s", conf->temporary, strerror(code));
        return code;
    }
    if (!nodes_conf_write(fd, text) || (sync && fsync(fd) != 0) ||
        flock(fd, LOCK_EX | LOCK_NB) != 0 || rename(conf->temporary, conf->path) != 0) {
        int code = errno;
        error_set(
            error, "cannot save the cluster configuration file %s: %s", conf->path, strerror(code));
        unlink(conf->temporary);
        close(fd);
        return code;
    }
    int old = conf->fd;
    conf->fd = fd;
    conf->size = text.len;
    conf->unsynced = !sync;
    conf->renamed = true;
    conf->has_spare = false;
    nodes_conf_reserve(conf);
    if (conf->has_spare)
        nodes_conf_close_old(old);
    else
        close(old); /* its blocks are needed at once */
    return 0;
}

/* Copies the text, with spaces before its last newline to make it at least `len` long. */
static struct buffer nodes_conf_pad(struct bytes text, size_t len)
{
    struct buffer padded = {};
    buffer_printf(&padded, "%.*s%*s\n", (int)text.len - 1, text.data,
        len > text.len ? (int)(len - text.len) : 0, "");
    return padded;
}

/* False: the text can't be written, or the name no longer leads to the open file, as after CONFIG
 * SET dir. A longer text is written only if there are blocks for all of it. */
static bool nodes_conf_overwrite(struct nodes_conf *conf, struct bytes text)
{
    bool grows = text.len > conf->size;
    if (!nodes_conf_is_named(conf->fd, conf->path) ||
        (grows && fallocate(conf->fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)text.len) != 0))
        return false;
    struct buffer padded = nodes_conf_pad(text, conf->size);
    bool is_written = pwrite(conf->fd, padded.data, padded.len, 0) == (ssize_t)padded.len;
    conf->size = padded.len;
    conf->unsynced = true;
    conf->has_spare &= !grows;
    buffer_free(&padded);
    return is_written;
}

/* The first save replaces the file, so that a node doesn't start in a read-only directory. */
static bool nodes_conf_store(
    struct nodes_conf *conf, struct bytes text, bool sync, struct error *error)
{
    struct stat info;
    if (conf->size <= BLOCK && text.len <= conf->size && nodes_conf_overwrite(conf, text))
        return true;
    size_t len = (text.len + LENGTH_STEP - 1) / LENGTH_STEP * LENGTH_STEP;
    struct buffer padded = nodes_conf_pad(text, len <= BLOCK ? len : 0);
    int code = nodes_conf_replace(conf, buffer_bytes(&padded), sync, error);
    buffer_free(&padded);
    if (!nodes_conf_is_out_of_space(code) || fstat(conf->fd, &info) != 0)
        return code == 0;
    conf->size = (size_t)info.st_size;
    return nodes_conf_overwrite(conf, text);
}

bool nodes_conf_save(struct nodes_conf *conf, struct bytes text, bool sync, struct error *error)
{
    if (!nodes_conf_store(conf, text, sync, error))
        return false;
    nodes_conf_reserve(conf);
    return !sync || nodes_conf_sync(conf, error);
}

bool nodes_conf_is_writable(const struct nodes_conf *conf, struct error *error)
{
    int fd = open(conf->temporary, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
    bool writable = (fd >= 0 && fsync(fd) == 0) || nodes_conf_is_out_of_space(errno) ||
                    error_set(error, "cannot create %s: %s", conf->temporary, strerror(errno));
    if (fd >= 0) {
        unlink(conf->temporary);
        close(fd);
    }
    return writable;
}

void nodes_conf_close(struct nodes_conf *conf)
{
    if (conf == NULL)
        return;
    close(conf->fd);
    free(conf->path);
    free(conf->temporary);
    free(conf->folder);
    free(conf);
}
