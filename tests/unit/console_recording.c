/* What nodes have answered, kept and read again. */
#include "common/number.h"
#include "console/model/recording.h"
#include "console/model/settings.h"
#include "tests/support/choice.h"
#include "tests/support/scratch.h"
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SECOND = 1000, START = 1700000000 };

TestSuite(recording);

static int64_t at(int second)
{
    return (int64_t)START * SECOND + second * SECOND;
}

/* Two nodes answer once per second; most of their text stays the same. */
static void fill(struct recording *recording, int from, int to)
{
    char text[4000];
    for (int i = from; i < to; i++) {
        for (int node = 1; node <= 2; node++) {
            snprintf(text, sizeof text, "%*s ops:%d", 3000, "the same", i * node);
            recording_add(recording, RECORDING_INFO, node == 1 ? "10.0.0.1:1" : "10.0.0.2:1", at(i),
                bytes_of(text));
        }
    }
}

static int count(struct recording *recording, int from, int to, int *first)
{
    struct recording_reader *reader = recording_read_from(recording, at(from));
    struct recording_entry entry;
    int entries = 0;
    while (recording_next(reader, at(to), &entry)) {
        const char *ops = memmem(entry.text.data, entry.text.len, "ops:", 4);
        int node = strcmp(entry.address, "10.0.0.1:1") == 0 ? 1 : 2;
        int second = (int)(entry.wall / SECOND - START);
        cr_assert_eq(entry.kind, RECORDING_INFO);
        cr_assert_not_null(ops);
        int64_t number = -1;
        size_t rest = (size_t)(entry.text.data + entry.text.len - ops) - 4;
        cr_assert(number_parse((struct bytes){ ops + 4, rest }, &number));
        cr_assert_eq(number, second * node);
        if (entries++ == 0 && first != NULL)
            *first = second;
    }
    recording_reader_free(reader);
    return entries;
}

Test(recording, is_read_from_any_minute)
{
    struct recording *recording = recording_new(0);
    int first = -1;
    fill(recording, 0, 200);
    cr_expect_eq(recording_begin(recording), at(0));
    cr_expect_eq(recording_end(recording), at(199));
    cr_expect_eq(count(recording, 0, 199, &first), 400);
    cr_expect_eq(first, 0);
    cr_expect_eq(count(recording, 130, 199, &first), 160);
    cr_expect_eq(first, 120, "the begin of that minute");
    cr_expect_eq(count(recording, 130, 125, NULL), 12);
    recording_free(recording);
}

Test(recording, the_oldest_minutes_are_dropped)
{
    struct recording *recording = recording_new(60000);
    int first = -1;
    fill(recording, 0, 3000);
    count(recording, 0, 3000, &first);
    cr_expect_gt(first, 0);
    cr_expect_eq(recording_begin(recording), at(first));
    cr_expect_eq(first % 60, 0);
    struct recording_reader *reader = recording_read_from(recording, at(0));
    fill(recording, 3000, 6000);
    cr_expect_eq(recording_begin(recording), at(first), "nothing is dropped while it is read");
    recording_reader_free(reader);
    recording_free(recording);
}

/* 50 nodes with answers that compress badly. The poll asks recording_spacing how many of them to
 * keep. */
Test(recording, an_hour_fits_into_the_limit, LONG_TEST)
{
    enum { LIMIT = 1 << 20, HOUR = 3600, MANY = 50 };
    struct recording *recording = recording_new(LIMIT);
    int64_t added[MANY] = {};
    char text[3000], address[40];
    int kept = 0;
    cr_expect_gt(recording_spacing(recording, MANY), 0);
    for (int i = 0; i < HOUR; i++) {
        for (int node = 0; node < MANY; node++) {
            if (added[node] != 0 && at(i) - added[node] < recording_spacing(recording, MANY))
                continue;
            int len = snprintf(text, sizeof text, "%*s", 1500, "the same");
            for (int n = 0; n < 20; n++)
                len += snprintf(text + len, sizeof text - (size_t)len, "a%d:%d\n", n, rand());
            snprintf(address, sizeof address, "10.0.0.%d:1", node);
            recording_add(recording, RECORDING_INFO, address, at(i), bytes_of(text));
            added[node] = at(i);
            kept++;
        }
    }
    cr_expect_eq(recording_begin(recording), at(0), "%d were kept", kept);
    cr_expect_gt(kept, MANY * HOUR / 60, "%d", kept);
    recording_free(recording);
}

static const char *write_file(int seconds)
{
    const char *path = scratch_path("a.rec");
    struct recording *recording = recording_new(0);
    struct error error;
    struct stat status;
    umask(022);
    cr_assert(recording_write_to(recording, path, &error), "%s", error.text);
    cr_expect(stat(path, &status) == 0 && (status.st_mode & 0777) == 0600, "it has ACL rules");
    cr_expect_not(recording_write_to(recording, path, &error), "it would be overwritten");
    fill(recording, 0, seconds);
    recording_free(recording);
    return path;
}

Test(recording, files_may_lack_their_end)
{
    const char *path = write_file(100);
    struct error error;
    struct recording *recording = recording_load(path, &error);
    cr_assert_not_null(recording, "%s", error.text);
    cr_expect_eq(count(recording, 0, 100, NULL), 200);
    recording_free(recording);
    cr_assert_eq(truncate(path, 3000), 0);
    recording = recording_load(path, &error);
    cr_assert_not_null(recording);
    int left = count(recording, 0, 100, NULL);
    cr_expect(left > 10 && left < 200, "%d", left);
    recording_free(recording);
    cr_assert_eq(truncate(path, 10), 0);
    cr_expect_null(recording_load(path, &error));
    cr_expect_not_null(strstr(error.text, "is not a recording"), "%s", error.text);
}

/* Whatever a damaged file says, reading it ends and stays within its bytes. */
Test(recording, damaged_files_do_no_harm)
{
    const char *path = write_file(70);
    for (unsigned seed = 0; seed < 300; seed++) {
        FILE *file = fopen(path, "r+");
        fseek(file, 20 + (long)(seed * 7919 % 5000), SEEK_SET);
        fputc((int)(seed * 31 % 256), file);
        fclose(file);
        struct error error;
        struct recording *recording = recording_load(path, &error);
        if (recording == NULL)
            continue;
        struct recording_reader *reader = recording_read_from(recording, 0);
        struct recording_entry entry;
        while (recording_next(reader, INT64_MAX, &entry)) {
        }
        recording_reader_free(reader);
        recording_free(recording);
    }
}

Test(recording, has_no_password)
{
    struct model_settings settings = {}, again = {};
    struct buffer text = {};
    setting_keep(&settings, BYTES("save"), BYTES("3600 1 300 100"));
    setting_keep(&settings, BYTES("requirepass"), BYTES("sesame"));
    setting_keep(&settings, BYTES("masterauth"), BYTES(""));
    setting_write_all(&settings, &text);
    buffer_terminate(&text);
    cr_expect_null(strstr(text.data, "sesame"));
    cr_expect_null(strstr(text.data, settings.values[SETTING_PASSWORD]));
    setting_read_all(&again, buffer_bytes(&text));
    cr_expect_str_eq(again.values[SETTING_SAVE], "3600 1 300 100");
    cr_expect_str_neq(again.values[SETTING_PASSWORD], "");
    cr_expect_str_eq(again.values[SETTING_PRIMARY_PASSWORD], "");
    cr_expect(again.known[SETTING_PRIMARY_PASSWORD]);
    buffer_free(&text);
}
