/* Cutting texts into words and tags, lower case, stop words and stems. */
#include "search/words.h"
#include "spoken.h"

static struct search_language *language_of(struct language_options options)
{
    if (options.name == NULL) options.name = WORDS_DEFAULT_LANGUAGE;
    if (options.stemmed_size_min == 0) options.stemmed_size_min = WORDS_STEMMED_SIZE_MIN;
    return words_language_create(&options);
}

static void expect_bytes(struct bytes found, const char *expected)
{
    ck_assert_msg(bytes_equal(found, bytes_text(expected)), "'%.*s' instead of '%s'",
                  (int)found.size, found.size > 0 ? found.data : "", expected);
}

static void expect_words(struct language_options options, const char *text, const char *expected)
{
    struct search_language *language = language_of(options);
    struct buffer word = { 0 }, all = { 0 };
    for (struct bytes rest = bytes_text(text); words_next(language, &rest, &word);)
        buffer_printf(&all, "<%.*s>", (int)word.size, word.data);
    expect_bytes(buffer_bytes(&all), expected);
    buffer_fini(&word);
    buffer_fini(&all);
    words_language_destroy(language);
}

static const char *const texts[][2] = {
    { "", "" },
    { " Red, GREEN.blue\tgrey ", "<red><green><blue><grey>" },
    { "snake_case 3.14", "<snake_case><3><14>" },
    { "one\ntwo\r\nthree", "<one><two><three>" },
    { "be\all \a", "<bell>" },
    { "x\\-ray back\\\\slash two\\ words \\Up end\\", "<x-ray><back\\slash><two words><up><end>" },
    { "The oak and THE ash", "<oak><ash>" },
    { "ÉCOLE Straße ΟΔΟΣ", "<école><straße><οδοσ>" },
    { "İx Ⱥ", "<i\xcc\x87x><ⱥ>" },
    { "left—right", "<left—right>" },
    { "X\xff\xc3 Y\xe2\x82", "<x\xff\xc3><y\xe2\x82>" },
};

TEST_LOOP(a_text_is_cut_into_words, 0, COUNT_OF(texts))
{
    expect_words((struct language_options){ 0 }, texts[_i][0], texts[_i][1]);
}

TEST(stop_words_and_punctuation_can_be_replaced)
{
    struct bytes own[] = { BYTES("OAK"), BYTES(""), BYTES("Éa") };
    struct language_options options = { .has_stop_words = true };
    expect_words(options, "the oak", "<the><oak>");
    options.stop_words = own;
    options.stop_word_count = COUNT_OF(own);
    expect_words(options, "the oak éa oaf", "<the><oaf>");
    expect_words((struct language_options){ .punctuation = BYTES("_,") }, "x-y_z.w,v u",
                 "<x-y><z.w><v><u>");
}

static void expect_tags(char separator, bool keeps_case, const char *text, const char *expected)
{
    struct buffer tag = { 0 }, all = { 0 };
    for (struct bytes rest = bytes_text(text); words_next_tag(separator, keeps_case, &rest, &tag);)
        buffer_printf(&all, "<%.*s>", (int)tag.size, tag.size > 0 ? tag.data : "");
    expect_bytes(buffer_bytes(&all), expected);
    buffer_fini(&tag);
    buffer_fini(&all);
}

TEST(tags_are_cut_and_trimmed)
{
    expect_tags(',', false, "Oak, Red  Ash\t,,the,", "<oak><red  ash><><the><>");
    expect_tags(',', false, "", "<>");
    expect_tags('|', true, "Oak,Ash|É\\|x", "<Oak,Ash><É\\><x>");
    expect_tags(0, false, " Oak, Ash", "< oak, ash>");
}

TEST(only_a_word_that_is_long_enough_is_indexed_under_its_stem)
{
    struct search_language *language = language_of((struct language_options){ 0 });
    expect_bytes(words_stem(language, BYTES("fly")), "fli");
    expect_bytes(words_indexed_stem(language, BYTES("fly")), "");
    expect_bytes(words_indexed_stem(language, BYTES("flying")), "fli");
    expect_bytes(words_indexed_stem(language, BYTES("walk")), "");
    words_language_destroy(language);

    language = language_of((struct language_options){ .stemmed_size_min = 3 });
    expect_bytes(words_indexed_stem(language, BYTES("fly")), "fli");
    words_language_destroy(language);
}

TEST(a_language_is_found_in_any_case)
{
    ck_assert_ptr_null(words_find_language(BYTES("elvish")));
    struct search_language *language =
        language_of((struct language_options){ .name = words_find_language(BYTES("GERMAN")) });
    expect_bytes(words_stem(language, BYTES("häuser")), "haus");
    words_language_destroy(language);
}
