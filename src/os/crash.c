/* Crash reports, and the watchdog.
 *
 * A signal handler can safely do very little, since it may have interrupted any function, including
 * the allocator. So the report begins with what needs only the stack and write(2): the signal, the
 * backtrace and the registers. The server's state follows, which allocates memory. If that crashes
 * too, or blocks on a lock, the report ends there.
 *
 * The process then dies of the original signal at the original instruction, so that core dumps and
 * supervisors see the crash and not this handler. */
#include "os/crash.h"

#include "base/ensure.h"
#include "base/number.h"
#include "os/append.h"
#include "os/clock.h"
#include "os/symbols.h"
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <ucontext.h>
#include <unistd.h>
#if EIR_HAS_UNWINDER
#include <unwind.h>
#endif

#define FRAMES_MAX 100
/* The size of the crash handler's own stack, which must be large enough to run INFO. The normal
 * stack is not used, since it may have overflowed. */
#define STACK_SIZE (256 * KIB)
/* Time limit for the part of a crash report that may hang. Printing a thousand clients takes a few
 * milliseconds. */
#define REPORT_TIMEOUT_S 5

static const int signals[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT };

/* The state of the crash handler. It is global, because a signal handler has no context
 * argument. */
static struct {
    const struct crash_watcher *watcher;
    pthread_t thread;   /* the thread that called crash_watch */
    pthread_t reporter; /* the thread that writes the crash report, while is_reporting */
    volatile sig_atomic_t is_reporting;
    volatile sig_atomic_t signal; /* the signal of the first crash, if the report crashes too */
} crash;

/* ---- lines, without printf ---------------------------------------------------------------- */

struct crash_line {
    char text[640];
    size_t size;
};

static void line_add(struct crash_line *line, const char *text)
{
    for (; *text != 0 && line->size < sizeof(line->text) - 1; text++)
        line->text[line->size++] = *text;
}

static void line_add_number(struct crash_line *line, int64_t number)
{
    char text[NUMBER_TEXT_MAX + 1];
    text[number_print(number, text)] = 0;
    line_add(line, text);
}

static void line_add_hex(struct crash_line *line, uint64_t value, int digits_min)
{
    char text[17] = "";
    int at = 16;
    while (value > 0 || 16 - at < digits_min || at == 16) {
        text[--at] = "0123456789abcdef"[value & 15];
        value >>= 4;
    }
    line_add(line, text + at);
}

static void line_end(struct crash_line *line)
{
    line->text[line->size++] = '\n'; /* line_add leaves room for the newline */
    crash_write(bytes_of(line->text, line->size));
    line->size = 0;
}

void crash_write(struct bytes text)
{
    if (crash.watcher != NULL)
        os_append_line(crash.watcher->log_path, crash.watcher->log_spare, text);
    else
        os_append_line("", NULL, text);
}

static void write_text(const char *text)
{
    crash_write(bytes_text(text));
}

/* ---- the stack ---------------------------------------------------------------------------- */

/* Prints a code address as "path(function+0x12) [0x55d0c0de]". */
static void print_address(const struct symbols *symbols, uintptr_t address)
{
    struct crash_line line = { .size = 0 };
    struct symbol symbol = symbols_find(symbols, address);
    if (symbol.module != NULL) {
        line_add(&line, symbol.module);
        line_add(&line, "(");
        if (symbol.name != NULL) line_add(&line, symbol.name);
        line_add(&line, "+0x");
        line_add_hex(&line, symbol.offset, 1);
        line_add(&line, ") ");
    }
    line_add(&line, "[0x");
    line_add_hex(&line, address, 1);
    line_add(&line, "]");
    line_end(&line);
}

#if EIR_HAS_UNWINDER
/* Uses the compiler's unwinder, because backtrace(3) exists only in glibc. */
struct stack_walk {
    const struct symbols *symbols;
    int count;
};

static _Unwind_Reason_Code print_frame(struct _Unwind_Context *frame, void *context)
{
    struct stack_walk *walk = context;
    uintptr_t address = (uintptr_t)_Unwind_GetIP(frame);
    if (address == 0 || walk->count++ == FRAMES_MAX) return _URC_END_OF_STACK;
    print_address(walk->symbols, address);
    return _URC_NO_REASON;
}

