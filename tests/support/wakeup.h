/* A wake-up function for the code under test that a test can wait for: it signals an eventfd. */
#ifndef TESTS_SUPPORT_WAKEUP_H
#define TESTS_SUPPORT_WAKEUP_H

int wakeup_create(void); /* returns the file descriptor; the caller closes it */
/* The function to pass to the code under test, with a pointer to the file descriptor (int *). */
void wakeup_signal(void *fd);
/* Whether the function was called since the last wakeup_arrived; waits for that up to limit_ms. */
bool wakeup_arrived(int fd, int limit_ms);

#endif
