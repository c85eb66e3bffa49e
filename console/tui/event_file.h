/* Stores the events of a cluster on disk, so that they survive a restart of the dashboard. Each
 * cluster has its own file in the directory "events"; see console/operation/state_file.h. */
#ifndef CONSOLE_TUI_EVENT_FILE_H
#define CONSOLE_TUI_EVENT_FILE_H

#include "common/error.h"
#include "console/model/model.h"

struct event_file;

struct event_file *event_file_new(struct model *model);
void event_file_free(struct event_file *file); /* writes what is new; NULL is fine */

enum event_file_news { EVENT_FILE_AS_BEFORE, EVENT_FILE_FAILS, EVENT_FILE_WORKS_AGAIN };

/* Must be called about once per second. As soon as nodes have answered, adds the events in the file
 * to the model's log; from then on, writes new events. When that starts to fail, the error says
 * why; each later call tries again, including the events that were not saved. */
enum event_file_news event_file_update(struct event_file *file, struct error *error);
/* Lets another dashboard write the events while this one is suspended. */
void event_file_pause(struct event_file *file);

#endif
