#include "server/process.h"

#include "server/config/config.h"
#include "server/sys/crash.h"
#include "server/sys/log.h"
#include "server/sys/oom_score.h"
#include "server/sys/supervisor.h"
#include "server/sys/syslog.h"
#include "server/sys/thread.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

enum { RESERVED_FILES = 64 }; /* descriptors in addition to those of clients */

static bool process_become_daemon(struct error *error)
{
    pid_t child = fork();
    if (child < 0)
        return error_set(error, "cannot run in the background: %s", strerror(errno));
    if (child > 0)
        _exit(EXIT_SUCCESS);
    setsid();
    int null = open("/dev/null", O_RDWR);
    if (null >= 0) {
        for (int fd = 0; fd <= 2; fd++)
            dup2(null, fd);
        if (null > 2)
            close(null);
    }
    return true;
}

/* Raises the limit of open files to what maxclients needs. Where the system refuses, maxclients is
 * lowered instead, as Redis does. */
static void process_raise_file_limit(void)
{
    int64_t clients = config_number(CONFIG_MAXCLIENTS);
    rlim_t wanted = (rlim_t)clients + RESERVED_FILES;
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur >= wanted)
        return;
    struct rlimit raised = limit;
    raised.rlim_cur = wanted;
    if (raised.rlim_max < wanted)
        raised.rlim_max = wanted;
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0)
        return;
    raised.rlim_max = limit.rlim_max;
    raised.rlim_cur = limit.rlim_max < wanted ? limit.rlim_max : wanted;
    if (setrlimit(RLIMIT_NOFILE, &raised) < 0)
        raised = limit;
    int64_t fits = (int64_t)raised.rlim_cur - RESERVED_FILES;
    config_set_number(CONFIG_MAXCLIENTS, fits > 1 ? fits : 1);
    log_write(LOG_WARNING,
        "maxclients is %lld instead of %lld, because the process can open only %llu files. Raise "
        "the open file limit (ulimit -n, or LimitNOFILE= in systemd)",
        (long long)config_number(CONFIG_MAXCLIENTS), (long long)clients,
        (unsigned long long)raised.rlim_cur);
}

bool process_init(struct error *error)
{
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a file that exceeds `ulimit -f` is an error like a full disk */
    signal(SIGHUP, SIG_IGN);
    char *dir = config_text(CONFIG_DIR);
    char *logfile = config_text(CONFIG_LOGFILE);
    bool ok = chdir(dir) == 0 ||
              error_set(error, "cannot change to the working directory %s (directive dir): %s", dir,
                  strerror(errno));
    ok = ok && log_open(logfile, error);
    log_follow_loglevel();
    if (config_is(CONFIG_SYSLOG_ENABLED))
        syslog_open(config_text(CONFIG_SYSLOG_IDENT), (int)config_number(CONFIG_SYSLOG_FACILITY));
    bool supervised = ok && supervisor_detect((enum supervisor)config_number(CONFIG_SUPERVISED));
    ok = ok && (supervised || !config_is(CONFIG_DAEMONIZE) || process_become_daemon(error));
    supervisor_signal_upstart();
    free(dir);
    free(logfile);
    if (!ok)
        return false;
    log_write(LOG_NOTICE, "slotd %s, pid %d, port %lld, %s mode", SLOTD_VERSION, (int)getpid(),
        (long long)config_number(config_port_id(false)),
        config_is(CONFIG_CLUSTER_ENABLED) ? "cluster" : "standalone");
    process_raise_file_limit();
    crash_init();
    oom_score_init();
    thread_init();
    if (config_is(CONFIG_DISABLE_THP))
        prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    return true;
}
