/* nodes.conf and the replies to CLUSTER NODES: a text is refused with the number of a line, or is
 * the same after it was written and read again. */
#include "common/topology.h"
#include "tests/support/fuzz.h"

static struct buffer write_nodes(const struct topology *topology)
{
    struct buffer out = {};
    for (size_t i = 0; i < topology->count; i++)
        topology_write_node(&out, &topology->nodes[i], true);
    return out;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct topology first, second;
    struct error error = { "" };
    if (!topology_parse((struct bytes){ (const char *)data, size }, &first, &error)) {
        fuzz_require(strncmp(error.text, "line ", 5) == 0);
        return 0;
    }
    struct buffer once = write_nodes(&first);
    fuzz_require(topology_parse(buffer_bytes(&once), &second, &error));
    struct buffer twice = write_nodes(&second);
    fuzz_require(bytes_equal(buffer_bytes(&once), buffer_bytes(&twice)));
    buffer_free(&once);
    buffer_free(&twice);
    topology_free(&first);
    topology_free(&second);
    return 0;
}
