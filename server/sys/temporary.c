/* The exemption is a function of the declared amount, so it is back at 0 when that is. */
#include "server/sys/temporary.h"

#include "common/number.h"
#include "common/resp.h"
#include "server/config/config.h"
#include "server/sys/memory_usage.h"
#include <sys/param.h>

enum { REFRESH_FROM = 1024 * 1024 }; /* bytes */

/* Rounded as by the allocator. So an amount that grows in small steps seldom changes it. */
static ptrdiff_t temporary_exemption(size_t bytes)
{
    return bytes < TEMPORARY_MIN ? 0 : (ptrdiff_t)memory_usage_of_allocation(bytes);
}

void temporary_change_exemption(size_t from, size_t to)
{
    ptrdiff_t change = temporary_exemption(to) - temporary_exemption(from);
    if (change == 0)
        return;
    /* If another thread has asked the allocator since this one last reported, the estimate would
     * count this thread's allocations twice, or miss that they have been freed. */
    if (MAX(from, to) >= REFRESH_FROM && config_number(CONFIG_MAXMEMORY) > 0)
        memory_usage_update_peak();
    memory_usage_exempt(change);
}

/* While the bytes are copied, the old and the new memory are both in use. */
void temporary_grow(struct temporary *temporary, struct buffer *buffer, size_t more)
{
    size_t capacity = MAX(buffer->len + more, 2 * buffer->capacity);
    temporary_set(temporary,
        memory_usage_of_allocation(buffer->capacity) + memory_usage_of_allocation(capacity));
    buffer_reserve(buffer, more);
    temporary_set(temporary, buffer->capacity);
}

void temporary_write_command(
    struct temporary *temporary, struct buffer *buffer, const struct bytes *argv, size_t argc)
{
    enum { FRAME_MAX = 2 * NUMBER_TEXT_MAX }; /* more than RESP adds to an argument or a command */
    size_t size = 8 * FRAME_MAX;              /* a short command may follow without growth */
    for (size_t i = 0; i < argc; i++)
        size += argv[i].len + FRAME_MAX;
    temporary_reserve(temporary, buffer, size);
    resp_write_command(buffer, argv, argc);
}

void temporary_free(struct temporary *temporary, struct buffer *buffer)
{
    buffer_free(buffer);
    temporary_set(temporary, 0);
}