static void print_backtrace(const struct symbols *symbols)
{
    struct stack_walk walk = { .symbols = symbols };
    write_text("\nBacktrace:\n");
    _Unwind_Backtrace(print_frame, &walk);
}

static _Unwind_Reason_Code no_frame(struct _Unwind_Context *frame, void *context)
{
    (void)frame;
    (void)context;
    return _URC_END_OF_STACK;
}

/* Runs the stack unwinder once in advance. Its first use may load a library, which would not be
 * safe in the crash signal handler. */
static void load_unwinder(void)
{
    _Unwind_Backtrace(no_frame, NULL);
}
#else
static void print_backtrace(const struct symbols *symbols)
{
    (void)symbols;
}

static void load_unwinder(void)
{
}
#endif

static uintptr_t instruction_of(const ucontext_t *at)
{
#if defined(__x86_64__)
    return (uintptr_t)at->uc_mcontext.gregs[REG_RIP];
#elif defined(__aarch64__)
    return (uintptr_t)at->uc_mcontext.pc;
#else
    return 0;
#endif
}

static void print_stack(const ucontext_t *at)
{
    struct symbols symbols;
    symbols_open(&symbols);
    write_text("\n------ STACK TRACE ------\nEIP:\n");
    print_address(&symbols, instruction_of(at));
    print_backtrace(&symbols);
    write_text("\n------ STACK TRACE DONE ------\n");
}

/* ---- registers ---------------------------------------------------------------------------- */

static void print_register(struct crash_line *line, const char *name, uint64_t value, bool is_last)
{
    line_add(line, name);
    line_add(line, ":");
    line_add_hex(line, value, 16);
    if (is_last)
        line_end(line);
    else
        line_add(line, " ");
}

static void print_registers(const ucontext_t *at)
{
    struct crash_line line = { .size = 0 };
    write_text("\n------ REGISTERS ------\n");
#if defined(__x86_64__)
    static const struct {
        const char *name;
        int index;
    } registers[] = {
        { "RAX", REG_RAX }, { "RBX", REG_RBX }, { "RCX", REG_RCX }, { "RDX", REG_RDX },
        { "RDI", REG_RDI }, { "RSI", REG_RSI }, { "RBP", REG_RBP }, { "RSP", REG_RSP },
        { "R8 ", REG_R8 },  { "R9 ", REG_R9 },  { "R10", REG_R10 }, { "R11", REG_R11 },
        { "R12", REG_R12 }, { "R13", REG_R13 }, { "R14", REG_R14 }, { "R15", REG_R15 },
        { "RIP", REG_RIP }, { "EFL", REG_EFL },
    };
    for (size_t i = 0; i < COUNT_OF(registers); i++)
        print_register(&line, registers[i].name,
                       (uint64_t)at->uc_mcontext.gregs[registers[i].index], i % 2 == 1);
#elif defined(__aarch64__)
    for (int i = 0; i < 31; i++) {
        char name[] = { 'X', (char)('0' + i / 10), (char)('0' + i % 10), 0 };
        print_register(&line, name, at->uc_mcontext.regs[i], i % 2 == 1);
    }
    print_register(&line, "SP ", at->uc_mcontext.sp, true);
    print_register(&line, "PC ", at->uc_mcontext.pc, false);
    print_register(&line, "PSR", at->uc_mcontext.pstate, true);
#else
    (void)at;
    line_add(&line, "not available on this architecture");
    line_end(&line);
#endif
}

/* ---- the crash ---------------------------------------------------------------------------- */

