#include "server/migration/job_connection.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/cluster/current_view.h"
#include "server/config/config.h"
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

enum { CONNECT_MS = 5000 };

static const char *job_connection_peer(const struct slot_job *job)
{
    return job->spec.is_export ? "target" : "source";
}

int job_connection_timeout_ms(void)
{
    int64_t ms = config_number(CONFIG_REPL_TIMEOUT) * 1000;
    return ms > INT_MAX ? INT_MAX : (int)ms;
}

bool job_connection_fail(struct slot_job *job, enum migrate_connection_status status)
{
    if (status != MIGRATE_CONNECTION_BROKEN)
        return slot_job_fail(job, "Timed out after too long with no interaction");
    return slot_job_fail(job,
        "Connection lost to %s. Check CLUSTER GETSLOTMIGRATIONS on the %s node for more "
        "information.",
        job_connection_peer(job), job_connection_peer(job));
}

bool job_connection_ask(
    struct slot_job *job, struct migrate_connection *connection, struct bytes command, char *line)
{
    enum migrate_connection_status status =
        migrate_connection_write(connection, command, job_connection_timeout_ms());
    if (status == MIGRATE_CONNECTION_OK)
        status = migrate_connection_read_line(connection, line, job_connection_timeout_ms());
    return status == MIGRATE_CONNECTION_OK || job_connection_fail(job, status);
}

static bool job_connection_authenticate(struct slot_job *job, struct migrate_connection *connection)
{
    struct bytes user, password;
    struct buffer command = {};
    char line[MIGRATE_LINE_MAX] = "+";
    user.data = config_password(CONFIG_MASTERUSER, &user.len);
    password.data = config_password(CONFIG_MASTERAUTH, &password.len);
    struct bytes argv[] = { BYTES("AUTH"), user.len > 0 ? user : password, password };
    resp_write_command(&command, argv, user.len > 0 ? 3 : 2);
    free((char *)user.data);
    free((char *)password.data);
    slot_job_set_state(job, JOB_AUTHENTICATING);
    bool ok =
        password.len == 0 || job_connection_ask(job, connection, buffer_bytes(&command), line);
    buffer_free(&command);
    return ok && (line[0] == '+' || slot_job_fail(job, "Failed to AUTH to %s node: %s",
                                        job_connection_peer(job), resp_hide_arguments(line)));
}

struct migrate_connection *job_connection_open(struct slot_job *job)
{
    const struct node_id *id = job->spec.is_export ? &job->spec.target : &job->spec.source;
    const struct cluster_view *view = current_view_hold();
    uint16_t peer = cluster_view_find(view, bytes_of(id->text));
    struct address address =
        peer == CLUSTER_NO_NODE ? (struct address){} : view->nodes[peer].address;
    current_view_release(view);
    char port[NUMBER_TEXT_MAX];
    enum migrate_connection_status status;
    snprintf(port, sizeof(port), "%d", address.port);
    struct migrate_connection *connection =
        migrate_connection_open_new(address.ip, port, CONNECT_MS, &status);
    if (!connection) {
        slot_job_fail(job, "Unable to connect to %s node at %s:%s", job_connection_peer(job),
            address.ip, port);
        return NULL;
    }
    slot_job_lock();
    job->fd = connection->transport.fd;
    slot_job_unlock();
    if (!job->stopped && job_connection_authenticate(job, connection))
        return connection;
    job_connection_close(job, connection);
    return NULL;
}

void job_connection_close(struct slot_job *job, struct migrate_connection *connection)
{
    slot_job_lock();
    job->fd = -1;
    slot_job_unlock();
    if (connection)
        migrate_connection_close(connection);
}
