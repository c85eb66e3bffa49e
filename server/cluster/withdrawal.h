/* A primary whose disk has failed lets a replica take over. Private to server/cluster. */
#ifndef SERVER_CLUSTER_WITHDRAWAL_H
#define SERVER_CLUSTER_WITHDRAWAL_H

#include <stdint.h>

struct cluster;

/* Unix times in ms. */
struct withdrawal {
    int64_t since;      /* when this node went silent; 0: it is not silent */
    int64_t not_before; /* after an unsuccessful attempt */
    int64_t invite_at;  /* when the next replica may be invited */
    bool has_invited;   /* since the disk failed */
};

/* Invites a replica, or begins or ends the silence. */
void withdrawal_tick(struct cluster *cluster);
bool withdrawal_is_silent(const struct cluster *cluster);

#endif
