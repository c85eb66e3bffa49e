/* Producers of a stream: what XADD needs for IDMP and IDMPAUTO. The caller holds the lock of the
 * key's slot. */
#ifndef SERVER_COMMAND_STREAM_PRODUCER_H
#define SERVER_COMMAND_STREAM_PRODUCER_H

#include "server/command/stream_key.h"
#include "server/type/stream_idmp.h"

/* Whether the request may make a stream remember idempotent IDs. False: the error is in the
 * reply. */
bool stream_producer_is_allowed(struct call *call);
/* Whether the producer has added an entry under this idempotent ID before. Then that entry's ID is
 * in the reply. The key need not exist. */
bool stream_producer_reply_duplicate(
    struct call *call, struct key *key, struct bytes producer, struct bytes iid);
/* Remembers that the producer has added the entry, and journals that as an XIDMPRECORD. After
 * stream_key_begin_change. */
void stream_producer_record(struct call *call, const struct key *key, struct bytes producer,
    struct bytes iid, struct stream_id id);

#endif
