/* Which of a node's passwords and secrets prove that it belongs to its cluster. */
#include "base/memory.h"
#include "engine/acl/acl.h"
#include "node/auth/member_keys.h"
#include "node/auth/secret.h"
#include "node/core/options.h"
#include "node/core/state.h"

/* Hashes the password with a fixed prefix. The result is used as a secret, so it must differ from
 * the password's plain SHA-256, which ACL LIST shows. */
void credentials_digest_password(struct bytes password, uint8_t digest[SHA256_SIZE])
{
    struct buffer text = { 0 };
    buffer_append_text(&text, "password ");
    buffer_append(&text, password);
    sha256(buffer_bytes(&text), digest);
    buffer_fini(&text);
}

bool credentials_have_requirepass(const struct node *node)
{
    const struct acl_user *user = engine_acl(node->engine)->default_user;
    struct bytes password = config_secret_bytes(&node->config->requirepass);
    if (password.size == 0 || acl_user_is_open(user)) return false;
    return !user->is_on || acl_user_admits(user, password);
}

/* Whether primaryauth may serve as a credential on the cluster bus. It may only while a local ACL
 * user accepts it as a password. Otherwise a primaryauth that was not updated after a password
 * change would keep the old password valid on the bus. */
static bool has_primaryauth(const struct node *node)
{
    const struct config *config = node->config;
    const struct acl *acl = engine_acl(node->engine);
    const struct acl_user *user = acl->default_user;
    if (config->primaryauth.size == 0 || !options_has_password(node)) return false;
    if (config->primaryuser != NULL && config->primaryuser[0] != 0)
        user = acl_users_find(&acl->users, bytes_text(config->primaryuser));
    return acl_user_admits(user, config_secret_bytes(&config->primaryauth));
}

static void add(struct member_credentials *into, const void *digest)
{
    for (size_t i = 0; i < into->count; i++)
        if (memcmp(into->digests[i], digest, SHA256_SIZE) == 0) return;
    if (into->count < CREDENTIALS_MAX) memcpy(into->digests[into->count++], digest, SHA256_SIZE);
}

static void add_password(struct member_credentials *into, const struct config_secret *password)
{
    uint8_t digest[SHA256_SIZE];
    credentials_digest_password(config_secret_bytes(password), digest);
    add(into, digest);
}

static void add_user(struct member_credentials *into, const struct acl_user *user)
{
    for (uint32_t i = 0; user->is_on && i < user->passwords.count; i++)
        add(into, acl_word_at(&user->passwords, i).data);
}

/* Adds the password digests of ACL users as credentials for the cluster bus. They are a last
 * resort, since whoever has read an ACL file knows them. Any user's password is still better than
 * an unprotected bus. */
static void add_users(struct engine *engine, struct member_credentials *into)
{
    const struct acl *acl = engine_acl(engine);
    add_user(into, acl->default_user);
    if (into->count > 0) return;
    const struct acl_user **sorted = acl_users_sorted(&acl->users);
    for (size_t i = 0; sorted[i] != NULL; i++)
        if (acl_allows_subcommand(engine, sorted[i], "cluster", "meet")) add_user(into, sorted[i]);
    bool has_administrator = into->count > 0;
    for (size_t i = 0; !has_administrator && sorted[i] != NULL; i++) add_user(into, sorted[i]);
    memory_free((void *)sorted);
}

void credentials_collect(struct node *node, struct member_credentials *into)
{
    const struct authenticator *secret = &node->secret->authenticator;
    *into = (struct member_credentials){ 0 };
    for (size_t i = 0; i < secret->count; i++) add(into, secret->secrets[i]);
    if (credentials_have_requirepass(node)) add_password(into, &node->config->requirepass);
    if (has_primaryauth(node)) add_password(into, &node->config->primaryauth);
    if (into->count == 0 && options_has_password(node)) add_users(node->engine, into);
}
