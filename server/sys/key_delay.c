#include "server/sys/key_delay.h"

#include "common/random.h"
#include <unistd.h>

enum { SLICE = 10000 /* microseconds between two checks of the directive */ };

void key_delay(enum config_id id, const atomic_bool *over)
{
    int64_t left = config_number(id);
    if (left < 0)
        left = random_below((uint64_t)-left) == 0;
    while (left > 0 && config_number(id) != 0 && !(over && atomic_load(over))) {
        int64_t slice = left < SLICE ? left : SLICE;
        usleep((useconds_t)slice);
        left -= slice;
    }
}
