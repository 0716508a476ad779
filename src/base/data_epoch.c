/* Compares, prints and parses data epochs. A data epoch tells which primary last wrote to a data
 * set. */
#include "base/data_epoch.h"

#include "base/ensure.h"
#include "base/number.h"

int data_epoch_compare(const struct data_epoch *a, const struct data_epoch *b)
{
    if (a->config_epoch != b->config_epoch) return a->config_epoch < b->config_epoch ? -1 : 1;
    if (a->restart_ms != b->restart_ms) return a->restart_ms < b->restart_ms ? -1 : 1;
    return 0;
}

struct bytes data_epoch_print(const struct data_epoch *epoch, char text[DATA_EPOCH_TEXT_MAX])
{
    size_t size = number_print_unsigned(epoch->config_epoch, text);
    if (epoch->restart_ms != 0) {
        text[size++] = ':';
        size += number_print_unsigned(epoch->restart_ms, text + size);
    }
    if (epoch->shard_id[0] != 0) {
        text[size++] = ' ';
        memcpy(text + size, epoch->shard_id, DATA_EPOCH_SHARD_SIZE);
        size += DATA_EPOCH_SHARD_SIZE;
    }
    ensure(size < DATA_EPOCH_TEXT_MAX);
    text[size] = '\0';
    return bytes_of(text, size);
}

static bool parse_shard_id(struct bytes text, char *shard_id)
{
    if (text.size != DATA_EPOCH_SHARD_SIZE) return false;
    for (size_t i = 0; i < text.size; i++) {
        char digit = text.data[i];
        if ((digit < '0' || digit > '9') && (digit < 'a' || digit > 'f')) return false;
    }
    memcpy(shard_id, text.data, text.size);
    return true;
}

bool data_epoch_parse(struct bytes text, struct data_epoch *epoch)
{
    struct data_epoch parsed = { 0 };
    ptrdiff_t space = bytes_index_of(text, ' ');
    if (space >= 0) {
        if (!parse_shard_id(bytes_from(text, (size_t)space + 1), parsed.shard_id)) return false;
        text.size = (size_t)space;
    }
    ptrdiff_t colon = bytes_index_of(text, ':');
    if (colon >= 0) {
        if (!number_parse_unsigned(bytes_from(text, (size_t)colon + 1), &parsed.restart_ms))
            return false;
        text.size = (size_t)colon;
    }
    if (!number_parse_unsigned(text, &parsed.config_epoch)) return false;
    *epoch = parsed;
    return true;
}
