/* What a relay and the primary say on the primary's client port, before the client's own bytes.
 *
 *      relay                          primary
 *        -------- RELAY_HELLO -------->
 *        <------- +challenge ----------     16 hex digits
 *        -------- introduction ------->     who the client is; signed, with the challenge
 *        <------- +OK -----------------     from here on it is the client's connection
 *
 * The primary may answer either with an error, and close. Nothing of this is a command, so no
 * client can say it in the middle of a connection, and no ACL rule or script reaches it.
 *
 * A *probe* is a connection on which a relay asks whether the primary still serves a hop:
 *
 *        -------- RELAY_HELLO -------->
 *        <------- +challenge ----------
 *        -------- ?the hop's challenge >
 *        <------- +OPEN or +CLOSED ----     and the primary closes
 *
 * It needs no signature: it changes nothing at the primary, and tells nothing of the client. */
#ifndef EIR_NODE_RELAY_PROTOCOL_H
#define EIR_NODE_RELAY_PROTOCOL_H

#include "cluster/codec/auth.h"
#include "node/core/shell.h"

/* The greeting that a relay sends to the primary. It is a complete line, so that a server without
 * relay support answers it at once, with an error. */
#define RELAY_HELLO                                                                                \
    BYTES("\xfe"                                                                                   \
          "EIR-RELAY-1\r\n")
/* The first bytes that the proxy of a sharded cluster sends on a connection to a member
 * (node/proxy/protocol.h). A relay sends RELAY_HELLO instead. */
#define PROXY_HELLO                                                                                \
    BYTES("\xfe"                                                                                   \
          "EIR-PROXY-1\r\n")
/* A standby's primary begins with this, five digits and a line end. Any node then relays the
 * connection to the primary of that slot, as it does a client of primary-port. */
#define STANDBY_HELLO                                                                              \
    BYTES("\xfe"                                                                                   \
          "EIR-STANDBY-1 ")
#define STANDBY_HELLO_SIZE     22
#define RELAY_ACCEPTED         BYTES("+OK\r\n")
#define RELAY_CHALLENGE_SIZE   16
#define RELAY_USERS_MAX        4096
#define RELAY_INTRODUCTION_MAX (RELAY_USERS_MAX + 150)
/* The maximum size of an answer to a relay, including its line end. The longest answer is protected
 * mode's error. */
#define RELAY_ANSWER_MAX 512
/* The prefix of a temporary error in an answer to a relay. A retry may succeed. */
#define RELAY_AGAIN "TRYAGAIN "
/* The prefix with which a relaying node asks whether the primary still serves a relayed connection.
 * The message that opens such a connection never has this prefix. */
#define RELAY_QUESTION BYTES("?")
#define RELAY_OPEN     BYTES("+OPEN\r\n")
#define RELAY_CLOSED   BYTES("+CLOSED\r\n")

struct relay_introduction {
    char challenge[RELAY_CHALLENGE_SIZE];
    enum auth_kind kind; /* the kind of key with which the relay signs this message */
    /* The addresses of the client's connection to the relaying node. Its `fd` is not used. */
    struct endpoint_names names;
    /* The field of the client's TLS certificate from which the user names were taken. */
    enum config_tls_user user_field;
    struct bytes users; /* borrowed; user names from the client's certificate, each zero-ended */
    /* The signed bytes and their signature. introduction_read points both into its input. */
    struct bytes signed_text;
    const uint8_t *signature;
};

enum relay_read { RELAY_READ_MORE, RELAY_READ_DONE, RELAY_READ_MALFORMED };

void introduction_write(const struct relay_introduction *introduction, const struct auth *key,
                        struct buffer *into);
/* Parses a relay's introduction of its client. Any further bytes make the input malformed, because
 * a relay sends nothing more until it has the answer. */
enum relay_read introduction_read(struct bytes input, struct relay_introduction *introduction);

/* Prints the authentication challenge that a primary sends to a relay. It is the primary's number
 * for the relay's connection. */
void relay_challenge_print(connection_number number, char text[RELAY_CHALLENGE_SIZE + 1]);
enum relay_read relay_question_read(struct bytes input, connection_number *number);

struct bytes standby_hello_print(unsigned slot, char text[STANDBY_HELLO_SIZE + 1]);
/* Reads the start of `input`. Any other greeting is RELAY_READ_MALFORMED. */
enum relay_read standby_hello_read(struct bytes input, unsigned *slot);

struct relay_answer {
    bool is_error;
    struct bytes text; /* borrowed; the answer's text, in printable ASCII */
    size_t size;       /* the bytes that the answer's whole line takes in the input */
};
enum relay_read relay_answer_read(struct bytes input, struct relay_answer *answer);

enum handshake_step {
    HANDSHAKE_INCOMPLETE,
    /* The primary has sent a challenge, which is in `text`. Answer it with relay_introduce. */
    HANDSHAKE_CHALLENGED,
    HANDSHAKE_ACCEPTED,  /* the input begins with RELAY_ACCEPTED, and replies may follow */
    HANDSHAKE_TRY_AGAIN, /* a temporary error; `text` has it without its TRYAGAIN prefix */
    HANDSHAKE_REFUSED,   /* the primary has refused the connection; `text` is its error */
    HANDSHAKE_UNEXPECTED,
};
/* Decides what the primary's answer means to a relay or a proxy that is opening a hop. */
enum handshake_step relay_handshake_read(struct bytes input, bool is_introduced,
                                         struct bytes *text);

#endif
