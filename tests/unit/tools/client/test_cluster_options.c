/* Tests the parser of the arguments and options of --cluster. */
#include "tools/client/cluster_options.h"

#include "lib/unit.h"
#include <stdarg.h>
#include <stdio.h>

static int take(struct cluster_options *options, size_t argc, ...)
{
    static char words[8][64]; /* static, because the parsed options point into some of the words */
    static char *argv[8];
    va_list arguments;
    va_start(arguments, argc);
    for (size_t i = 0; i < argc; ++i) {
        snprintf(words[i], sizeof(words[i]), "%s", va_arg(arguments, const char *));
        argv[i] = words[i];
    }
    va_end(arguments);
    return cluster_options_take(options, &(struct given_options){ 0 }, argc, argv);
}

TEST(options_take_their_values)
{
    struct cluster_options options;
    cluster_options_init(&options);
    ck_assert_int_eq(options.pipeline, 0);
    ck_assert_int_eq(take(&options, 2, "--cluster-replicas", "2"), 2);
    ck_assert_int_eq(options.replicas, 2);
    ck_assert_int_eq(take(&options, 2, "--cluster-yes", "--cluster-simulate"), 1);
    ck_assert(options.says_yes && !options.simulates);
    ck_assert_int_eq(take(&options, 2, "--cluster-threshold", "1.5"), 2);
    ck_assert_double_eq(options.threshold, 1.5);
    /* --cluster-master-id is an older name of --cluster-primary-id. */
    ck_assert_int_eq(take(&options, 2, "--cluster-master-id", "abc"), 2);
    ck_assert_str_eq(options.primary_id, "abc");
}

TEST(weights_go_on_to_the_next_option)
{
    struct cluster_options options;
    cluster_options_init(&options);
    ck_assert_int_eq(take(&options, 4, "--cluster-weight", "a=1", "b=2", "--cluster-yes"), 3);
    ck_assert_uint_eq(options.weight_count, 2);
    ck_assert_str_eq(options.weights[1], "b=2");
    ck_assert_int_eq(take(&options, 2, "--cluster-weight", "--cluster-yes"), 0);
}

TEST(wrong_values_are_refused)
{
    struct cluster_options options;
    cluster_options_init(&options);
    ck_assert_int_eq(take(&options, 2, "--cluster-replicas", "many"), -1);
    ck_assert_int_eq(take(&options, 2, "--cluster-replicas", "-1"), -1);
    ck_assert_int_eq(take(&options, 2, "--cluster-pipeline", "0"), -1);
    ck_assert_int_eq(take(&options, 2, "--cluster-slots", "99999999999999999999"), -1);
    ck_assert_int_eq(take(&options, 2, "--cluster-threshold", "nan"), -1);
    ck_assert_int_eq(take(&options, 1, "--cluster-replicas"), 0); /* the option lacks its value */
    ck_assert_int_eq(take(&options, 2, "--cluster-bogus", "1"), 0);
}

TEST(a_subcommand_takes_arguments_once)
{
    struct cluster_options options;
    char *argv[] = { "a:1", "b:2", "--cluster-yes", "c:3" };
    cluster_options_init(&options);
    /* The parser must consume no arguments until a --cluster subcommand is set. */
    ck_assert_uint_eq(cluster_options_take_words(&options, 4, argv), 0);
    options.subcommand = "create";
    ck_assert_uint_eq(cluster_options_take_words(&options, 4, argv), 2);
    ck_assert_uint_eq(cluster_options_take_words(&options, 1, argv + 3), 0);
    ck_assert_uint_eq(options.word_count, 2);
}
