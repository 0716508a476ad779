/* Fibers: their stacks, and the context switch between them.
 *
 * The switch is a few lines of assembly that save only the callee-saved registers. swapcontext()
 * makes a system call for the signal mask each time, which costs more than a short script, and musl
 * does not have it.
 *
 * A fiber starts as a plain call on the other stack. If it never yields, calls and returns pair up,
 * and the CPU predicts all of them.
 *
 * CPUs other than x86-64 and aarch64 use swapcontext(); -DFIBER_BY_CONTEXT forces it. A process
 * that runs with a shadow stack uses it too: each stack then needs its own shadow stack, which the
 * C library provides, and a return on another stack would kill the process. */
#include "base/fiber.h"

#include "base/ensure.h"
#include "base/memory.h"
#include <sys/mman.h>
#include <unistd.h>

#if !defined(__x86_64__) && !defined(__aarch64__)
#define FIBER_BY_CONTEXT 1
#endif

/* In these builds the compiler marks this file as compatible with shadow stacks (the CPU's
 * protected copy of return addresses). Whether the process uses a shadow stack must then be checked
 * at run time. */
#if defined(__GLIBC__) && ((defined(__CET__) && __CET__ & 2) || defined(__ARM_FEATURE_GCS_DEFAULT))
#define MAY_HAVE_SHADOW_STACK 1
#endif

#if defined(__has_feature)
#define HAS_SANITIZER __has_feature(address_sanitizer)
#else
#define HAS_SANITIZER 0
#endif

/* The address sanitizer must know which stack is in use. */
#if defined(__SANITIZE_ADDRESS__) || HAS_SANITIZER
#include <sanitizer/common_interface_defs.h>
#define SWITCH_BEGINS __sanitizer_start_switch_fiber
#define SWITCH_ENDED  __sanitizer_finish_switch_fiber
#else
#define SWITCH_BEGINS(fake_stack, bottom, size) ((void)(fake_stack))
#define SWITCH_ENDED(fake_stack, bottom, size)  ((void)0)
#endif

/* The guard area below a stack is larger than any stack frame, so that no frame can skip it. Its
 * size is a multiple of every page size. */
#define GUARD_SIZE ((size_t)256 * 1024)

struct fiber {
    void *inside;  /* the fiber's stack pointer when it last yielded */
    void *outside; /* the stack pointer of the code that resumed the fiber */
    void (*work)(void *context);
    void *context;
    bool is_done;
    bool is_by_context;
    char *stack; /* owned; the fiber's stack, with a guard area below it */
    size_t size;

    /* The following fields let AddressSanitizer follow the switches between stacks. */
    void *fake_stack;
    const void *outside_bottom;
    size_t outside_size;
};

static void *run_work(struct fiber *fiber)
{
    SWITCH_ENDED(fiber->fake_stack, &fiber->outside_bottom, &fiber->outside_size);
    fiber->work(fiber->context);
    fiber->is_done = true;
    SWITCH_BEGINS(&fiber->fake_stack, fiber->outside_bottom, fiber->outside_size);
    return fiber->outside;
}

#if defined(FIBER_BY_CONTEXT) || defined(MAY_HAVE_SHADOW_STACK)
#include <ucontext.h>

/* Like fiber_switch, saves the registers on the stack that it leaves. */
static void context_switch(void **left, void *to)
{
    ucontext_t here;
    *left = &here;
    ensure(swapcontext(&here, to) == 0);
    *left = NULL;
}

/* The fiber's address comes in two halves, because makecontext() passes only ints. */
static void context_enter(unsigned high, unsigned low)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
    struct fiber *fiber = (void *)(uintptr_t)((uint64_t)high << 32 | low);
    for (;;) context_switch(&fiber->inside, run_work(fiber));
}

/* One context is reused for all runs, because makecontext() maps a shadow stack that is never
 * freed. */
