/* slotd: reads the configuration, starts the threads, loads the data, and runs until a shutdown. */
#include "server/acl/acl_log.h"
#include "server/acl/acl_users.h"
#include "server/check.h"
#include "server/cluster/bus_thread.h"
#include "server/cluster/loading_notice.h"
#include "server/cluster_hooks.h"
#include "server/command/command_list.h"
#include "server/command/info.h"
#include "server/command/shutdown.h"
#include "server/config/config.h"
#include "server/dispatch/block.h"
#include "server/dispatch/block_queue.h"
#include "server/dispatch/dispatch.h"
#include "server/dispatch/evict.h"
#include "server/dispatch/expire_cycle.h"
#include "server/dispatch/watch.h"
#include "server/migration/job_record.h"
#include "server/migration/job_watch.h"
#include "server/net/listener.h"
#include "server/net/tls_reload.h"
#include "server/net/tls_threads.h"
#include "server/net/worker.h"
#include "server/persistence/data_set.h"
#include "server/persistence/persistence.h"
#include "server/process.h"
#include "server/pubsub/notify.h"
#include "server/pubsub/pubsub.h"
#include "server/pubsub/tracking.h"
#include "server/replication/replica_output.h"
#include "server/replication/replication.h"
#include "server/request/command.h"
#include "server/request/condition.h"
#include "server/request/info.h"
#include "server/request/pause.h"
#include "server/script/script_info.h"
#include "server/stats/commandlog.h"
#include "server/stats/hotkeys.h"
#include "server/stats/latency.h"
#include "server/stats/slot_stats.h"
#include "server/store/lazy.h"
#include "server/store/slot_queue.h"
#include "server/sys/clock.h"
#include "server/sys/log.h"
#include "server/sys/memory_usage.h"
#include "server/sys/periodic.h"
#include "server/sys/pidfile.h"
#include "server/sys/process_title.h"
#include "server/sys/restart.h"
#include "server/sys/supervisor.h"
#include "server/sys/thread.h"
#include "server/sys/thread_pool.h"
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

static const char usage[] =
    "Usage: slotd [/path/to/redis.conf] [--directive value ...]\n"
    "       slotd -               read the configuration from standard input\n"
    "       slotd -v, --version   print the version\n"
    "       slotd -h, --help      print this help\n"
    "\n"
    "Runs a Redis Cluster node. Directives are those of redis.conf; slotd.conf explains them.\n"
    "\n"
    "Examples:\n"
    "       slotd /etc/slotd/7001.conf\n"
    "       slotd --port 7001 --cluster-enabled yes --dir /var/lib/slotd/7001\n";

static int main_fail(const struct error *error)
{
    log_write(LOG_WARNING, "%s", error->text);
    if (config_is(CONFIG_DAEMONIZE) || config_text_is_set(CONFIG_LOGFILE))
        fprintf(stderr, "slotd: %s\n", error->text);
    return EXIT_FAILURE;
}

static bool main_is_option(const char *argument, const char *brief, const char *full)
{
    return strcmp(argument, brief) == 0 || strcmp(argument, full) == 0;
}

static void main_log_ignored_directive(const char *name, const char *reason)
{
    log_write(LOG_NOTICE, "The directive %s has no effect in slotd: %s", name, reason);
}

/* Everything that must be done before any thread runs: commands, configuration, process. */
static bool main_prepare(int argc, char **argv, struct error *error)
{
    const char *file = argc > 1 && strncmp(argv[1], "--", 2) != 0 ? argv[1] : NULL;
    int used = file ? 2 : 1;
    command_table_init(command_families);
    config_on_line("rename-command", command_rename);
    if (!config_load(file, argc - used, argv + used, error))
        return false;
    if (!process_init(error))
        return false;
    process_title_init(argc, argv);
    config_report_ignored(main_log_ignored_directive);
    clock_init();
    commandlog_init();
    latency_init();
    info_init();
    pubsub_init();
    tracking_init();
    script_info_init();
    dispatch_init(config_is(CONFIG_CLUSTER_ENABLED));
    slot_stats_init();
    hotkeys_init();
    acl_log_init();
    return acl_users_init(error) && notify_init(error);
}

/* Whether main_load has finished. A shutdown before that closes nothing: main_load may be opening
 * the same things. */
static atomic_bool loaded;

/* Loads the data in a thread of its own, while the workers answer -LOADING. Then the node joins the
 * cluster and starts replication. */
static void *main_load(void *arg)
{
    struct error error = { "" };
    thread_enter("loader", THREAD_SERVER);
    bool ok = persistence_load(replication_begin_load(), &error);
    if (ok) {
        replication_data_loaded();
        condition_set(CONDITION_LOADING, false); /* clients may write from now on */
        bus_thread_data_loaded();
        ok = bus_thread_start(&error);
    }
    if (ok)
        replication_start();
    if (!ok) {
        main_fail(&error);
        pidfile_remove();
        _exit(EXIT_FAILURE);
    }
    log_write(LOG_NOTICE, "Ready to accept connections");
    supervisor_notify("READY=1\nSTATUS=Ready to accept connections");
    atomic_store(&loaded, true);
    return NULL;
}

