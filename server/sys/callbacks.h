/* Functions to be called when something has ended, each once, the newest first. The list's owner
 * defines the event and provides the lock that guards the list; callbacks_run is called without
 * that lock, on a list that has already been detached. */
#ifndef SERVER_SYS_CALLBACKS_H
#define SERVER_SYS_CALLBACKS_H

struct callback; /* a list of them begins as NULL */

void callbacks_add(struct callback **list, void (*function)(void *arg), void *arg);
void callbacks_run(struct callback *list); /* frees it, too */

#endif
