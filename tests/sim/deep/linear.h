/* The checker of linearizability, for the replies that synchronous clients get.
 *
 * A value only grows, by tokens that are unique (ledger.h), so each reply names the version of its
 * key at which the command took effect. No search for an order is needed. A history is linearizable
 * if all replies fit one value, and no command takes effect before a version that some reply had
 * shown when it was sent. Asynchronous writes, and those without a reply, may take effect at any
 * time after they were sent, or never.
 *
 * Each group also has a queue. Its elements are the tokens of the group's LOG_KEY, in their order,
 * so its state is two numbers: the size of that log, and how much of it was popped. */
#ifndef EIR_TESTS_DEEP_LINEAR_H
#define EIR_TESTS_DEEP_LINEAR_H

#include "ledger.h"

/* Indexes of the keys within each group of test keys. Ordinary and synchronous clients share the
 * first two keys, and only synchronous clients use the others. */
#define SHARED_KEYS 2
#define OWN_KEY     2
#define LOG_KEY     3
/* The format of a test queue's key name. %s is the name of the key that logs the queue's elements
 * (LOG_KEY). */
#define QUEUE_FORMAT "%s:queue"

/* Lower bounds for what a command's reply must show: the size of each key's value, and how much of
 * the queue has been popped, all in bytes. They come from the replies received before the command
 * was sent. */
struct linear_floor {
    size_t sizes[KEYS_A_GROUP];
    size_t popped;
};

/* What the linearizability checker needs to know about one command and its reply. */
struct linear_reply {
    unsigned key;
    unsigned who; /* the node that sent the reply */
    time_ms sent_ms;
    struct linear_floor floor;
};

void linear_create(struct deep *deep);
/* Frees the linearizability checker. It is safe to call without linear_create. */
void linear_destroy(struct deep *deep);
struct linear_floor linear_floor(const struct deep *deep, unsigned group);
/* Returns the key's value, at the greatest length that any reply has shown. Bytes whose content no
 * reply has revealed yet are zero. */
struct bytes linear_shown(const struct deep *deep, unsigned key);
/* Whether `copy`, one node's value of the key, contains all that clients have seen of that key in
 * replies. Only the last `compared_max` bytes of what they have seen are compared. */
bool linear_is_held(const struct deep *deep, unsigned key, struct bytes copy, size_t compared_max);

void linear_read(struct deep *deep, const struct linear_reply *reply, struct bytes value);
/* Reports that one command has read these two values, from the pair of keys that both ordinary and
 * synchronous clients use. */
void linear_read_pair(struct deep *deep, const struct linear_reply *reply, struct bytes first,
                      struct bytes second);
/* Notes that the key's value was `end` bytes long after the write with this number. */
void linear_wrote(struct deep *deep, const struct linear_reply *reply, unsigned number, size_t end);

void linear_pop_sent(struct deep *deep, unsigned group);
void linear_pop_refused(struct deep *deep, unsigned group);
/* Tells the linearizability checker that a pop has returned the unique text of write `number`. The
 * key LOG_KEY lists all elements of the queue in order, and this one ends at byte `end` of its
 * value. */
void linear_popped(struct deep *deep, const struct linear_reply *reply, unsigned number,
                   size_t end);
void linear_found_empty(struct deep *deep, const struct linear_reply *reply);

/* Exempts a group of keys from checks, after an event that the guarantee of linearizability does
 * not cover. The exemption lasts until the next audit, when the group's history begins anew. */
void linear_excuse(struct deep *deep, unsigned group, enum exemption why);
bool linear_is_excused(const struct deep *deep, unsigned group);
/* Reads every key and queue a last time, for the linearizability check. The cluster must be at
 * rest. */
void linear_audit(struct deep *deep);

#endif
