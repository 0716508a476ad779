/* The certificates of `up --tls`: a CA, and one certificate for nodes and clients alike. */
#include "tools/local/internal.h"

#include "base/memory.h"
#include "os/directory.h"
#include "os/disk.h"
#include "os/tls.h"

static enum err write_files(const struct local *local, const struct tls_issued *issued)
{
    const struct buffer *contents[] = { &issued->ca, &issued->certificate, &issued->key };
    struct word_list paths = { 0 };
    struct disk *disk = os_disk_create();
    certificates_add_options(local, "", "", "", &paths);
    enum err err = ERR_NONE;
    for (size_t i = 0; i < COUNT_OF(contents) && !err; i++)
        err = disk_replace_private(disk, paths.items[2 * i + 1], buffer_bytes(contents[i]));
    os_disk_destroy(disk);
    words_fini(&paths);
    return err;
}

bool certificates_create(struct local *local)
{
    const char *host = local->state.mapping.host;
    struct tls_issued issued = { 0 };
    struct buffer why = { 0 };
    char *names = word_format("IP:" LOCAL_HOST ",IP:::1,DNS:localhost%s%s",
                              host == NULL                           ? ""
                              : mapping_host_kind(host) == HOST_NAME ? ",DNS:"
                                                                     : ",IP:",
                              host != NULL ? host : "");
    char *directory = store_path(local, "tls");
    enum err err = ERR_NONE;
    bool is_good = tls_issue(names, &issued, &why) ||
                   local_fail(local, "cannot make certificates: %.*s", (int)why.size, why.data);
    if (is_good) err = directory_create_private(directory);
    if (is_good && !err) err = write_files(local, &issued);
    if (err) is_good = local_fail(local, "cannot write to %s: %s", directory, err_text(err));
    memory_free(directory);
    memory_free(names);
    buffer_fini(&why);
    buffer_fini(&issued.ca);
    buffer_fini(&issued.certificate);
    buffer_fini(&issued.key);
    return is_good;
}

void certificates_add_options(const struct local *local, const char *ca, const char *certificate,
                              const char *key, struct word_list *words)
{
    words_add(words, ca, (char *)NULL);
    words_adopt(words, store_path(local, "tls/ca.crt"));
    words_add(words, certificate, (char *)NULL);
    words_adopt(words, store_path(local, "tls/node.crt"));
    words_add(words, key, (char *)NULL);
    words_adopt(words, store_path(local, "tls/node.key"));
}

void certificates_add_cli_options(const struct local *local, struct word_list *words)
{
    if (!local->state.has_tls) return;
    words_add(words, "--tls", (char *)NULL);
    certificates_add_options(local, "--cacert", "--cert", "--key", words);
}