static void print_signal(const siginfo_t *info)
{
    const struct crash_watcher *watcher = crash.watcher;
    struct crash_line line = { .size = 0 };
    write_text("\n\n=== EIR BUG REPORT START: Cut & paste starting from here ===\n");
    line_add(&line, watcher->program);
    line_add(&line, " crashed by signal: ");
    line_add_number(&line, info->si_signo);
    line_add(&line, ", si_code: ");
    line_add_number(&line, info->si_code);
    line_add(&line, ", pid: ");
    line_add_number(&line, getpid());
    line_add(&line, ", at Unix time ");
    line_add_number(&line, clock_wall_ms() / 1000);
    line_end(&line);
    if (info->si_code > 0 && info->si_signo != SIGABRT) {
        line_add(&line, "Accessing address: 0x");
        line_add_hex(&line, (uintptr_t)info->si_addr, 1);
        line_end(&line);
    } else if (info->si_code == SI_USER) {
        line_add(&line, "Killed by PID: ");
        line_add_number(&line, info->si_pid);
        line_end(&line);
    }
    if (info->si_signo == SIGABRT && ensure_last_failure()[0] != 0) {
        line_add(&line, "=== ASSERTION FAILED: ");
        line_add(&line, ensure_last_failure());
        line_end(&line);
    }
}

/* The signal stays blocked until the handler returns, so it is delivered at the crash site. */
static void die_of(int signal_number)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal_number);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    signal(signal_number, SIG_DFL);
    raise(signal_number);
}

/* Kills the process at once, when writing the crash report has itself crashed or hung. Returning
 * from the signal handler would resume that report. */
static void die_now(const char *why)
{
    write_text(why);
    int number = crash.signal;
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    signal(number, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &set, NULL);
    raise(number);
}

static void on_crash(int number, siginfo_t *info, void *context)
{
    const struct crash_watcher *watcher = crash.watcher;
    while (crash.is_reporting && !pthread_equal(pthread_self(), crash.reporter)) pause();
    if (crash.is_reporting) {
        die_now("\n"
                "The crash handler crashed; the report is incomplete.\n"
                "=== EIR BUG REPORT END. ===\n");
        return;
    }
    crash.signal = number;
    if (!watcher->is_wanted(watcher->context)) {
        die_of(number);
        return;
    }
    crash.reporter = pthread_self();
    crash.is_reporting = 1;
    print_signal(info);
    print_stack(context);
    print_registers(context);
    if (pthread_equal(pthread_self(), crash.thread)) {
        alarm(REPORT_TIMEOUT_S);
        watcher->write_state(watcher->context);
        alarm(0);
    }
    write_text("\n=== EIR BUG REPORT END. Make sure to include from START to END. ===\n\n");
    die_of(number);
}

/* ---- watchdog ---------------------------------------------------------------------------- */

static void on_alarm(int number, siginfo_t *info, void *context)
{
    (void)number;
    (void)info;
    if (crash.is_reporting) {
        die_now("\n"
                "The crash handler timed out; the report is incomplete.\n"
                "=== EIR BUG REPORT END. ===\n");
        return;
    }
    write_text("\n--- WATCHDOG TIMER EXPIRED ---\n");
    print_stack(context);
    write_text("--------\n");
}

void crash_watch_for_delay(time_ms period_ms)
{
    struct itimerval timer = { .it_value = { .tv_sec = period_ms / 1000,
                                             .tv_usec = period_ms % 1000 * 1000 } };
    (void)setitimer(ITIMER_REAL, &timer, NULL);
}

/* ---- installing the handlers ------------------------------------------------------------- */

static void handle(int number, void (*handler)(int, siginfo_t *, void *))
{
    struct sigaction action = { .sa_sigaction = handler,
                                .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER | SA_RESTART };
    sigemptyset(&action.sa_mask);
    sigaction(number, &action, NULL);
}

void crash_watch_end(void)
{
    for (size_t i = 0; i < COUNT_OF(signals); i++) signal(signals[i], SIG_DFL);
}

void crash_watch(const struct crash_watcher *watcher)
{
    crash.watcher = watcher;
    crash.thread = pthread_self();
    void *stack =
        mmap(NULL, STACK_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (stack != MAP_FAILED) sigaltstack(&(stack_t){ .ss_sp = stack, .ss_size = STACK_SIZE }, NULL);
    load_unwinder();
    for (size_t i = 0; i < COUNT_OF(signals); i++) handle(signals[i], on_crash);
    handle(SIGALRM, on_alarm);
}
