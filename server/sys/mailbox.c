#include "server/sys/mailbox.h"

#include "common/memory.h"
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct message {
    struct message *next;
    void (*fn)(void *arg);
    void *arg;
};

struct mailbox {
    pthread_mutex_t mutex; /* guards first and last */
    struct message *first, **last;
    int fd;
    struct event *event;
};

static void mailbox_run_messages(evutil_socket_t fd, short what, void *arg)
{
    struct mailbox *mailbox = arg;
    uint64_t count;
    if (read(fd, &count, sizeof(count)) < 0)
        return;
    pthread_mutex_lock(&mailbox->mutex);
    struct message *message = mailbox->first;
    mailbox->first = NULL;
    mailbox->last = &mailbox->first;
    pthread_mutex_unlock(&mailbox->mutex);
    while (message) {
        struct message *next = message->next;
        message->fn(message->arg);
        free(message);
        message = next;
    }
}

struct mailbox *mailbox_create(struct event_base *base)
{
    struct mailbox *mailbox = memory_alloc_zeroed(1, sizeof(*mailbox));
    pthread_mutex_init(&mailbox->mutex, NULL);
    mailbox->last = &mailbox->first;
    mailbox->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    mailbox->event =
        event_new(base, mailbox->fd, EV_READ | EV_PERSIST, mailbox_run_messages, mailbox);
    if (mailbox->fd < 0 || !mailbox->event || event_add(mailbox->event, NULL) < 0)
        memory_exhausted(sizeof(*mailbox));
    return mailbox;
}

void mailbox_post(struct mailbox *mailbox, void (*fn)(void *arg), void *arg)
{
    struct message *message = memory_alloc(sizeof(*message));
    *message = (struct message){ NULL, fn, arg };
    pthread_mutex_lock(&mailbox->mutex);
    bool first = mailbox->first == NULL;
    *mailbox->last = message;
    mailbox->last = &message->next;
    pthread_mutex_unlock(&mailbox->mutex);
    if (first) {
        uint64_t one = 1;
        while (write(mailbox->fd, &one, sizeof(one)) < 0)
            ; /* fails with EINTR only: the counter cannot overflow */
    }
}
