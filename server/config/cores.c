/* The cores of the host count only as far as this process may run on them (sched_setaffinity,
 * cpusets) and has time for them. The time is limited by the quota of its cgroup or of one above
 * it, which containers set: cpu.max in version 2, two files in version 1. A container may see its
 * own cgroup as the topmost one, though /proc names the path on the host, so folders that don't
 * exist are skipped. */
#include "server/config/cores.h"

#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { LINE = 4096 };

static bool cores_read_line(const char *folder, const char *name, char *line)
{
    char path[PATH_MAX];
    bool fits = snprintf(path, sizeof(path), "%s/%s", folder, name) < (int)sizeof(path);
    FILE *file = fits ? fopen(path, "re") : NULL;
    bool read = file && fgets(line, LINE, file);
    if (file)
        fclose(file);
    return read;
}

/* The quota of one cgroup in cores, rounded up; INT_MAX if it has none. */
static int cores_read_quota(const char *folder)
{
    char line[LINE];
    long long quota = -1, period = 0;
    if (cores_read_line(folder, "cpu.max", line)) {
        sscanf(line, "%lld %lld", &quota, &period); /* or "max" and the period */
    } else if (cores_read_line(folder, "cpu.cfs_quota_us", line)) {
        sscanf(line, "%lld", &quota);
        if (cores_read_line(folder, "cpu.cfs_period_us", line))
            sscanf(line, "%lld", &period);
    }
    if (quota <= 0 || period <= 0 || quota / period >= INT_MAX)
        return INT_MAX;
    return (int)(quota / period) + (quota % period > 0);
}

/* The smallest quota of the cgroup and of those above it. */
static int cores_read_quotas(const char *mount, char *cgroup)
{
    int least = INT_MAX;
    for (char *end = cgroup + strlen(cgroup); end; end = strrchr(cgroup, '/')) {
        char folder[PATH_MAX];
        *end = '\0';
        snprintf(folder, sizeof(folder), "%s%s", mount, cgroup);
        int quota = cores_read_quota(folder);
        least = quota < least ? quota : least;
    }
    return least;
}

static bool cores_is_cpu_controller(char *controllers)
{
    char *rest = NULL;
    for (char *name = strtok_r(controllers, ",", &rest); name; name = strtok_r(NULL, ",", &rest))
        if (strcmp(name, "cpu") == 0)
            return true;
    return false;
}

int cores_usable(const char *root)
{
    cpu_set_t cpus;
    int cores = sched_getaffinity(0, sizeof(cpus), &cpus) == 0 ? CPU_COUNT(&cpus)
                                                               : (int)sysconf(_SC_NPROCESSORS_ONLN);
    char path[PATH_MAX], line[LINE];
    snprintf(path, sizeof(path), "%s/proc/self/cgroup", root);
    FILE *file = fopen(path, "re");
    while (file && fgets(line, sizeof(line), file)) { /* NUMBER:CONTROLLERS:CGROUP */
        char *cgroup = line;
        strsep(&cgroup, ":");
        char *controllers = strsep(&cgroup, ":");
        if (!cgroup)
            continue;
        cgroup[strcspn(cgroup, "\n")] = '\0';
        bool unified = controllers[0] == '\0';
        if (!unified && !cores_is_cpu_controller(controllers))
            continue;
        snprintf(path, sizeof(path), "%s/sys/fs/cgroup%s", root, unified ? "" : "/cpu");
        int quota = cores_read_quotas(path, cgroup);
        cores = quota < cores ? quota : cores;
    }
    if (file)
        fclose(file);
    return cores > 1 ? cores : 1;
}
