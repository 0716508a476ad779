/* Advice about a refused option. It never repeats a value, which may be a password. */
#include "tools/common/advice.h"

#include <stdio.h>

struct guess advice_begin(const char *word)
{
    static const char *const synonyms[][2] = {
        { "-h", "host" },   { "-h", "hostname" }, { "-p", "port" }, { "-a", "password" },
        { "-s", "socket" }, { "-u", "uri" },      { "-u", "url" },  { "--tls", "ssl" },
    };
    struct guess guess = { .typed = bytes_of(word, strcspn(word, "=")) };
    for (size_t i = 0; i < COUNT_OF(synonyms); i++)
        if (spelling_rank(guess.typed, synonyms[i][1]) == 0)
            guess_offer(&guess, synonyms[i][0], synonyms[i][1]);
    return guess;
}

void advice_print(const struct guess *guess, const char *word)
{
    bool is_known = guess->name != NULL && bytes_equal(guess->typed, bytes_text(guess->name));
    bool is_joined = word[1] != '-' && word[1] != '\0' && word[2] >= '0' && word[2] <= '9';
    if (is_joined || (is_known && word[guess->typed.size] == '='))
        fprintf(stderr, "A space stands between an option and its value.\n");
    /* Suggest a spelling only for an unknown option. A known option was refused only because its
     * value is missing. */
    else if (guess->name != NULL && !is_known)
        fprintf(stderr, "Did you mean %s?\n", guess->name);
}
