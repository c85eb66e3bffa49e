/* The arguments of SORT and SORT_RO. */
#ifndef SERVER_COMMAND_SORT_ARGS_H
#define SERVER_COMMAND_SORT_ARGS_H

#include "server/request/call.h"

struct sort_args {
    bool descending, alpha;
    bool unsorted;   /* BY with a pattern that has no *: the elements stay as they are */
    bool by_pattern; /* BY with a pattern that names keys */
    bool other_keys; /* a pattern of BY or GET names keys by the elements */
    int by;          /* the argument with the pattern of BY; 0: none */
    int *gets;       /* the arguments with the patterns of GET; owned */
    int get_count, get_capacity;
    int store;             /* the argument with the destination; 0: none */
    int64_t offset, limit; /* LIMIT; limit below 0: all */
};

/* Reads the arguments, but does not look at any key. read_only: SORT_RO. False: the error is in the
 * reply. In either case the caller calls sort_args_free. */
bool sort_args_parse(struct call *call, bool read_only, struct sort_args *args);
void sort_args_free(struct sort_args *args);

#endif