static struct loading_progress main_get_progress(void)
{
    return (struct loading_progress){ .is_done = atomic_load(&loaded),
        .bytes = data_set_loaded_bytes(),
        .keys = data_set_count_keys(),
        .offset = data_set_loading_offset() };
}

static struct store *store; /* all data of the process */

static void main_end_pauses(struct executor *executor, unsigned worker, unsigned workers)
{
    pause_tick(clock_boot_ms());
}

static bool main_start(struct error *error)
{
    store = store_create((unsigned)config_number(
        config_is(CONFIG_CLUSTER_ENABLED) ? CONFIG_CLUSTER_DATABASES : CONFIG_DATABASES));
    store_begin_checks();
    struct journal *journal = journal_create((size_t)config_number(CONFIG_REPL_BACKLOG_SIZE));
    if (!persistence_open(store, journal, replication_stream_database, error))
        return false;
    struct workers_config net = { .store = store,
        .journal = journal,
        .aof = persistence_aof(),
        .workers = (unsigned)MIN(config_number(CONFIG_IO_THREADS), WORKERS_MAX),
        .send_first = replica_output_send_turn };
    if (!workers_open(&net, error) || !tls_reload_open(workers_main_base(), error) ||
        !replication_open(store, journal, error) ||
        !bus_thread_open(store, cluster_hooks_create(store, journal), error) ||
        !shutdown_open(workers_main_base(), error) || !listener_open(workers_main_base(), error))
        return false;
    pidfile_write(); /* not before: another process may have the port, and this file */
    /* Programs that start redis-server wait for " PID: <number>": from now on, clients can
     * connect. */
    log_write(LOG_NOTICE, "Listening, PID: %d", (int)getpid());
    periodic_add(main_end_pauses, false);
    slot_job_init(store, journal);
    job_record_init();
    job_watch_init();
    block_init();
    watch_init();
    expire_cycle_start();
    evict_start(journal);
    condition_set(CONDITION_LOADING, true);
    loading_notice_start(workers_main_base(), main_get_progress);
    pthread_t loader;
    if (!workers_start(error))
        return false;
    if (pthread_create(&loader, NULL, main_load, NULL) != 0)
        return error_set(error, "cannot start the thread that loads the data: %m");
    pthread_detach(loader);
    return true;
}

/* Closes everything that still has data to write to disk. */
static bool main_close(void)
{
    struct error error;
    slot_queue_wake_all(); /* the threads that are joined below may be waiting for a slot */
    slot_job_end_threads();
    tls_threads_stop();
    loading_notice_stop();
    bus_thread_stop();
    replication_stop();
    workers_close();
    bool ok = persistence_close(&error);
    if (!ok)
        log_write(LOG_WARNING, "%s", error.text);
    log_write(LOG_NOTICE, "slotd is now ready to exit, bye bye...");
    return ok;
}

/* Background jobs may still be at work, and exit() would let libraries free what they use. Only
 * sanitizers need exit(), which looks for leaks: there, the jobs finish first. */
static void main_exit(int status)
{
#ifdef SLOTD_SANITIZE
    thread_pool_finish();
    block_queue_free_tables(store);
    store_destroy(store); /* or the address sanitizer would report all keys as leaks */
    while (lazy_pending() > 0)
        usleep(1000);
    exit(status);
#endif
    _exit(status);
}

int main(int argc, char **argv)
{
    if (argc > 0 && strstr(basename(argv[0]), "check-aof") != NULL)
        return check_aof_main(argc, argv);
    if (argc > 0 && strstr(basename(argv[0]), "check-rdb") != NULL)
        return check_rdb_main(argc, argv);
    restart_remember(argv);
    if (argc == 2 && main_is_option(argv[1], "-v", "--version")) {
        /* Programs that start a server themselves look for "v=" or the first number. */
        printf("Redis server v=%s sha=00000000:0 malloc=%s bits=%zu slotd=%s\n", INFO_REDIS_VERSION,
            memory_usage_allocator(), sizeof(void *) * 8, SLOTD_VERSION);
        return EXIT_SUCCESS;
    }
    if (argc == 2 && main_is_option(argv[1], "-h", "--help")) {
        fputs(usage, stdout);
        return EXIT_SUCCESS;
    }
    struct error error = { "" };
    if (!main_prepare(argc, argv, &error)) {
        fprintf(stderr, "%s\n", error.text);
        return EXIT_FAILURE;
    }
    if (!main_start(&error)) {
        int status = main_fail(&error);
        pidfile_remove();
        return status;
    }
    workers_run();
    signal(SIGINT, SIG_DFL); /* a further SIGINT ends the process at once, as before */
    int status = shutdown_after_workers();
    bool was_loaded = atomic_load(&loaded);
    if (was_loaded && !main_close())
        status = EXIT_FAILURE;
    pidfile_remove();
    listener_close(); /* last: once the port is free, a new server may open the same files */
    restart_if_wanted();
    if (!was_loaded)
        _exit(status);
    main_exit(status);
}
