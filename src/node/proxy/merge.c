/* Merges the replies of several members into one. They are cut and joined as bytes, so the RESP
 * version rarely matters.
 *
 * Each function returns false if a reply lacks the structure expected for its command. The output
 * written until then is discarded. */
#include "node/proxy/merge.h"

#include "base/ensure.h"
#include "base/error_text.h"
#include "base/memory.h"
#include "node/proxy/merge_info.h"
#include "resp/read.h"
#include <stdckdint.h>
#include <stdlib.h>

struct replies {
    struct bytes *items; /* the replies to merge; merging consumes their bytes */
    size_t count;
};

static bool is_error(struct bytes reply)
{
    return reply.data[0] == RESP_ERROR || reply.data[0] == RESP_BULK_ERROR;
}

static bool is_null(struct bytes reply)
{
    return reply.data[0] == RESP_NULL || (reply.data[0] == RESP_BULK && reply.data[1] == '-');
}

static bool take_value(struct bytes *rest, struct bytes *value)
{
    size_t size;
    if (resp_skip(*rest, &size) != RESP_READY) return false;
    *value = bytes_of(rest->data, size);
    *rest = bytes_from(*rest, size);
    return true;
}

/* Reads an integer, or the header of an array. */
static bool take_number(struct bytes *rest, enum resp_type type, int64_t *number)
{
    struct resp_head head;
    if (resp_head_read(*rest, &head) != RESP_READY || head.type != type) return false;
    *rest = bytes_from(*rest, head.consumed);
    *number = head.number;
    return head.number >= 0;
}

/* ---- errors -------------------------------------------------------------------------------- */

/* Whether a part of a write has certainly changed nothing. Two errors come after the write. */
static bool is_refusal(struct bytes reply)
{
    return is_error(reply) && !bytes_starts_with(reply, BYTES("-UNCONFIRMED ")) &&
           !bytes_starts_with(reply, BYTES("-IOERR "));
}

static bool is_error_code(struct bytes word)
{
    for (size_t i = 0; i < word.size; i++)
        if (word.data[i] < 'A' || word.data[i] > 'Z') return false;
    return true;
}

/* Writes the error of a write of which one part has got `refusal`, while another may have run.
 * Libraries send a request again if its error has a code such as LOADING or READONLY, and some look
 * for those anywhere in the text. So the codes in the refusal are quoted in lower case. */
static void write_partly_run(struct bytes refusal, struct resp_writer *writer)
{
    struct bytes aborted = BYTES("EXECABORT Transaction discarded because of: ");
    struct bytes rest = bytes_trim(bytes_from(refusal, 1)), word;
    if (bytes_starts_with(rest, aborted)) rest = bytes_from(rest, aborted.size);
    struct buffer text = { 0 };
    buffer_append_text(&text, error_proxy_partial);
    while (bytes_next_part(&rest, ' ', &word)) {
        bool is_code = is_error_code(word);
        buffer_append_byte(&text, ' ');
        for (size_t i = 0; i < word.size; i++)
            buffer_append_byte(&text, is_code ? (char)(word.data[i] - 'A' + 'a') : word.data[i]);
    }
    resp_error_bytes(writer, buffer_bytes(&text));
    buffer_fini(&text);
}

/* ---- numbers ------------------------------------------------------------------------------- */

/* Takes the next value of each reply, and writes their sum or minimum. If the values are not
 * integers, writes the first value. */
static bool fold_next(struct replies replies, enum merge merge, bool is_void,
                      struct resp_writer *writer)
{
    struct bytes value = BYTES_EMPTY;
    if (replies.items[0].size == 0 || replies.items[0].data[0] != RESP_INTEGER) {
        for (size_t i = replies.count; i-- > 0;)
            if (!take_value(&replies.items[i], &value)) return false;
        output_append(writer->output, value);
        return true;
    }
    int64_t result = merge == MERGE_MIN ? INT64_MAX : 0;
    for (size_t i = 0; i < replies.count; i++) {
        int64_t number;
        if (!take_number(&replies.items[i], RESP_INTEGER, &number)) return false;
        if (merge == MERGE_MIN)
            result = MIN(result, number);
        else if (ckd_add(&result, result, number))
            return false;
    }
    resp_integer(writer, is_void ? 0 : result);
    return true;
}

static bool fold(struct replies replies, enum merge merge, bool is_void, struct resp_writer *writer)
{
    int64_t count = 1;
    if (replies.items[0].data[0] == RESP_ARRAY) {
        for (size_t i = 0; i < replies.count; i++)
            if (!take_number(&replies.items[i], RESP_ARRAY, &count)) return false;
        resp_array(writer, (size_t)count);
    }
    while (count-- > 0)
        if (!fold_next(replies, merge, is_void, writer)) return false;
    return true;
}

