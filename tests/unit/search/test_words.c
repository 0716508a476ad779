/* Cutting texts into words and tags, folding, stop words and stems. */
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

/* A stop word has round brackets, and a word that is not joined a space before it. */
static void expect_words(struct language_options options, const char *text, const char *expected)
{
    struct search_language *language = language_of(options);
    struct buffer all = { 0 };
    struct word_cutter cutter;
    word_cutter_init(&cutter, language, bytes_text(text));
    for (struct word word; word_cutter_next(&cutter, &word);) {
        if (!word.is_joined && all.size > 0) buffer_append_byte(&all, ' ');
        buffer_printf(&all, word.is_stop_word ? "(%.*s)" : "<%.*s>", (int)word.text.size,
                      word.text.data);
    }
    expect_bytes(buffer_bytes(&all), expected);
    word_cutter_fini(&cutter);
    buffer_fini(&all);
    words_language_destroy(language);
}

static const char *const texts[][2] = {
    { "", "" },
    { " Red, GREEN.blue\tgrey ", "<red> <green><blue> <grey>" },
    { "snake_case 3.14", "<snake_case> <3><14>" },
    { "one\ntwo\r\nthree\afour", "<one> <two> <three> <four>" },
    { "x\\-ray C:\\Users\\_me end\\", "<x><ray> <c><users><_me> <end>" },
    { "The oak and THE thé", "(the) <oak> (and) (the) <the>" },
    { "l’été “so” left—right x\u00a0y\u3000z", "<l><ete> <so> <left><right> <x> <y> <z>" },
    { "ÉCOLE E\u0301cole Straße STRAẞE", "<ecole> <ecole> <strasse> <strasse>" },
    { "ΟΔΟΣ οδός", "<οδοσ> <οδοσ>" },
    { "İşlem I\u0307s\u0327lem ılık ILIK", "<islem> <islem> <ilik> <ilik>" },
    { "Łódź cœur Việt q\u0303", "<lodz> <coeur> <viet> <q>" },
    { "ﬁne Ｗｉ－Ｆｉ ｘ＿ｙ 𝐁old m² 5㎏ ½", "<fine> <wi><fi> <x_y> <bold> <m2> <5kg> <1><2>" },
    { "Eir™ 5€ x→y", "<eir> <5> <x><y>" },
    { "hy\u00adphen \ufeffx\u200dy\u200f line\u200bbreak", "<hyphen> <xy> <line><break>" },
    { "МОЙ мои\u0306 мои हिंदी", "<мой> <мой> <мои> <हिंदी>" },
    { "图像处理。图", "<图><图像><像处><处理> <图>" },
    { "iPhone，iPad ม.ค.", "<iphone> <ipad> <ม><ค>" },
    { "USB接口3个", "<usb><接><接口><3><个>" },
    { "ガス ｶﾞｽ カ\u3099ス カス", "<ガ><ガス> <ガ><ガス> <ガ><ガス> <カ><カス>" },
    { "น้ำ ไป\u200bมา", "<น><น้><้ํ><ํา> <ไ><ไป><ปม><มา>" },
    { "서울 \u1109\u1165\u110b\u116e\u11af", "<서><서울> <서><서울>" },
    { "pizza🍕👍🏽 ❤\ufe0f", "<pizza><🍕><👍> <❤>" },
    { "🇩🇪🇸🇪🇫", "<🇩🇪><🇸🇪><🇫>" },
    { "п\u02bcять Hawai\u02bbi كتـــاب", "<п><ять> <hawai><i> <كتاب>" },
    { "\u0301x \u0301", "<x>" },
    { "X\xff\xc3 Y\xe2\x82", "<x\xff\xc3> <y\xe2\x82>" },
};

TEST_LOOP(a_text_is_cut_into_words, 0, COUNT_OF(texts))
{
    expect_words((struct language_options){ 0 }, texts[_i][0], texts[_i][1]);
}

