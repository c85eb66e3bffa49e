/* The supervisor of this process: systemd gets messages on $NOTIFY_SOCKET; upstart waits until the
 * process stops itself with SIGSTOP. */
#ifndef SERVER_SYS_SUPERVISOR_H
#define SERVER_SYS_SUPERVISOR_H

/* The values of `supervised`. */
enum supervisor { SUPERVISOR_NONE, SUPERVISOR_UPSTART, SUPERVISOR_SYSTEMD, SUPERVISOR_AUTO };

/* Looks for the supervisor that the configuration names (auto: any) and removes its variable from
 * the environment. True: there is one, and the process must not become a daemon. Before any thread;
 * the log is open. */
bool supervisor_detect(enum supervisor wanted);
/* Tells upstart that the server is starting, by SIGSTOP; returns when upstart continues the
 * process. Does nothing with other supervisors. */
void supervisor_signal_upstart(void);
/* Sends lines of systemd's protocol ("READY=1\nSTATUS=..."). Does nothing without systemd. Any
 * thread; does not block. */
void supervisor_notify(const char *lines);

#endif