/* ---- arrays and texts ---------------------------------------------------------------------- */

static bool join_arrays(struct replies replies, struct resp_writer *writer)
{
    size_t total = 0;
    for (size_t i = 0; i < replies.count; i++) {
        int64_t count;
        if (!take_number(&replies.items[i], RESP_ARRAY, &count)) return false;
        total += (size_t)count;
    }
    resp_array(writer, total);
    for (size_t i = 0; i < replies.count; i++) output_append(writer->output, replies.items[i]);
    return true;
}

static int compare_values(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static bool join_distinct(struct replies replies, struct resp_writer *writer)
{
    int64_t count;
    for (size_t i = 0; i < replies.count; i++)
        if (!take_number(&replies.items[i], RESP_ARRAY, &count)) return false;
    struct buffer all = { 0 };
    for (size_t i = 0; i < replies.count; i++)
        for (struct bytes value; take_value(&replies.items[i], &value);)
            buffer_append(&all, bytes_of(&value, sizeof(value)));
    struct bytes *values = (void *)all.data;
    size_t total = all.size / sizeof(*values), kept = 0;
    if (total > 0) qsort(values, total, sizeof(*values), compare_values);
    for (size_t i = 0; i < total; i++)
        if (kept == 0 || !bytes_equal(values[kept - 1], values[i])) values[kept++] = values[i];
    resp_array(writer, kept);
    for (size_t i = 0; i < kept; i++) output_append(writer->output, values[i]);
    buffer_fini(&all);
    return true;
}

static bool join_texts(struct replies replies, enum merge merge, struct resp_writer *writer)
{
    for (size_t i = 0; i < replies.count; i++) {
        struct resp_head head;
        struct bytes *reply = &replies.items[i];
        if (resp_head_read(*reply, &head) != RESP_READY || head.number < 0) return false;
        if (head.type != RESP_BULK && head.type != RESP_VERBATIM) return false;
        *reply = bytes_of(reply->data + head.consumed, (size_t)head.number);
        if (head.type == RESP_VERBATIM) *reply = bytes_from(*reply, strlen("txt:"));
    }
    struct buffer text = { 0 };
    if (merge == MERGE_KEYSPACE)
        merge_info(replies.items, replies.count, &text);
    else
        for (size_t i = 0; i < replies.count; i++) buffer_append(&text, replies.items[i]);
    resp_verbatim(writer, "txt", buffer_bytes(&text));
    buffer_fini(&text);
    return true;
}

static struct bytes choose_key(struct replies replies, uint64_t random)
{
    size_t count = 0;
    for (size_t i = 0; i < replies.count; i++)
        if (!is_null(replies.items[i])) replies.items[count++] = replies.items[i];
    return replies.items[count == 0 ? 0 : random % count];
}

/* ---- plans --------------------------------------------------------------------------------- */

/* Reads the reply to one part of a request that was split by slot. The replies of all parts are
 * merged one command at a time. */
struct merge_reader {
    struct bytes rest;
    struct bytes piece;    /* this part's reply to the command that is being merged */
    const uint32_t *taken; /* identifies the command whose reply was last read from this part */
};

static bool write_by_key(const uint32_t *command, struct merge_reader *readers,
                         struct output *output)
{
    for (uint32_t i = 0; i < command[1]; i++) {
        struct bytes value;
        if (!take_value(&readers[command[2 + i]].piece, &value)) return false;
        output_append(output, value);
    }
    return true;
}

/* Merges the replies to one command that was split by slot. `pieces` is scratch space, with room
 * for one reply of each part. */
static bool merge_command(const uint32_t *command, struct merge_reader *readers,
                          struct bytes *pieces, bool may_write, struct resp_writer *writer)
{
    enum merge merge = command[0];
    struct replies replies = { pieces, 0 };
    struct bytes error = BYTES_EMPTY;
    bool has_run = false;
    for (uint32_t i = 0; i < command[1]; i++) {
        struct merge_reader *reader = &readers[command[2 + i]];
        int64_t count;
        if (reader->taken == command) continue;
        reader->taken = command;
        if (!take_value(&reader->rest, &reader->piece)) return false;
        pieces[replies.count++] = reader->piece;
        has_run |= !is_refusal(reader->piece);
        if (is_error(reader->piece))
            error = reader->piece;
        else if (merge == MERGE_BY_KEY && !take_number(&reader->piece, RESP_ARRAY, &count))
            return false;
    }
    if (may_write && merge != MERGE_BY_KEY && has_run && error.size > 0 && is_refusal(error)) {
        write_partly_run(error, writer);
        return true;
    }
    if (error.size > 0 || merge == MERGE_NONE) {
        output_append(writer->output, error.size > 0 ? error : pieces[0]);
        return true;
    }
    if (merge == MERGE_SUM) return fold_next(replies, merge, false, writer);
    ensure(merge == MERGE_BY_KEY);
    resp_array(writer, command[1]);
    return write_by_key(command, readers, writer->output);
}

static bool follow_plan(const struct proxy_request *request, struct replies replies,
                        struct resp_writer *writer)
{
    bool is_transaction = request->merge == MERGE_TRANSACTION;
    bool is_valid = replies.count == request->part_count;
    struct merge_reader *readers = memory_alloc_zero(replies.count * sizeof(*readers));
    for (size_t i = 0; i < replies.count; i++) {
        int64_t count;
        readers[i].rest = replies.items[i];
        if (is_transaction) is_valid &= take_number(&readers[i].rest, RESP_ARRAY, &count);
    }
    struct output_mark mark = resp_begin(writer);
    size_t count = 0;
    for (size_t at = 0; is_valid && at < request->plan_count; at += 2 + request->plan[at + 1]) {
        is_valid = merge_command(request->plan + at, readers, replies.items,
                                 request->flags & FORWARD_WRITES, writer);
        count++;
    }
    if (is_transaction) resp_end_array(writer, mark, count);
    memory_free(readers);
    return is_valid;
}

/* ---- a request ----------------------------------------------------------------------------- */

static bool merge_values(const struct proxy_request *request, struct replies replies,
                         struct resp_writer *writer, uint64_t random)
{
    enum merge merge = request->merge;
    switch (merge) {
    case MERGE_NONE:
    case MERGE_ANY: output_append(writer->output, replies.items[0]); return true;
    case MERGE_RANDOM: output_append(writer->output, choose_key(replies, random)); return true;
    case MERGE_SUM:
    case MERGE_MIN: return fold(replies, merge, request->flags & FORWARD_VOID, writer);
    case MERGE_ARRAYS: return join_arrays(replies, writer);
    case MERGE_DISTINCT: return join_distinct(replies, writer);
    case MERGE_TEXTS:
    case MERGE_KEYSPACE: return join_texts(replies, merge, writer);
    case MERGE_PLAN:
    case MERGE_TRANSACTION: return follow_plan(request, replies, writer);
    case MERGE_BY_KEY: break;
    }
    ensure_unreachable();
}

/* Replies to a request of which a part has failed. A client takes a refusal to mean that nothing
 * has run, so a write gets one only if that holds for all its parts. A member's own error says more
 * than the proxy's, and is preferred. */
static void write_error(const struct proxy_request *request, struct resp_writer *writer)
{
    const struct request_part *refused = NULL, *doubted = NULL;
    bool has_run = request->flags & FORWARD_RAN_BEFORE;
    for (uint32_t i = 0; i < request->part_count; i++) {
        const struct request_part *part = &request->parts[i];
        struct bytes reply = buffer_bytes(&part->reply);
        if (reply.size == 0) continue;
        has_run |= !is_refusal(reply);
        if (is_refusal(reply) && (refused == NULL || refused->has_failed)) refused = part;
        if (is_error(reply) && !is_refusal(reply)) doubted = part;
    }
    ensure(refused != NULL || doubted != NULL);
    if (refused != NULL && has_run && request->flags & FORWARD_WRITES)
        write_partly_run(buffer_bytes(&refused->reply), writer);
    else
        output_append(writer->output, buffer_bytes(&(refused != NULL ? refused : doubted)->reply));
}

void merge_replies(const struct proxy_request *request, struct resp_writer *writer, uint64_t random)
{
    struct replies replies = { memory_alloc(request->part_count * sizeof(struct bytes)), 0 };
    bool has_error = false;
    for (uint32_t i = 0; i < request->part_count; i++) {
        struct bytes reply = buffer_bytes(&request->parts[i].reply);
        if (reply.size == 0) continue;
        has_error |= is_error(reply);
        if (!is_error(reply)) replies.items[replies.count++] = reply;
    }
    ensure(has_error || replies.count > 0);
    /* A member that is busy or loading is treated as if it did not answer. */
    bool is_tolerated = request->reach >= REACH_MEMBERS && request->merge != MERGE_NONE;
    if (has_error && !(is_tolerated && replies.count > 0)) {
        write_error(request, writer);
    } else {
        struct output_mark mark = output_mark(writer->output);
        if (!merge_values(request, replies, writer, random)) {
            output_rewind(writer->output, mark);
            resp_error(writer, error_proxy_bad_reply);
        }
    }
    memory_free(replies.items);
}
