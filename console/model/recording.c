#include "console/model/recording.h"

#include "common/memory.h"
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

enum {
    BLOCK_MS = 60000,
    BLOCK_BYTES = 16 * 1024 * 1024,
    BLOCKS_MIN = 8, /* must fit in the limit, since only whole blocks are dropped */
    ADDRESS_SIZE = 80,
    TEXT_MAX = 16 * 1024 * 1024, /* of one entry: CLUSTER NODES of a thousand nodes is 150 KB */
    FILE_MAX = 1 << 30,
};

static const char recording_magic[] = "slotctl recording 2\n";

struct recording_header {
    int64_t wall;
    uint32_t len, packed_len; /* of the text; compressed */
    uint8_t kind, address_len;
    uint8_t begins_block;
    uint8_t unused;
} __attribute__((packed));

/* The last text of a kind from a node. */
struct recording_text {
    char address[ADDRESS_SIZE];
    enum recording_kind kind;
    struct buffer text;
};

struct recording_texts {
    struct recording_text *items;
    size_t count, capacity;
    /* The position of each kind's newest text in items, from 1; 0: there is none. */
    size_t newest[RECORDING_KINDS];
};

struct recording_block {
    int64_t begin, end;
    struct buffer entries;
};

struct recording {
    struct recording_block *blocks; /* owned; the newest is the last */
    size_t count, capacity;
    size_t bytes, limit;
    uint64_t polls, poll_bytes;   /* added so far, including those dropped since */
    unsigned readers;             /* nothing is dropped while there are any */
    struct recording_texts texts; /* of the newest block */
    char address
        [ADDRESS_SIZE]; /* of the node that the last entry is about; empty: none in this block */
    z_stream stream;
    FILE *file; /* NULL: none */
    char trouble[200];
};

/* --- Texts --- */

/* The text that an entry of this node replaces. All nodes say nearly the same in CLUSTER NODES, so
 * they share one. */
static struct recording_text *recording_find_text(
    struct recording_texts *texts, const char *address, enum recording_kind kind)
{
    if (kind == RECORDING_CLUSTER_NODES)
        address = "";
    for (size_t i = 0; i < texts->count; i++)
        if (texts->items[i].kind == kind && strcmp(texts->items[i].address, address) == 0)
            return &texts->items[i];
    MEMORY_RESERVE(texts->items, texts->capacity, texts->count + 1);
    struct recording_text *text = &texts->items[texts->count++];
    *text = (struct recording_text){ .kind = kind };
    snprintf(text->address, sizeof text->address, "%s", address);
    return text;
}

static bool recording_is_about_node(enum recording_kind kind)
{
    return kind != RECORDING_MERGE && kind != RECORDING_ROUND;
}

static struct bytes recording_dictionary(
    const struct recording_texts *texts, const struct recording_text *last)
{
    if (last->text.len == 0 && texts->newest[last->kind] != 0)
        last = &texts->items[texts->newest[last->kind] - 1];
    return buffer_bytes(&last->text);
}

static void recording_set_newest(struct recording_texts *texts, const struct recording_text *text)
{
    texts->newest[text->kind] = (size_t)(text - texts->items) + 1;
}

static void recording_clear_texts(struct recording_texts *texts)
{
    for (size_t i = 0; i < texts->count; i++)
        buffer_free(&texts->items[i].text);
    texts->count = 0;
    memset(texts->newest, 0, sizeof texts->newest);
}

/* --- Writing --- */

struct recording *recording_new(size_t limit)
{
    struct recording *recording = memory_alloc_zeroed(1, sizeof *recording);
    recording->limit = limit;
    if (deflateInit2(&recording->stream, 3, Z_DEFLATED, -MAX_WBITS, 8, Z_DEFAULT_STRATEGY) != Z_OK)
        memory_exhausted(0);
    return recording;
}

static void recording_drop_block(struct recording *recording)
{
    recording->bytes -= recording->blocks[0].entries.len;
    buffer_free(&recording->blocks[0].entries);
    memmove(
        recording->blocks, recording->blocks + 1, --recording->count * sizeof *recording->blocks);
}

