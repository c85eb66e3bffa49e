#include "server/config/config_value.h"
#include "server/config/config_type.h"

#include <stdlib.h>
#include <unistd.h>

void config_value_read(const struct directive *row, struct config_value *value)
{
    *value = (struct config_value){};
    /* The working directory may have been renamed since it was set. */
    if (row->id == CONFIG_DIR && (value->text = getcwd(NULL, 0)) != NULL)
        value->len = strlen(value->text);
    else if (row->type->numbers == 0)
        value->text = config_password(row->id, &value->len);
    for (unsigned i = 0; i < row->type->numbers; i++)
        value->numbers[i] = config_number(row->id + i);
}

void config_value_store(const struct directive *row, struct config_value *value)
{
    if (row->type->numbers == 0)
        config_set_bytes(row->id, (struct bytes){ value->text, value->len });
    for (unsigned i = 0; i < row->type->numbers; i++)
        config_set_number(row->id + i, value->numbers[i]);
    config_value_free(value);
}

bool config_value_equal(
    const struct directive *row, const struct config_value *a, const struct config_value *b)
{
    if (row->type->numbers == 0)
        return a->len == b->len && memcmp(a->text, b->text, a->len) == 0;
    return memcmp(a->numbers, b->numbers, row->type->numbers * sizeof(a->numbers[0])) == 0;
}

void config_value_free(struct config_value *value)
{
    free(value->text);
    value->text = NULL;
}
