#include "server/persistence/origin.h"

#include "common/node_id.h"
#include "common/number.h"
#include "server/config/config.h"
#include "server/snapshot/rdb_file.h"
#include <fcntl.h>
#include <unistd.h>

static void origin_take_field(struct origin *origin, struct bytes name, struct bytes value)
{
    int64_t number;
    struct node_id id; /* 40 hexadecimal digits, like these */
    if (bytes_is(name, "repl-id") && node_id_parse(value, &id))
        memcpy(origin->id, id.text, sizeof(origin->id));
    else if (bytes_is(name, "repl-offset") && number_parse(value, &number) && number >= 0)
        origin->offset = number;
    else if (bytes_is(name, "repl-stream-db") && number_parse(value, &number) && number >= -1 &&
             number <= INT32_MAX)
        origin->database = (int)number;
    else if (bytes_is(name, "ctime"))
        number_parse(value, &origin->created);
    else if (bytes_is(name, "slotd-repl"))
        origin->is_from_slotd = true;
    else if (bytes_is(name, "slotd-aof"))
        origin->aof = bytes_is(value, "on") ? ORIGIN_AOF_ON : ORIGIN_AOF_OFF;
}

bool origin_read(const char *path, struct origin *origin)
{
    *origin = (struct origin){ .database = -1 };
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    struct rdb_reader reader;
    struct rdb_record record = {};
    rdb_reader_init(&reader,
        &(struct rdb_reader_options){ .source = rdb_fd_source(&fd),
            .size = rdb_fd_size(fd),
            .any_version = config_number(CONFIG_RDB_VERSION_CHECK) == CONFIG_ALL_VERSIONS });
    bool ok = rdb_read_header(&reader, NULL);
    while (ok && (ok = rdb_read_record(&reader, &record, NULL)) && record.kind == RDB_RECORD_AUX)
        origin_take_field(origin, record.name, record.value);
    rdb_reader_free(&reader);
    close(fd);
    return ok;
}
