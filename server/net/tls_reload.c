/* CONFIG SET reads the files itself, because its reply says whether they are good. SIGHUP and the
 * interval leave that to the thread pool. */
#include "server/net/tls_reload.h"

#include "server/cluster/bus.h"
#include "server/config/config_change.h"
#include "server/request/info.h"
#include "server/stats/stats.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/periodic.h"
#include "server/sys/thread_pool.h"
#include "server/transport/tls_context.h"
#include "server/transport/tls_failures.h"
#include <signal.h>
#include <stdatomic.h>

/* What the job in the thread pool is asked to do; 0: no job waits. */
enum { RELOAD_IF_CHANGED = 1, RELOAD_ALWAYS = 2 };
static atomic_uint requested;

static atomic_bool
    has_failed;             /* the last SIGHUP or interval load failed; none has succeeded since */
static struct error logged; /* its cause; guarded by config_change_lock */

static void tls_reload_run(void *arg)
{
    bool always = atomic_exchange(&requested, 0) & RELOAD_ALWAYS;
    struct error error;
    config_change_lock();
    if (tls_context_is_needed() && (always || tls_context_files_changed())) {
        bool ok = tls_context_load(&error);
        if (ok)
            log_write(LOG_NOTICE, "Reloaded the TLS certificates");
        else if (always || !atomic_load(&has_failed) || strcmp(error.text, logged.text) != 0)
            log_write(LOG_WARNING,
                "Cannot reload the TLS certificates, so the old ones remain in use: %s",
                error.text);
        if (!ok)
            logged = error;
        atomic_store(&has_failed, !ok);
    }
    config_change_unlock();
}

static void tls_reload_request(unsigned what)
{
    if (tls_context_is_needed() && atomic_fetch_or(&requested, what) == 0)
        thread_pool_run(0, tls_reload_run, NULL);
}

static void tls_reload_on_signal(evutil_socket_t number, short what, void *arg)
{
    tls_reload_request(RELOAD_ALWAYS);
}

static void tls_reload_tick(struct executor *executor, unsigned worker, unsigned workers)
{
    static int64_t last_ms; /* monotonic */
    int64_t interval = config_number(CONFIG_TLS_AUTO_RELOAD_INTERVAL) * 1000;
    if (interval == 0 || clock_monotonic_ms() - last_ms < interval)
        return;
    last_ms = clock_monotonic_ms();
    tls_reload_request(RELOAD_IF_CHANGED);
}

/* Whether the change is a step in switching TLS off, after which the loaded certificates are still
 * in use. It must work even if the files are gone or have expired. */
static bool tls_reload_is_switching_off(enum config_id id)
{
    if (id == CONFIG_TLS_CLUSTER_TRANSITION && config_is(CONFIG_TLS_CLUSTER))
        return true;
    return (id == CONFIG_TLS_PORT || id == CONFIG_TLS_CLUSTER ||
               id == CONFIG_TLS_CLUSTER_TRANSITION || id == CONFIG_TLS_REPLICATION) &&
           !config_is(id) && tls_context_is_needed();
}

/* error is NULL while CONFIG SET puts old values back. */
static bool tls_reload_config_changed(enum config_id id, struct error *error)
{
    if (error && tls_reload_is_switching_off(id))
        return true;
    bool ok = tls_context_load(error);
    if (ok)
        atomic_store(&has_failed, false);
    if (ok || !error)
        return ok;
    error_prefix(error, "Unable to update TLS configuration"); /* as in Redis */
    log_write(LOG_WARNING, "%s", error->text);
    return false;
}

static void tls_reload_append_info(struct buffer *out)
{
    tls_context_append_info(out);
    buffer_printf(out, "tls_last_reload_status:%s\r\ntls_failed_connections:%llu\r\n",
        atomic_load(&has_failed) ? "err" : "ok", (unsigned long long)tls_failures_count());
    buffer_printf(out, "tls_cluster_transition:%d\r\n", config_is(CONFIG_TLS_CLUSTER_TRANSITION));
    buffer_printf(out, "bus_peers_tls:%u\r\nbus_peers_plain:%u\r\n", bus_count_answered(true),
        bus_count_answered(false));
}

bool tls_reload_open(struct event_base *base, struct error *error)
{
    static const enum config_id directives[] = { CONFIG_TLS_PORT, CONFIG_TLS_CLUSTER,
        CONFIG_TLS_CLUSTER_TRANSITION, CONFIG_TLS_REPLICATION, CONFIG_TLS_CERT_FILE,
        CONFIG_TLS_KEY_FILE, CONFIG_TLS_KEY_FILE_PASS, CONFIG_TLS_CLIENT_CERT_FILE,
        CONFIG_TLS_CLIENT_KEY_FILE, CONFIG_TLS_CLIENT_KEY_FILE_PASS, CONFIG_TLS_CA_CERT_FILE,
        CONFIG_TLS_CA_CERT_DIR, CONFIG_TLS_DH_PARAMS_FILE, CONFIG_TLS_AUTH_CLIENTS,
        CONFIG_TLS_PROTOCOLS, CONFIG_TLS_CIPHERS, CONFIG_TLS_CIPHERSUITES,
        CONFIG_TLS_PREFER_SERVER_CIPHERS, CONFIG_TLS_SESSION_CACHING, CONFIG_TLS_SESSION_CACHE_SIZE,
        CONFIG_TLS_SESSION_CACHE_TIMEOUT };
    for (size_t i = 0; i < sizeof(directives) / sizeof(*directives); i++)
        config_on_change(directives[i], tls_reload_config_changed);
    periodic_add(tls_reload_tick, false);
    info_register("tls", tls_reload_append_info);
    stats_on_reset(tls_failures_reset);
    struct event *hangup = evsignal_new(base, SIGHUP, tls_reload_on_signal, NULL);
    if (!hangup || event_add(hangup, NULL) < 0)
        return error_set(error, "cannot install the handler for SIGHUP");
    return tls_context_load(error) || error_prefix(error, "Failed to configure TLS");
}
