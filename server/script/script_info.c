#include "server/script/script_info.h"

#include "server/dispatch/busy_scripts.h"
#include "server/request/info.h"
#include "server/script/libraries.h"
#include "server/script/script_cache.h"

static void script_info_append_size(struct buffer *out, const char *name, size_t bytes)
{
    static const char units[] = "BKMGT";
    double value = (double)bytes;
    size_t unit = 0;
    for (; value >= 1024 && unit + 2 < sizeof(units); unit++)
        value /= 1024;
    if (unit == 0)
        buffer_printf(out, "%s:%zuB\r\n", name, bytes);
    else
        buffer_printf(out, "%s:%.2f%c\r\n", name, value, units[unit]);
}

static void script_info_append_memory(struct buffer *out)
{
    size_t eval = vm_memory(VM_EVAL), functions = vm_memory(VM_FUNCTIONS);
    size_t scripts = script_cache_memory(), libraries = libraries_memory();
    buffer_printf(out, "used_memory_lua:%zu\r\nused_memory_vm_eval:%zu\r\n", eval, eval);
    script_info_append_size(out, "used_memory_lua_human", eval);
    buffer_printf(out, "used_memory_scripts_eval:%zu\r\nnumber_of_cached_scripts:%zu\r\n", scripts,
        script_cache_count());
    buffer_printf(out, "number_of_functions:%zu\r\nnumber_of_libraries:%zu\r\n",
        libraries_function_count(), libraries_count());
    buffer_printf(out, "used_memory_vm_functions:%zu\r\nused_memory_vm_total:%zu\r\n", functions,
        eval + functions);
    script_info_append_size(out, "used_memory_vm_total_human", eval + functions);
    buffer_printf(out, "used_memory_functions:%zu\r\nused_memory_scripts:%zu\r\n", libraries,
        scripts + libraries);
    script_info_append_size(out, "used_memory_scripts_human", scripts + libraries);
}

/* Valkey's section. Lua is the only engine, and it is not a module. */
static void script_info_append_engines(struct buffer *out)
{
    size_t used = vm_memory(VM_EVAL) + vm_memory(VM_FUNCTIONS);
    size_t overhead = script_cache_memory() + libraries_memory();
    buffer_printf(out,
        "engines_count:1\r\nengines_total_used_memory:%zu\r\nengines_total_memory_overhead:%zu\r\n",
        used, overhead);
    buffer_printf(out, "engine_0:name=LUA,module=built-in,used_memory=%zu,memory_overhead=%zu\r\n",
        used, overhead);
}

/* What SCRIPT KILL or FUNCTION KILL would end. Clients get BUSY only if they need its slots, so
 * this is how an operator learns of it. */
static void script_info_append_busy(struct buffer *out)
{
    static const char *const kinds[] = {
        [BUSY_NOTHING] = "none", [BUSY_SCRIPT] = "script", [BUSY_FUNCTION] = "function"
    };
    buffer_printf(out, "busy_script:%s\r\n", kinds[busy_script_kind()]);
    buffer_printf(out, "slow_scripts:%u\r\n", atomic_load(&busy_count));
}

static void script_info_append_stats(struct buffer *out)
{
    buffer_printf(out, "evicted_scripts:%llu\r\n", (unsigned long long)script_cache_evicted());
}

void script_info_init(void)
{
    info_register("stats", script_info_append_stats);
    info_register("clients", script_info_append_busy);
    info_register("memory", script_info_append_memory);
    info_register("scriptingengines", script_info_append_engines);
}