static void context_call(struct fiber *fiber)
{
    if (fiber->inside != NULL) {
        context_switch(&fiber->outside, fiber->inside);
        return;
    }
    ucontext_t context;
    ensure(getcontext(&context) == 0);
    context.uc_stack = (stack_t){ .ss_sp = fiber->stack, .ss_size = fiber->size };
    context.uc_link = NULL;
    uint64_t address = (uintptr_t)fiber;
    makecontext(&context, (void (*)(void))context_enter, 2, (unsigned)(address >> 32),
                (unsigned)address);
    context_switch(&fiber->outside, &context);
}
#else
#define context_switch(left, to) ensure_unreachable()
#define context_call(fiber)      ensure_unreachable()
#endif

#if defined(FIBER_BY_CONTEXT)
#define fiber_switch(left, to)            ensure_unreachable()
#define fiber_call(left, top, run, fiber) ensure_unreachable()
#else
/* Saves the registers on the stack and the stack pointer in *left, then continues at `to`. */
void fiber_switch(void **left, void *to) __asm__("eir_fiber_switch");
/* Like fiber_switch, but calls `run` on the empty stack `top`, and continues at the stack pointer
 * that `run` returns. */
void fiber_call(void **left, void *top, void *(*run)(struct fiber *),
                struct fiber *fiber) __asm__("eir_fiber_call");

/* The assembly in SAVE pushes the registers and switches stacks. The assembly in CALL also marks
 * where a backtrace ends. */
#if defined(__x86_64__)
#define SAVE                                                                                       \
    "    pushq %rbp\n"                                                                             \
    "    pushq %rbx\n"                                                                             \
    "    pushq %r12\n"                                                                             \
    "    pushq %r13\n"                                                                             \
    "    pushq %r14\n"                                                                             \
    "    pushq %r15\n"                                                                             \
    "    movq %rsp, (%rdi)\n"                                                                      \
    "    movq %rsi, %rsp\n"
#define CALL                                                                                       \
    "    .cfi_undefined rip\n"                                                                     \
    "    movq %rcx, %rdi\n"                                                                        \
    "    call *%rdx\n"                                                                             \
    "    movq %rax, %rsp\n"
#define RESTORE                                                                                    \
    "    popq %r15\n"                                                                              \
    "    popq %r14\n"                                                                              \
    "    popq %r13\n"                                                                              \
    "    popq %r12\n"                                                                              \
    "    popq %rbx\n"                                                                              \
    "    popq %rbp\n"
#elif defined(__aarch64__)
#define SAVE                                                                                       \
    "    sub sp, sp, #160\n"                                                                       \
    "    stp x19, x20, [sp, #0]\n"                                                                 \
    "    stp x21, x22, [sp, #16]\n"                                                                \
    "    stp x23, x24, [sp, #32]\n"                                                                \
    "    stp x25, x26, [sp, #48]\n"                                                                \
    "    stp x27, x28, [sp, #64]\n"                                                                \
    "    stp x29, x30, [sp, #80]\n"                                                                \
    "    stp d8, d9, [sp, #96]\n"                                                                  \
    "    stp d10, d11, [sp, #112]\n"                                                               \
    "    stp d12, d13, [sp, #128]\n"                                                               \
    "    stp d14, d15, [sp, #144]\n"                                                               \
    "    mov x9, sp\n"                                                                             \
    "    str x9, [x0]\n"                                                                           \
    "    mov sp, x1\n"
#define CALL                                                                                       \
    "    .cfi_undefined x30\n"                                                                     \
    "    mov x0, x3\n"                                                                             \
    "    blr x2\n"                                                                                 \
    "    mov sp, x0\n"
#define RESTORE                                                                                    \
    "    ldp x19, x20, [sp, #0]\n"                                                                 \
    "    ldp x21, x22, [sp, #16]\n"                                                                \
    "    ldp x23, x24, [sp, #32]\n"                                                                \
    "    ldp x25, x26, [sp, #48]\n"                                                                \
    "    ldp x27, x28, [sp, #64]\n"                                                                \
    "    ldp x29, x30, [sp, #80]\n"                                                                \
    "    ldp d8, d9, [sp, #96]\n"                                                                  \
    "    ldp d10, d11, [sp, #112]\n"                                                               \
    "    ldp d12, d13, [sp, #128]\n"                                                               \
    "    ldp d14, d15, [sp, #144]\n"                                                               \
    "    add sp, sp, #160\n"
