/* Names to addresses, off the loop's thread. */
#ifndef EIR_OS_RESOLVE_H
#define EIR_OS_RESOLVE_H

#include "base/units.h"

#define RESOLVE_IP_SIZE 46

struct addrinfo;
struct resolver;

struct resolved {
    uint64_t token;
    char host[256];
    const char *why;                    /* static; why there is no address */
    bool has_failed;                    /* no answer: the name may have addresses all the same */
    size_t count;                       /* 0: it has failed, or the name is not known */
    char (*addresses)[RESOLVE_IP_SIZE]; /* owned; numeric, in the order that the system prefers */
};

/* getaddrinfo for TCP, on the calling thread. EAI_AGAIN whenever a name server has failed and no
 * other source knows the name. */
int resolve_and_wait(const char *host, const char *service, struct addrinfo **found);
/* Whether this error of getaddrinfo is an answer: the name does not exist, or has no address. */
bool resolve_error_is_answer(int error);

void resolved_fini(struct resolved *resolved);
/* For names that stand for many machines: whoever asks begins with another one. */
void resolved_shuffle(struct resolved *resolved, uint64_t seed);

/* `wake` is called from another thread when an answer waits. NULL: there is no thread for it. */
struct resolver *resolver_create(void (*wake)(void *context), void *context);
/* Does not wait for a name server that does not answer; `wake` is not called any more. */
void resolver_destroy(struct resolver *resolver);
void resolver_ask(struct resolver *resolver, uint64_t token, const char *host);
/* The next answer, in any order, owned by the caller; false when none waits. */
bool resolver_take(struct resolver *resolver, struct resolved *answer);

#endif