TEST(an_index_can_keep_accents)
{
    struct language_options options = { .keeps_accents = true };
    expect_words(options, "ÉTÉ e\u0301te\u0301 ete ΟΔΌΣ", "<été> <été> <ete> <οδόσ>");
    expect_words(options, "İstanbul ILIK ılık", "<istanbul> <ilik> <ılık>");
    options.name = words_find_language(BYTES("turkish"));
    expect_words(options, "İstanbul ILIK ılık", "<istanbul> <ılık> <ılık>");
}

TEST(stop_words_and_punctuation_can_be_replaced)
{
    struct bytes own[] = { BYTES("OAK"), BYTES(""), BYTES("E\u0301a"), BYTES("\u00ad") };
    struct language_options options = { .has_stop_words = true };
    expect_words(options, "the oak", "<the> <oak>");
    options.stop_words = own;
    options.stop_word_count = COUNT_OF(own);
    expect_words(options, "the oak éa oaf", "<the> (oak) (ea) <oaf>");
    options = (struct language_options){ .punctuation = BYTES("_,") };
    expect_words(options, "x-y_z.w,v u’t", "<x-y><z.w><v> <u><t>");
    expect_words(options, "x\\-y c:\\dir\\,é-e", "<x-y> <c:><dir><e-e>");
}

TEST(a_word_knows_its_place_in_the_original)
{
    static const char *const spelled[] = { "E\u0301te\u0301", "Oak", "画", "画像", "ﬁn" };
    struct search_language *language = language_of((struct language_options){ 0 });
    struct bytes text = BYTES("«E\u0301te\u0301» Oak画像 ﬁn.");
    struct word_cutter cutter;
    struct word word;
    word_cutter_init(&cutter, language, text);
    for (size_t i = 0; i < COUNT_OF(spelled); i++) {
        ck_assert(word_cutter_next(&cutter, &word));
        expect_bytes(bytes_of(text.data + word.start, word.end - word.start), spelled[i]);
    }
    ck_assert(!word_cutter_next(&cutter, &word));
    word_cutter_fini(&cutter);
    words_language_destroy(language);
}

/* The index marks its other terms with capitals, and taking accents off must make no text grow. */
TEST(no_character_of_unicode_folds_into_a_capital)
{
    struct buffer text = { 0 }, folded = { 0 };
    for (int32_t point = 0; point < 0x30000; point++) {
        text.size = folded.size = 0;
        characters_append_point(point, &text);
        characters_append_sort_key(buffer_bytes(&text), &folded);
        for (size_t i = 0; i < folded.size; i++)
            if (folded.data[i] >= 'A' && folded.data[i] <= 'Z') ck_abort_msg("U+%X", point);
    }
    buffer_fini(&text);
    buffer_fini(&folded);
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

TEST(a_tag_is_only_composed_and_put_in_lower_case)
{
    expect_tags(',', false, "E\u0301TÉ,İz,ΟΔΟΣ,οδος", "<été><iz><οδοσ><οδοσ>");
    expect_tags(',', false, "Maße,ﬁ,m²,X\xff", "<maße><ﬁ><m²><x\xff>");
    expect_tags(',', true, "E\u0301", "<E\u0301>");
}

TEST(only_a_word_that_is_long_enough_is_indexed_under_its_stem)
{
    struct search_language *language = language_of((struct language_options){ 0 });
    expect_bytes(words_stem(language, BYTES("fly")), "fli");
    expect_bytes(words_indexed_stem(language, BYTES("fly")), "");
    expect_bytes(words_indexed_stem(language, BYTES("flying")), "fli");
    expect_bytes(words_indexed_stem(language, BYTES("walk")), "");
    expect_bytes(words_indexed_stem(language, BYTES("there")), "");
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

TEST(a_word_is_stemmed_with_its_accents_and_the_stem_loses_them)
{
    struct search_language *language =
        language_of((struct language_options){ .name = words_find_language(BYTES("french")) });
    expect_bytes(words_stem(language, BYTES("éditées")), "edit");
    expect_bytes(words_stem(language, BYTES("éditer")), "edit");
    words_language_destroy(language);
}
