/* A model that is built from a recording also uses milliseconds since 1970 as its `now`. */
#include "console/model/shown_time.h"

#include "console/client/client.h"

static int64_t shown_time;

void shown_time_set(int64_t wall)
{
    shown_time = wall;
}

int64_t shown_time_now(void)
{
    return shown_time != 0 ? shown_time : client_now();
}

int64_t shown_time_wall(void)
{
    return shown_time != 0 ? shown_time : client_wall_clock();
}
