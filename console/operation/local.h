/* Nodes on this machine, for the commands up and down: their folders, configuration and processes.
 * A node has the folder DIR/PORT with node.conf, node.log and node.pid. */
#ifndef CONSOLE_OPERATION_LOCAL_H
#define CONSOLE_OPERATION_LOCAL_H

#include "common/error.h"
#include "common/topology.h"
#include "console/client/client.h"
#include <stdint.h>
#include <sys/types.h>

enum { LOCAL_PATH_MAX = 1024, LOCAL_NODES_MAX = 100 };

/* Writes DIR/PORT/FILE, or DIR/PORT if `file` is empty, to `path`, which has LOCAL_PATH_MAX bytes. */
bool local_path(const char *dir, uint16_t port, const char *file, char *path, struct error *error);
/* Creates the folder and any missing parents. */
bool local_make_folder(const char *path, struct error *error);

/* Nodes with TLS share the files of this folder in DIR: NAME.crt and NAME.key for the names ca,
 * node and client. */
#define LOCAL_TLS_FOLDER "tls"
/* Whether DIR has these files. If so, sets the options with which a client connects to its
 * nodes. */
bool local_certificates_find(const char *dir, struct tls_options *options);
/* Creates a CA, and certificates signed by it for 127.0.0.1 and localhost. */
bool local_certificates_create(const char *dir, struct error *error);

/* The tls-port or the port in DIR/PORT/node.conf, which `slotctl tls` and the user may have changed.
 * 0: it has none of this kind. PORT if there is no such file yet. */
uint16_t local_client_port(const char *dir, uint16_t port, bool tls);
/* The process of its pidfile, if that runs in the node's directory; otherwise 0. */
pid_t local_find_process(const char *dir, uint16_t port);
/* Whether its node.conf has appendonly yes, can't be read, or leaves that to an included file. */
bool local_may_enable_aof(const char *dir, uint16_t port);
/* Whether appendonly is enabled there, and the manifest of the append-only file exists. */
bool local_has_aof(const char *dir, uint16_t port);
/* Whether its node.conf, or the data file that it would load, is known to be missing. */
bool local_starts_empty(const char *dir, uint16_t port);
/* Whether DIR/PORT has a node.conf. */
bool local_exists(const char *dir, uint16_t port);
/* Fails if the dir in its node.conf is another directory than DIR/PORT. */
bool local_check_dir(const char *dir, uint16_t port, struct error *error);
/* Reads the node's nodes.conf. After a success, the caller frees the topology. */
bool local_read_topology(const char *dir, uint16_t port, struct topology *topology);
/* The port of its primary according to its nodes.conf; 0: it is no replica. */
uint16_t local_find_primary(const char *dir, uint16_t port);
/* Fills `order` with the indexes of at most LOCAL_NODES_MAX ports. Nodes with the role `first`
 * (NODE_PRIMARY or NODE_REPLICA) come before the others. */
void local_order_by_role(
    const char *dir, const uint16_t *ports, size_t count, enum node_flag first, size_t *order);
/* Finds out whether the node of DIR/PORT runs. False and an error where something else uses its
 * port or its bus port. */
bool local_probe(
    struct client *client, const char *dir, uint16_t port, bool *running, struct error *error);
/* Starts a node that doesn't run, and waits until it answers. Makes its folder and node.conf where
 * there are none, with the client's password as the node's and TLS if the client uses it,
 * and notes the server in dir. On failure
 * the error ends with the last lines that the server wrote. */
bool local_start(struct client *client, const char *dir, uint16_t port, const char *server,
    int64_t limit_ms, struct error *error);
/* Runs SAVE on the node with this client port. */
bool local_save(struct client *client, uint16_t port, int64_t limit_ms, struct error *error);
/* Whether the caller has checked that a node can be stopped without losing keys. */
enum local_check { LOCAL_ACCEPTS_LOSS, LOCAL_CHECKED, LOCAL_DID_NOT_ANSWER };
/* Stops a node and waits until its process has ended: with SHUTDOWN SAVE, or with SIGTERM where it
 * doesn't answer. */
bool local_stop(struct client *client, const char *dir, uint16_t port, enum local_check check,
    int64_t limit_ms, bool *was_running, struct error *error);
/* Lists the ports whose folders in dir have a node.conf, in ascending order; at most
 * LOCAL_NODES_MAX. */
bool local_list(const char *dir, uint16_t *ports, size_t *count, struct error *error);
/* Finds the server program: the one named (in PATH if the name has no slash), or for NULL the one
 * that the nodes of dir were started with last, or the slotd beside this program. path has
 * LOCAL_PATH_MAX bytes. */
bool local_find_server(const char *dir, const char *name, char *path, struct error *error);

#endif
