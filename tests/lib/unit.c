/* The main program for each directory of unit tests. It collects the cases that the test files
 * register, and runs those of one file. */
#include "lib/unit.h"

#include "base/ensure.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#undef main

#define FILES_MAX 128
/* This timeout ends a hanging test case when the program is run by hand. tools/test has its own
 * timeouts. */
#define CASE_SECONDS_MAX 600

struct unit_file {
    const char *path; /* the test file's path, as it was passed to the compiler */
    int (*run)(void); /* the test file's own main function, if it has one */
    TCase *cases;     /* the cases that the file has registered, if it has no main */
    bool has_cases;
    bool expects_signal;
};

static struct unit_file files[FILES_MAX];
static size_t file_count;
static char **arguments; /* the test's command-line arguments; the array ends with NULL */

static struct unit_file *file_of(const char *path)
{
    for (size_t i = 0; i < file_count; i++)
        if (strcmp(files[i].path, path) == 0) return &files[i];
    ensure(file_count < FILES_MAX);
    struct unit_file *file = &files[file_count++];
    file->path = path;
    file->cases = tcase_create("cases");
    tcase_set_timeout(file->cases, CASE_SECONDS_MAX);
    return file;
}

void unit_add_case(const char *path, const TTest *test, int first, int end, int signal)
{
    ensure(first < end);
    struct unit_file *file = file_of(path);
    tcase_add_loop_test_raise_signal(file->cases, test, signal, first, end);
    file->has_cases = true;
    file->expects_signal |= signal != 0;
}

void unit_add_fixture(const char *path, SFun set_up, SFun tear_down)
{
    tcase_add_checked_fixture(file_of(path)->cases, set_up, tear_down);
}

void unit_add_main(const char *path, int (*run)(void))
{
    file_of(path)->run = run;
}

const char *unit_argument(size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (arguments[i] == NULL) return NULL;
    return arguments[index];
}

static int run_file(const struct unit_file *file)
{
    /* A test file has either a main function or cases. If it had both, one of them would be skipped
     * silently. */
    ensure((file->run != NULL) != file->has_cases);
    if (file->run != NULL) return file->run();

    Suite *suite = suite_create(file->path);
    suite_add_tcase(suite, file->cases);
    SRunner *runner = srunner_create(suite);
    if (file->expects_signal) srunner_set_fork_status(runner, CK_FORK);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* The part of a path that lies below tests/unit. */
static const char *name_of(const char *path)
{
    static const char top[] = "tests/unit/";
    for (const char *found; (found = strstr(path, top)) != NULL;) path = found + strlen(top);
    return path;
}

int main(int count, char **words)
{
    for (size_t i = 0; count > 1 && i < file_count; i++) {
        if (strcmp(name_of(files[i].path), name_of(words[1])) != 0) continue;
        arguments = words + 2;
        return run_file(&files[i]);
    }
    fprintf(stderr, "usage: %s FILE [ARGUMENT]...\nThese files have tests:\n", words[0]);
    for (size_t i = 0; i < file_count; i++) fprintf(stderr, "  %s\n", name_of(files[i].path));
    return 2;
}
