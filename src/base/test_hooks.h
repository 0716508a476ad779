/* Test hooks: planted bugs, coverage marks and switches of the simulators, which no shipped program
 * contains.
 *
 * The build compiles each source file that uses a hook a second time, with EIR_TEST_HOOKS, for the
 * tests alone (tests/hooks/meson.build). A hook's field exists in both variants, so that structs
 * have one layout and all other files are compiled once. Only source files may evaluate a hook: an
 * inline function in a header would be compiled without it by the files that include it. */
#ifndef EIR_BASE_TEST_HOOKS_H
#define EIR_BASE_TEST_HOOKS_H

#ifdef EIR_TEST_HOOKS

/* Wraps the name of a field that controls a test hook, wherever the field is declared or
 * assigned. */
#define TEST_FIELD(name) name
/* Whether a test hook is on. Always false in a build without test hooks. */
#define TEST_HOOK(condition) (condition)
/* Names a rare situation, so that a test can prove that it has reached it: tests/hooks/marks.h. The
 * condition must have no side effects, since the product does not evaluate it. */
#define COVERAGE_MARK(name, condition) ((condition) ? marks_note(name) : (void)0)
void marks_note(const char *name);

/* Marks a binary as compiled with test hooks. tests/hooks/test_hooks.py searches the binaries for
 * this text. */
__attribute__((used)) static const char test_hooks_marker[] = "compiled with EIR_TEST_HOOKS";

#else

/* A build without test hooks renames each TEST_FIELD, so that reading such a field outside of
 * TEST_HOOK does not compile. */
#define TEST_FIELD(name)               unused_##name
#define TEST_HOOK(condition)           false
#define COVERAGE_MARK(name, condition) ((void)0)

#endif

#endif