static void recording_close_file(struct recording *recording)
{
    if (recording->file != NULL && fclose(recording->file) != 0 && recording->trouble[0] == '\0')
        snprintf(recording->trouble, sizeof recording->trouble, "%s", strerror(errno));
    recording->file = NULL;
}

void recording_free(struct recording *recording)
{
    if (recording == NULL)
        return;
    recording_close_file(recording);
    while (recording->count > 0)
        recording_drop_block(recording);
    recording_clear_texts(&recording->texts);
    deflateEnd(&recording->stream);
    free(recording->texts.items);
    free(recording->blocks);
    free(recording);
}

bool recording_write_to(struct recording *recording, const char *path, struct error *error)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (file == NULL) {
        error_set(error, "can't create %s: %s", path, strerror(errno));
        if (fd >= 0)
            close(fd);
        return false;
    }
    fputs(recording_magic, file);
    recording->file = file;
    return true;
}

const char *recording_trouble(const struct recording *recording)
{
    return recording->trouble;
}

/* No more entries will come. */
static void recording_trim_block(struct recording_block *block)
{
    block->entries.data = memory_resize(block->entries.data, block->entries.len);
    block->entries.capacity = block->entries.len;
}

static struct recording_block *recording_begin_block(struct recording *recording, int64_t wall)
{
    while (recording->limit > 0 && recording->readers == 0 && recording->count > 1 &&
           recording->bytes > recording->limit - recording->limit / BLOCKS_MIN)
        recording_drop_block(recording);
    recording_clear_texts(&recording->texts);
    recording->address[0] = '\0';
    if (recording->count > 0)
        recording_trim_block(&recording->blocks[recording->count - 1]);
    MEMORY_RESERVE(recording->blocks, recording->capacity, recording->count + 1);
    recording->blocks[recording->count] = (struct recording_block){ .begin = wall, .end = wall };
    return &recording->blocks[recording->count++];
}

static size_t recording_block_size(const struct recording *recording)
{
    bool limited = recording->limit > 0 && recording->file == NULL;
    return limited ? recording->limit / BLOCKS_MIN : BLOCK_BYTES;
}

static struct recording_block *recording_current_block(
    struct recording *recording, int64_t wall, bool *begins)
{
    struct recording_block *last =
        recording->count > 0 ? &recording->blocks[recording->count - 1] : NULL;
    *begins = last == NULL || wall - last->begin >= BLOCK_MS || wall < last->end ||
              last->entries.len >= recording_block_size(recording);
    return *begins ? recording_begin_block(recording, wall) : last;
}

/* Appends the compressed text. Returns its length. */
static size_t recording_pack(
    struct recording *recording, struct bytes dictionary, struct bytes text, struct buffer *out)
{
    z_stream *stream = &recording->stream;
    size_t before = out->len;
    deflateReset(stream);
    if (dictionary.len > 0)
        deflateSetDictionary(stream, (const Bytef *)dictionary.data, (uInt)dictionary.len);
    size_t room = deflateBound(stream, text.len);
    buffer_reserve(out, room);
    stream->next_in = (Bytef *)(uintptr_t)text.data;
    stream->avail_in = (uInt)text.len;
    stream->next_out = (Bytef *)out->data + out->len;
    stream->avail_out = (uInt)room;
    if (deflate(stream, Z_FINISH) == Z_STREAM_END)
        out->len += room - stream->avail_out;
    return out->len - before;
}

