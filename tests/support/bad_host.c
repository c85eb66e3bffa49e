#include "tests/support/bad_host.h"

#include "tests/support/scratch.h"
#include "tests/support/shell.h"
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

void bad_host_change(struct bad_host host)
{
    int fd = open(scratch_path("bad-host"), O_WRONLY | O_CREAT, 0600);
    cr_assert_eq(write(fd, &host, sizeof host), (ssize_t)sizeof host);
    close(fd);
}

void bad_host_begin(struct bad_host host)
{
    bad_host_change(host);
    setenv("BAD_HOST", scratch_path("bad-host"), 1);
    setenv("LD_PRELOAD", program_path("build/tests/bad_host.so"), 1);
}

void bad_host_end(void)
{
    unsetenv("LD_PRELOAD");
    unsetenv("BAD_HOST");
}
