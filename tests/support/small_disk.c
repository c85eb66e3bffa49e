/* The file system is in memory, and mounted in a mount namespace of the test's process. */
#include "tests/support/small_disk.h"

#include "tests/support/file.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

const char *small_disk_mount(int kilobytes)
{
    const char *path = scratch_path("disk");
    folder_make(path);
    if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", "none", MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("tmpfs", path, "tmpfs", 0, scratch_printf("size=%dk", kilobytes)) != 0)
        cr_skip_test("this test needs the right to mount a file system");
    return path;
}

void small_disk_resize(const char *disk, int kilobytes)
{
    const char *options = scratch_printf("size=%dk", kilobytes);
    cr_assert_eq(mount("tmpfs", disk, "tmpfs", MS_REMOUNT, options), 0);
}

void small_disk_fill(const char *disk)
{
    static const char page[4096];
    int fd = open(scratch_printf("%s/filler", disk), O_WRONLY | O_CREAT | O_APPEND, 0600);
    cr_assert_geq(fd, 0);
    while (write(fd, page, sizeof(page)) > 0)
        ;
    close(fd);
}
