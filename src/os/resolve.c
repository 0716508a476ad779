/* Names to addresses, off the loop's thread: getaddrinfo can take seconds.
 *
 * It can take half a minute where a name server is gone, while whoever asks asks again each second.
 * So an answer goes to everybody who waits for the same name: what waits is bounded by what is
 * asked within one look-up. And the thread owns the resolver in the end: a server that stops leaves
 * it behind in its look-up, for nobody can end that. */
#include "os/resolve.h"

#include "base/list.h"
#include "base/memory.h"
#include "base/prng.h"
#include "os/worker.h"
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* As many as fit into the largest answer of a name server, 64 KiB, at 16 bytes each. */
#define ADDRESSES_MAX 4096

struct question {
    struct list_link link;
    struct resolved answer;
};

struct resolver {
    pthread_mutex_t mutex; /* of all that follows */
    pthread_cond_t asked;
    struct list questions; /* owned */
    struct list answered;  /* owned: questions with their answers */
    bool is_abandoned;     /* the thread frees it */
    void (*wake)(void *context);
    void *context;
};

/* ---- answers ------------------------------------------------------------------------------ */

/* glibc and musl give EAI_NONAME for NXDOMAIN, and EAI_NODATA for a name without an address (musl
 * before 1.2.4: EAI_NONAME). A timeout or SERVFAIL is EAI_AGAIN. That, EAI_FAIL and the errors of
 * this process say nothing about the name. */
bool resolve_error_is_answer(int error)
{
#ifdef EAI_NODATA
    if (error == EAI_NODATA) return true;
#endif
    return error == EAI_NONAME;
}

/* glibc asks the sources of nsswitch.conf in turn, and reports the result of the last. So with
 * "hosts: files dns myhostname", a failing name server ends as EAI_NONAME. The result of `dns`
 * itself stays in the thread's resolver state, which the other sources do not write. A second query
 * could not tell that: the name server may be back by then, or be no source for this name. */
int resolve_and_wait(const char *host, const char *service, struct addrinfo **found)
{
    const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM };
#ifdef __GLIBC__
    _res.res_h_errno = NETDB_SUCCESS;
    int error = getaddrinfo(host, service, &hints, found);
    return resolve_error_is_answer(error) && _res.res_h_errno == TRY_AGAIN ? EAI_AGAIN : error;
#else
    return getaddrinfo(host, service, &hints, found);
#endif
}

void resolved_fini(struct resolved *resolved)
{
    memory_free(resolved->addresses);
    resolved->addresses = NULL;
    resolved->count = 0;
}

void resolved_shuffle(struct resolved *resolved, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed);
    for (size_t left = resolved->count; left > 1; left--) {
        char ip[RESOLVE_IP_SIZE];
        size_t other = prng_below(&prng, left);
        memcpy(ip, resolved->addresses[left - 1], sizeof(ip));
        memcpy(resolved->addresses[left - 1], resolved->addresses[other], sizeof(ip));
        memcpy(resolved->addresses[other], ip, sizeof(ip));
    }
}

static bool answer_has(const struct resolved *answer, const char *ip)
{
    for (size_t i = 0; i < answer->count; i++)
        if (strcmp(answer->addresses[i], ip) == 0) return true;
    return false;
}

static void answer_fill(struct resolved *answer, const struct addrinfo *found)
{
    size_t capacity = 0;
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) capacity++;
    capacity = MIN(capacity, ADDRESSES_MAX);
    answer->addresses = memory_alloc_zero(capacity * sizeof(*answer->addresses));
    for (; found != NULL && answer->count < capacity; found = found->ai_next) {
        char ip[RESOLVE_IP_SIZE] = "";
        int result =
            getnameinfo(found->ai_addr, found->ai_addrlen, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST);
        if (result != 0 || answer_has(answer, ip)) continue;
        memcpy(answer->addresses[answer->count++], ip, sizeof(ip));
    }
}

static void look_up(struct resolved *answer)
{
    struct addrinfo *found = NULL;
    int result = resolve_and_wait(answer->host, NULL, &found);
    if (result != 0) {
        answer->why = result == EAI_SYSTEM ? "system error" : gai_strerror(result);
        answer->has_failed = !resolve_error_is_answer(result);
        return;
    }
    answer_fill(answer, found);
    freeaddrinfo(found);
}

