/* ACL files: a text is refused with an error, or it defines users. ACL LIST then describes them as
 * text that defines the same users. */
#include "server/acl/acl_file.h"
#include "server/acl/acl_users.h"
#include "server/command/command_list.h"
#include "server/config/config.h"
#include "server/request/command.h"
#include "tests/support/fuzz.h"

static void describe(const struct acl_loaded *loaded, struct buffer *out)
{
    for (size_t i = 0; i < loaded->count; i++) {
        buffer_printf(out, "user %s ", loaded->items[i].name);
        acl_user_describe(loaded->items[i].user, out);
        buffer_append_char(out, '\n');
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static bool ready;
    struct error error;
    fuzz_require(ready || config_load(NULL, 0, NULL, &error));
    if (!ready)
        command_table_init(command_families);
    ready = true;
    struct acl_loaded first = {}, second = {};
    struct buffer errors = {}, described = {}, again = {};
    struct bytes text = { (const char *)data, size };
    if (acl_file_parse(text, "fuzz", &first, &errors)) {
        describe(&first, &described);
        struct bytes copy = described.len ? buffer_bytes(&described) : BYTES("");
        fuzz_require(acl_file_parse(copy, "again", &second, &errors));
        describe(&second, &again);
        fuzz_require(bytes_equal(copy, again.len ? buffer_bytes(&again) : BYTES("")));
    } else {
        fuzz_require(errors.len > 0);
    }
    acl_loaded_free(&first);
    acl_loaded_free(&second);
    buffer_free(&errors);
    buffer_free(&described);
    buffer_free(&again);
    return 0;
}
