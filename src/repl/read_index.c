/* Both ends of a replica's question whether it is current. */
#include "repl/read_index.h"

#include "base/number.h"
#include "repl/internal.h"
#include "repl/pair_heartbeat.h"
#include "resp/reply.h"

void read_index_take(struct read_index *index, const struct bytes words[READ_ANSWER_WORDS])
{
    struct read_answer answer = { .void_count = index->void_count };
    if (!number_parse_unsigned(words[2], &answer.number) ||
        !number_parse_unsigned(words[3], &answer.digest) ||
        !number_parse(words[4], &answer.wall_ms))
        return;
    if (answer.wall_ms < 0 || answer.wall_ms > PAIR_TIME_MAX) return;
    if (answer.number == index->question && !read_index_is_answered(index)) index->answer = answer;
}

void read_index_end_link(struct read_index *index)
{
    index->answer = (struct read_answer){ .number = index->question };
    index->void_count++;
}

bool primary_has_read_questions(const struct primary *primary)
{
    return primary->has_read_questions;
}

static void write_answer(struct follower *follower, uint64_t digest, time_ms wall_ms)
{
    char texts[3][NUMBER_TEXT_MAX];
    struct bytes words[READ_ANSWER_WORDS] = {
        BYTES("REPLCONF"), BYTES(READ_INDEX_WORD),
        bytes_of(texts[0], number_print_unsigned(follower->read_question, texts[0])),
        bytes_of(texts[1], number_print_unsigned(digest, texts[1])),
        bytes_of(texts[2], number_print(wall_ms, texts[2]))
    };
    struct buffer command = { 0 };
    resp_write_command(&command, COUNT_OF(words), words);
    follower_write_uncounted(follower, buffer_bytes(&command));
    buffer_fini(&command);
}

void primary_answer_reads(struct primary *primary, uint64_t digest, time_ms wall_ms,
                          struct repl_effects *effects)
{
    primary_drop_outdated(primary, effects);
    primary->has_read_questions = false;
    LIST_EACH(&primary->followers, struct follower, follower, in_followers)
    {
        if (follower->read_question == 0) continue;
        if (!follower_has_whole_stream(primary, follower)) {
            primary->has_read_questions = true;
            continue;
        }
        write_answer(follower, digest, wall_ms);
        follower->read_question = 0;
        repl_effect_link(effects, REPL_SEND, follower->link);
    }
}