static void answer_copy(struct resolved *answer, const struct resolved *found)
{
    size_t size = found->count * sizeof(*found->addresses);
    answer->why = found->why;
    answer->has_failed = found->has_failed;
    answer->count = found->count;
    if (size == 0) return;
    answer->addresses = memory_alloc(size);
    memcpy(answer->addresses, found->addresses, size);
}

/* ---- the thread --------------------------------------------------------------------------- */

static void question_destroy(struct question *question)
{
    list_remove(&question->link);
    resolved_fini(&question->answer);
    memory_free(question);
}

static void resolver_free(struct resolver *resolver)
{
    LIST_EACH(&resolver->questions, struct question, question, link) question_destroy(question);
    LIST_EACH(&resolver->answered, struct question, question, link) question_destroy(question);
    pthread_mutex_destroy(&resolver->mutex);
    pthread_cond_destroy(&resolver->asked);
    memory_free(resolver);
}

/* To everybody who asked for this name before the answer was there. */
static void tell(struct resolver *resolver, const struct resolved *found)
{
    LIST_EACH(&resolver->questions, struct question, question, link)
    {
        if (strcmp(question->answer.host, found->host) != 0) continue;
        answer_copy(&question->answer, found);
        list_remove(&question->link);
        list_append(&resolver->answered, &question->link);
    }
    resolver->wake(resolver->context); /* under the lock: the context lives until it is abandoned */
}

static void *resolver_run(void *context)
{
    struct resolver *resolver = context;
    pthread_mutex_lock(&resolver->mutex);
    while (!resolver->is_abandoned) {
        const struct question *first = LIST_FIRST(&resolver->questions, struct question, link);
        if (first == NULL) {
            pthread_cond_wait(&resolver->asked, &resolver->mutex);
            continue;
        }
        struct resolved found = { .count = 0 };
        memcpy(found.host, first->answer.host, sizeof(found.host));
        pthread_mutex_unlock(&resolver->mutex);
        look_up(&found);
        pthread_mutex_lock(&resolver->mutex);
        if (!resolver->is_abandoned) tell(resolver, &found);
        resolved_fini(&found);
    }
    pthread_mutex_unlock(&resolver->mutex);
    resolver_free(resolver);
    return NULL;
}

/* ---- the loop's side ---------------------------------------------------------------------- */

struct resolver *resolver_create(void (*wake)(void *context), void *context)
{
    struct resolver *resolver = memory_alloc_zero(sizeof(*resolver));
    resolver->wake = wake;
    resolver->context = context;
    list_init(&resolver->questions);
    list_init(&resolver->answered);
    pthread_mutex_init(&resolver->mutex, NULL);
    pthread_cond_init(&resolver->asked, NULL);
    pthread_t thread;
    if (!worker_try_thread("eir-resolve", resolver_run, resolver, &thread)) {
        resolver_free(resolver);
        return NULL;
    }
    pthread_detach(thread);
    return resolver;
}

void resolver_destroy(struct resolver *resolver)
{
    if (resolver == NULL) return;
    pthread_mutex_lock(&resolver->mutex);
    resolver->is_abandoned = true;
    pthread_cond_signal(&resolver->asked);
    pthread_mutex_unlock(&resolver->mutex);
}

void resolver_ask(struct resolver *resolver, uint64_t token, const char *host)
{
    struct question *question = memory_alloc_zero(sizeof(*question));
    question->answer.token = token;
    snprintf(question->answer.host, sizeof(question->answer.host), "%s", host);
    pthread_mutex_lock(&resolver->mutex);
    list_append(&resolver->questions, &question->link);
    pthread_cond_signal(&resolver->asked);
    pthread_mutex_unlock(&resolver->mutex);
}

bool resolver_take(struct resolver *resolver, struct resolved *answer)
{
    pthread_mutex_lock(&resolver->mutex);
    struct question *question = LIST_FIRST(&resolver->answered, struct question, link);
    if (question != NULL) list_remove(&question->link);
    pthread_mutex_unlock(&resolver->mutex);
    if (question == NULL) return false;
    *answer = question->answer;
    memory_free(question);
    return true;
}
