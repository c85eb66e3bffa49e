/* A small file system that a test can fill. */
#ifndef TESTS_SUPPORT_SMALL_DISK_H
#define TESTS_SUPPORT_SMALL_DISK_H

/* Mounts one, empty, and returns its folder. It is seen by this test and the servers that it starts
 * from now on, and disappears with them. Skips the test where that is not allowed. */
const char *small_disk_mount(int kilobytes);
void small_disk_resize(const char *disk, int kilobytes);
/* Fills the disk with a file named "filler". */
void small_disk_fill(const char *disk);

#endif
