/* Fills in the default host and port in the address arguments of a subcommand. */
#include "tools/cluster/addresses.h"

#include "base/memory.h"
#include <ctype.h>

/* A host is a name, an IPv4 address, or an IPv6 address in brackets, but not a number alone. */
static bool is_host(const char *word)
{
    size_t size = strlen(word);
    if (size > 2 && word[0] == '[' && word[size - 1] == ']') return true;
    for (size_t i = 0; i < size; i++)
        if (!isalnum((unsigned char)word[i]) && strchr(".-_", word[i]) == NULL) return false;
    return isalnum((unsigned char)word[0]) && strspn(word, "0123456789") < size;
}

static char *address_of(const char *host, uint16_t port)
{
    struct buffer text = { 0 };
    buffer_printf(&text, "%s:%u", host, port);
    return buffer_take(&text, NULL);
}

/* Should -h and -p supply the node's address? Their defaults do so only for subcommands that only
 * read: an empty variable in a shell script must not send a change to whatever listens on the
 * default port. */
static bool lacks_address(const struct cli_options *options, struct address_rules rules)
{
    const struct cluster_options *given = &options->cluster;
    if (rules.kind == ADDRESSES_NONE || options->socket_path != NULL) return false;
    if (given->word_count == 0) return options->names_server || rules.only_reads;
    return rules.kind == ADDRESSES_FIRST && options->names_server &&
           given->word_count < rules.most && strchr(given->words[0], ':') == NULL;
}

struct cluster_options addresses_complete(const struct cli_options *options,
                                          struct address_rules rules)
{
    const struct cluster_options *given = &options->cluster;
    struct cluster_options completed = *given;
    completed.words = memory_alloc((given->word_count + 1) * sizeof(char *));
    completed.word_count = 0;
    if (lacks_address(options, rules))
        completed.words[completed.word_count++] = address_of(options->host, options->port);
    bool has_first = rules.kind == ADDRESSES_FIRST
                         ? !rules.needs_port
                         : rules.kind == ADDRESSES_ONLY_ONE && given->word_count == 1;
    for (size_t i = 0; i < given->word_count; i++) {
        const char *word = given->words[i];
        bool is_address = completed.word_count == 0 && has_first;
        completed.words[completed.word_count++] =
            is_address && is_host(word) ? address_of(word, options->port) : memory_copy_text(word);
    }
    return completed;
}

void addresses_fini(struct cluster_options *completed)
{
    for (size_t i = 0; i < completed->word_count; i++) memory_free(completed->words[i]);
    memory_free(completed->words);
}