void recording_add(struct recording *recording, enum recording_kind kind, const char *address,
    int64_t wall, struct bytes text)
{
    bool begins;
    struct recording_block *block = recording_current_block(recording, wall, &begins);
    struct recording_text *last = recording_find_text(&recording->texts, address, kind);
    size_t start = block->entries.len, address_len = 0;
    if (text.len > TEXT_MAX)
        return;
    if (recording_is_about_node(kind) && strcmp(address, recording->address) != 0) {
        snprintf(recording->address, sizeof recording->address, "%s", address);
        address_len = strlen(recording->address);
    }
    struct recording_header header = { .wall = (int64_t)htole64((uint64_t)wall),
        .len = htole32((uint32_t)text.len),
        .kind = (uint8_t)kind,
        .address_len = (uint8_t)address_len,
        .begins_block = begins };
    buffer_append(&block->entries, &header, sizeof header);
    buffer_append(&block->entries, recording->address, address_len);
    uint32_t packed = (uint32_t)recording_pack(
        recording, recording_dictionary(&recording->texts, last), text, &block->entries);
    header.packed_len = htole32(packed);
    memcpy(block->entries.data + start, &header, sizeof header);
    block->end = wall;
    last->text.len = 0;
    buffer_append(&last->text, text.data, text.len);
    recording_set_newest(&recording->texts, last);
    recording->bytes += block->entries.len - start;
    recording->polls += kind == RECORDING_INFO;
    recording->poll_bytes += block->entries.len - start;
    if (recording->file != NULL &&
        (fwrite(block->entries.data + start, block->entries.len - start, 1, recording->file) != 1 ||
            (kind == RECORDING_ROUND && fflush(recording->file) != 0))) {
        snprintf(recording->trouble, sizeof recording->trouble, "%s", strerror(errno));
        recording_close_file(recording);
    }
}

int64_t recording_spacing(const struct recording *recording, size_t nodes)
{
    enum { HOUR_MS = 3600000, MOST_MS = 120000 };
    if (recording->limit == 0 || recording->file != NULL)
        return 0;
    if (recording->polls == 0)
        return 1;
    uint64_t size = recording->poll_bytes / recording->polls;
    uint64_t room = recording->limit - 2 * (recording->limit / BLOCKS_MIN);
    uint64_t spacing = size * nodes * HOUR_MS / room + 1;
    return spacing < MOST_MS ? (int64_t)spacing : MOST_MS;
}

/* --- Loading --- */

/* The header at the start of the bytes, if a whole entry is there. */
static bool recording_parse_header(struct bytes bytes, struct recording_header *header)
{
    if (bytes.len < sizeof *header)
        return false;
    memcpy(header, bytes.data, sizeof *header);
    header->wall = (int64_t)le64toh((uint64_t)header->wall);
    header->len = le32toh(header->len);
    header->packed_len = le32toh(header->packed_len);
    return header->kind > 0 && header->kind < RECORDING_KINDS && header->len <= TEXT_MAX &&
           header->packed_len <= TEXT_MAX + 1024 && header->address_len < ADDRESS_SIZE &&
           bytes.len - sizeof *header >= (size_t)header->address_len + header->packed_len;
}

static size_t recording_entry_size(const struct recording_header *header)
{
    return sizeof *header + header->address_len + header->packed_len;
}

static void recording_take(struct recording *recording, struct bytes bytes)
{
    struct recording_header header;
    while (recording_parse_header(bytes, &header)) {
        size_t size = recording_entry_size(&header);
        struct recording_block *block = recording->count == 0 || header.begins_block
                                            ? recording_begin_block(recording, header.wall)
                                            : &recording->blocks[recording->count - 1];
        buffer_append(&block->entries, bytes.data, size);
        block->end = header.wall;
        recording->bytes += size;
        bytes = (struct bytes){ bytes.data + size, bytes.len - size };
    }
}

struct recording *recording_load(const char *path, struct error *error)
{
    FILE *file = fopen(path, "re");
    struct buffer bytes = {};
    struct recording *recording = NULL;
    size_t got = 1, magic = sizeof recording_magic - 1;
    if (file == NULL) {
        error_set(error, "can't open %s: %s", path, strerror(errno));
        return NULL;
    }
    while (got > 0 && bytes.len < FILE_MAX) {
        buffer_reserve(&bytes, 1 << 20);
        got = fread(bytes.data + bytes.len, 1, 1 << 20, file);
        bytes.len += got;
    }
    if (ferror(file)) {
        error_set(error, "can't read %s: %s", path, strerror(errno));
    } else if (bytes.len < magic || memcmp(bytes.data, recording_magic, magic) != 0) {
        error_set(error, "%s is not a recording made by slotctl record", path);
    } else {
        recording = recording_new(0);
        recording_take(recording, (struct bytes){ bytes.data + magic, bytes.len - magic });
    }
    fclose(file);
    buffer_free(&bytes);
    if (recording != NULL && recording->count == 0) {
        recording_free(recording);
        error_set(error, "%s is empty", path);
        return NULL;
    }
    return recording;
}

