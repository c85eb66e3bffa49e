/* slotd-check-aof and slotd-check-rdb: slotd, started under another name. Both functions take the
 * arguments of main and return the exit code. No other thread may run. */
#ifndef SERVER_CHECK_H
#define SERVER_CHECK_H

int check_aof_main(int argc, char **argv);
int check_rdb_main(int argc, char **argv);

#endif
