/* The TLS interface in a build without OpenSSL. Creating a setup fails, so no link ever exists. */
#include "base/ensure.h"
#include "os/tls.h"

struct tls_setup *tls_setup_create(const struct tls_options *options, struct buffer *why)
{
    buffer_append_text(why, "This program was built without TLS.");
    return NULL;
}

void tls_setup_destroy(struct tls_setup *setup)
{
    ensure(setup == NULL);
}

struct certificate tls_setup_certificate(const struct tls_setup *setup, enum certificate_use use)
{
    ensure_unreachable();
}

const char *tls_setup_check(const struct tls_setup *setup, enum tls_fit fit)
{
    ensure_unreachable();
}

uint64_t tls_files_digest(const struct tls_options *options)
{
    return 0;
}

bool tls_issue(const char *names, struct tls_issued *issued, struct buffer *why)
{
    return tls_setup_create(NULL, why) != NULL;
}

struct tls_link *tls_accept(const struct tls_setup *setup, enum tls_demand demand)
{
    ensure_unreachable();
}

struct tls_link *tls_connect(const struct tls_setup *setup, const char *name)
{
    ensure_unreachable();
}

void tls_destroy(struct tls_link *link)
{
    ensure(link == NULL);
}

enum err tls_receive(struct tls_link *link, struct bytes input, struct buffer *plain)
{
    ensure_unreachable();
}

bool tls_is_ready(const struct tls_link *link)
{
    ensure_unreachable();
}

void tls_send(struct tls_link *link, struct bytes plain)
{
    ensure_unreachable();
}

void tls_shutdown(struct tls_link *link)
{
    ensure_unreachable();
}

struct buffer *tls_wire(struct tls_link *link)
{
    ensure_unreachable();
}

void tls_fault(const struct tls_link *link, bool is_short, char *text, size_t capacity)
{
    ensure_unreachable();
}

bool tls_has_peer_certificate(const struct tls_link *link)
{
    ensure_unreachable();
}

void tls_peer_names(const struct tls_link *link, enum tls_name kind, struct buffer *into)
{
    ensure_unreachable();
}
