/* Asks Valkey and Redis for their atomic slot migrations. slotd has them in INFO. */
#ifndef CONSOLE_MODEL_PROBE_JOBS_H
#define CONSOLE_MODEL_PROBE_JOBS_H

struct model_probe;

/* To be called within a poll, after the reply to INFO. */
void probe_jobs_ask(struct model_probe *probe);

#endif