#endif

/* The assembly functions are global symbols, since link-time optimisation may put the callers into
 * another object. */
/* clang-format off */
#define FUNCTION(name, body)                \
    __asm__(".pushsection .text\n"          \
            ".p2align 4\n"                  \
            ".globl " name "\n"             \
            ".hidden " name "\n"            \
            ".type " name ", %function\n"   \
            name ":\n"                      \
            "    .cfi_startproc\n"          \
            body                            \
            "    ret\n"                     \
            "    .cfi_endproc\n"            \
            ".size " name ", .-" name "\n"  \
            ".popsection\n")
/* clang-format on */

FUNCTION("eir_fiber_switch", SAVE RESTORE);
FUNCTION("eir_fiber_call", SAVE CALL RESTORE);
#endif

/* Detects a shadow stack. Both instructions are no-ops if the CPU or the process has none. */
static bool needs_context(void)
{
#if defined(FIBER_BY_CONTEXT)
    return true;
#elif defined(MAY_HAVE_SHADOW_STACK) && defined(__x86_64__)
    uint64_t shadow_pointer = 0;
    __asm__ volatile("rdsspq %0" : "+r"(shadow_pointer));
    return shadow_pointer != 0;
#elif defined(MAY_HAVE_SHADOW_STACK)
    /* Arm's CHKFEAT instruction clears this bit if the shadow stack (Guarded Control Stack) is
     * on. */
    register uint64_t lacking __asm__("x16") = 1;
    __asm__ volatile("hint #40" : "+r"(lacking));
    return lacking == 0;
#else
    return false;
#endif
}

static void switch_stacks(const struct fiber *fiber, void **left, void *to)
{
    if (fiber->is_by_context)
        context_switch(left, to);
    else
        fiber_switch(left, to);
}

struct fiber *fiber_create(size_t stack_size)
{
    ensure(stack_size % (size_t)sysconf(_SC_PAGESIZE) == 0);
    char *memory = mmap(NULL, GUARD_SIZE + stack_size, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    ensure(memory != MAP_FAILED);
    ensure(mprotect(memory, GUARD_SIZE, PROT_NONE) == 0);
    struct fiber *fiber = memory_alloc(sizeof(*fiber));
    *fiber = (struct fiber){ .stack = memory + GUARD_SIZE, .size = stack_size, .is_done = true };
    fiber->is_by_context = needs_context();
    return fiber;
}

void fiber_destroy(struct fiber *fiber)
{
    if (fiber == NULL) return;
    ensure(fiber->is_done);
    munmap(fiber->stack - GUARD_SIZE, GUARD_SIZE + fiber->size);
    memory_free(fiber);
}

bool fiber_run(struct fiber *fiber, void (*work)(void *context), void *context)
{
    void *fake_stack;
    ensure(fiber->is_done);
    fiber->is_done = false;
    fiber->work = work;
    fiber->context = context;
    SWITCH_BEGINS(&fake_stack, fiber->stack, fiber->size);
    if (fiber->is_by_context)
        context_call(fiber);
    else
        fiber_call(&fiber->outside, fiber->stack + fiber->size, run_work, fiber);
    SWITCH_ENDED(fake_stack, NULL, NULL);
    return fiber->is_done;
}

bool fiber_resume(struct fiber *fiber)
{
    void *fake_stack;
    ensure(!fiber->is_done);
    SWITCH_BEGINS(&fake_stack, fiber->stack, fiber->size);
    switch_stacks(fiber, &fiber->outside, fiber->inside);
    SWITCH_ENDED(fake_stack, NULL, NULL);
    return fiber->is_done;
}

void fiber_yield(struct fiber *fiber)
{
    ensure(!fiber->is_done);
    SWITCH_BEGINS(&fiber->fake_stack, fiber->outside_bottom, fiber->outside_size);
    switch_stacks(fiber, &fiber->inside, fiber->outside);
    SWITCH_ENDED(fiber->fake_stack, &fiber->outside_bottom, &fiber->outside_size);
}
