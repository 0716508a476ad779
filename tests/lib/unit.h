/* Unit tests of Check that register themselves.
 *
 *     TEST(a_node_never_votes_twice_in_one_epoch)
 *     {
 *         ck_assert(...);
 *     }
 *
 * The files of a directory are linked into one program, which runs the cases of the one file that
 * it is asked for: `unit_base base/test_bytes.c`. So a file's static state is its own, and files
 * run side by side. The build includes this header in every file of tests/unit. */
#ifndef EIR_TESTS_LIB_UNIT_H
#define EIR_TESTS_LIB_UNIT_H

#include <check.h>
#include <stddef.h>

#define TEST(name) UNIT_CASE(name, 0, 1, 0)
/* The case runs once for each `_i` from `first` up to, but without, `end`. */
#define TEST_LOOP(name, first, end) UNIT_CASE(name, first, end, 0)
/* The case passes only if this signal ends it. */
#define TEST_SIGNAL(name, signal) UNIT_CASE(name, 0, 1, signal)

/* These functions run before and after each case of the file. Either may be NULL. */
#define TEST_FIXTURE(set_up, tear_down)                                                            \
    __attribute__((constructor)) static void unit_register_fixture(void)                           \
    {                                                                                              \
        unit_add_fixture(__BASE_FILE__, set_up, tear_down);                                        \
    }                                                                                              \
    struct unit_takes_a_semicolon

/* Returns the command-line argument at `index`, counting from the first one after the test file's
 * name. NULL if there is none. */
const char *unit_argument(size_t index);

/* A test file may define its own `main`, as those of release 0.1 do. This macro makes that function
 * static, and registers it. The macro's first line is a dummy declaration that uses up the `int`
 * written before `main`. */
#define main(no_parameters)                                                                        \
    unit_takes_the_return_type(void);                                                              \
    static int unit_main_of_file(void);                                                            \
    __attribute__((constructor)) static void unit_register_main(void)                              \
    {                                                                                              \
        unit_add_main(__BASE_FILE__, unit_main_of_file);                                           \
    }                                                                                              \
    static int unit_main_of_file(void)

#define UNIT_CASE(name, first, end, signal)                                                        \
    static void name(int _i);                                                                      \
    __attribute__((constructor)) static void unit_register_##name(void)                            \
    {                                                                                              \
        static const TTest test = { #name, name, __FILE__, __LINE__ };                             \
        unit_add_case(__BASE_FILE__, &test, (int)(first), (int)(end), signal);                     \
    }                                                                                              \
    static void name(int _i)

void unit_add_case(const char *file, const TTest *test, int first, int end, int signal);
void unit_add_fixture(const char *file, SFun set_up, SFun tear_down);
void unit_add_main(const char *file, int (*run)(void));

#endif