int64_t recording_begin(const struct recording *recording)
{
    return recording->count > 0 ? recording->blocks[0].begin : 0;
}

int64_t recording_end(const struct recording *recording)
{
    return recording->count > 0 ? recording->blocks[recording->count - 1].end : 0;
}

/* --- Reading --- */

struct recording_reader {
    struct recording *recording;
    size_t block, at; /* of the next entry */
    struct recording_texts texts;
    char address[ADDRESS_SIZE]; /* of the entry that was read last */
    z_stream stream;
};

struct recording_reader *recording_read_from(struct recording *recording, int64_t wall)
{
    struct recording_reader *reader = memory_alloc_zeroed(1, sizeof *reader);
    reader->recording = recording;
    recording->readers++;
    while (
        reader->block + 1 < recording->count && recording->blocks[reader->block + 1].begin <= wall)
        reader->block++;
    if (inflateInit2(&reader->stream, -MAX_WBITS) != Z_OK)
        memory_exhausted(0);
    return reader;
}

void recording_reader_free(struct recording_reader *reader)
{
    if (reader == NULL)
        return;
    reader->recording->readers--;
    recording_clear_texts(&reader->texts);
    inflateEnd(&reader->stream);
    free(reader->texts.items);
    free(reader);
}

/* Replaces the last text of this kind. False: it is damaged. */
static bool recording_unpack(
    struct recording_reader *reader, struct recording_text *last, struct bytes packed, size_t len)
{
    z_stream *stream = &reader->stream;
    struct bytes dictionary = recording_dictionary(&reader->texts, last);
    struct buffer text = {};
    buffer_reserve(&text, len + 1);
    inflateReset(stream);
    if (dictionary.len > 0)
        inflateSetDictionary(stream, (const Bytef *)dictionary.data, (uInt)dictionary.len);
    stream->next_in = (Bytef *)(uintptr_t)packed.data;
    stream->avail_in = (uInt)packed.len;
    stream->next_out = (Bytef *)text.data;
    stream->avail_out = (uInt)len + 1;
    int result = inflate(stream, Z_FINISH);
    text.len = len;
    buffer_free(&last->text);
    last->text = text;
    recording_set_newest(&reader->texts, last);
    return result == Z_STREAM_END && stream->avail_out == 1;
}

bool recording_next(struct recording_reader *reader, int64_t until, struct recording_entry *entry)
{
    const struct recording *recording = reader->recording;
    while (reader->block < recording->count) {
        const struct recording_block *block = &recording->blocks[reader->block];
        struct bytes bytes = { block->entries.data + reader->at, block->entries.len - reader->at };
        struct recording_header header;
        if (!recording_parse_header(bytes, &header)) {
            if (reader->block + 1 == recording->count)
                return false;
            recording_clear_texts(&reader->texts);
            reader->block++;
            reader->at = 0;
            continue;
        }
        if (header.wall > until)
            return false;
        reader->at += recording_entry_size(&header);
        if (header.address_len > 0) {
            memcpy(reader->address, bytes.data + sizeof header, header.address_len);
            reader->address[header.address_len] = '\0';
        }
        const char *address = recording_is_about_node(header.kind) ? reader->address : "";
        struct recording_text *last = recording_find_text(&reader->texts, address, header.kind);
        struct bytes packed = { bytes.data + sizeof header + header.address_len,
            header.packed_len };
        if (!recording_unpack(reader, last, packed, header.len))
            continue;
        *entry = (struct recording_entry){ header.kind, header.wall, address,
            buffer_bytes(&last->text) };
        return true;
    }
    return false;
}
