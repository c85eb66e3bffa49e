/* ps reads the memory in which the kernel has put the program's arguments, so the title is written
 * there. The environment follows them; it is copied to the heap, so that the title can use its
 * memory. */
#include "server/sys/process_title.h"

#include "common/buffer.h"
#include "common/memory.h"
#include "server/config/config.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

extern char **environ;

/* Written before any thread runs. */
static char *room; /* NULL: set-proc-title is no */
static size_t room_size;
static char *program;

/* The first address, or the Unix socket, that clients connect to. */
static void process_title_add_listen_address(struct buffer *out)
{
    int64_t port = config_number(config_port_id(false));
    if (port == 0) {
        char *path = config_text(CONFIG_UNIXSOCKET);
        buffer_printf(out, "%s", path);
        free(path);
        return;
    }
    char *bind = config_text(CONFIG_BIND);
    size_t len = strcspn(bind, " ");
    buffer_printf(out, "%.*s:%lld", len ? (int)len : 1, len ? bind : "*", (long long)port);
    free(bind);
}

static void process_title_add_program(struct buffer *out)
{
    buffer_printf(out, "%s", program);
}

static void process_title_add_mode(struct buffer *out)
{
    buffer_printf(out, "%s", config_is(CONFIG_CLUSTER_ENABLED) ? "[cluster]" : "");
}

static void process_title_add_port(struct buffer *out)
{
    buffer_printf(out, "%lld", (long long)config_number(CONFIG_PORT));
}

static void process_title_add_tls_port(struct buffer *out)
{
    buffer_printf(out, "%lld", (long long)config_number(CONFIG_TLS_PORT));
}

static void process_title_add_socket(struct buffer *out)
{
    char *path = config_text(CONFIG_UNIXSOCKET);
    buffer_printf(out, "%s", path);
    free(path);
}

static void process_title_add_config_file(struct buffer *out)
{
    buffer_printf(out, "%s", config_path());
}

static const struct {
    const char *name;
    void (*add)(struct buffer *out);
} variables[] = { { "{title}", process_title_add_program },
    { "{listen-addr}", process_title_add_listen_address },
    { "{server-mode}", process_title_add_mode }, { "{port}", process_title_add_port },
    { "{tls-port}", process_title_add_tls_port }, { "{unixsocket}", process_title_add_socket },
    { "{config-file}", process_title_add_config_file } };

/* If a variable is at `at`, appends its value and returns the length of its name; otherwise returns
 * 0. */
static size_t process_title_add_variable(const char *at, struct buffer *out)
{
    for (size_t i = 0; i < sizeof(variables) / sizeof(*variables); i++) {
        size_t len = strlen(variables[i].name);
        if (strncmp(at, variables[i].name, len) == 0) {
            variables[i].add(out);
            return len;
        }
    }
    return 0;
}

static void process_title_set(void)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the memory of the title */
    char *template = config_text(CONFIG_PROC_TITLE_TEMPLATE);
    struct buffer title = {};
    for (const char *at = template; *at;) {
        size_t len = process_title_add_variable(at, &title);
        if (len == 0)
            buffer_append(&title, at, 1);
        at += len ? len : 1;
    }
    size_t begin = 0, end = title.len;
    while (begin < end && title.data[begin] == ' ')
        begin++;
    while (end > begin && title.data[end - 1] == ' ')
        end--;
    size_t len = end - begin < room_size ? end - begin : room_size - 1;
    pthread_mutex_lock(&mutex);
    memset(room, '\0', room_size);
    if (len > 0)
        memcpy(room, title.data + begin, len);
    pthread_mutex_unlock(&mutex);
    buffer_free(&title);
    free(template);
}

static bool process_title_config_changed(enum config_id id, struct error *error)
{
    process_title_set();
    return true;
}

/* The end of the strings that follow each other without a gap from `end` on. */
static char *process_title_end_of_strings(char **strings, char *end)
{
    for (; *strings && *strings == end; strings++)
        end += strlen(*strings) + 1;
    return end;
}

void process_title_init(int argc, char **argv)
{
    if (!config_is(CONFIG_SET_PROC_TITLE) || argc == 0)
        return;
    char *begin = argv[0],
         *end = process_title_end_of_strings(environ, process_title_end_of_strings(argv, argv[0]));
    for (char **variable = environ; *variable; variable++)
        if (*variable >= begin && *variable < end)
            *variable = memory_copy_text(*variable);
    for (int i = 0; i < argc; i++)
        argv[i] = memory_copy_text(argv[i]); /* a restart and the C library need them */
    program = program_invocation_name = argv[0];
    room = begin;
    room_size = (size_t)(end - room);
    config_on_change(CONFIG_PROC_TITLE_TEMPLATE, process_title_config_changed);
    process_title_set();
}
