/* Large pages: what the system allows, and asking for them. */
#include "os/pages.h"

#include "base/ensure.h"
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#define LARGE_PAGE  ((size_t)(2 * MIB))
#define POLICY_PATH "/sys/kernel/mm/transparent_hugepage/enabled"

/* Of newer headers than the oldest system that we build on. */
#define REFUSED_UNLESS_ADVISED (1ul << 1) /* PR_THP_DISABLE_EXCEPT_ADVISED */
#ifndef MADV_COLD
#define MADV_COLD 20
#endif

enum pages_policy pages_policy(void)
{
    char text[64] = "";
    int fd = open(POLICY_PATH, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return PAGES_NEVER;
    ssize_t got = read(fd, text, sizeof(text) - 1);
    close(fd);
    if (got <= 0) return PAGES_NEVER;
    if (strstr(text, "[always]") != NULL) return PAGES_UNASKED;
    return strstr(text, "[madvise]") != NULL ? PAGES_ASKED : PAGES_NEVER;
}

void pages_advise(void *region, size_t bytes, bool wants_large)
{
    (void)madvise(region, bytes, wants_large ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
}

void pages_discard(void *start, size_t bytes, bool may_be_large)
{
    uintptr_t page = (uintptr_t)getpagesize();
    uintptr_t from = ((uintptr_t)start + page - 1) / page * page;
    uintptr_t until = ((uintptr_t)start + bytes) / page * page;
    if (from >= until) return;
    /* Unmapping a part of a large page lowers the resident size, but the kernel splits and frees
     * that page only under memory pressure. Until then a container is still charged for it.
     * MADV_COLD on a part splits it at once (Linux 5.4 and later). */
    if (may_be_large) (void)madvise((void *)from, until - from, MADV_COLD);
    (void)madvise((void *)from, until - from, MADV_DONTNEED);
}

/* New pages that begin where a large one can. */
static char *pages_take(size_t size)
{
    size_t whole = size + LARGE_PAGE;
    char *taken = mmap(NULL, whole, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (taken == MAP_FAILED) return NULL;
    size_t before = (LARGE_PAGE - (uintptr_t)taken % LARGE_PAGE) % LARGE_PAGE;
    if (before > 0) munmap(taken, before);
    munmap(taken + before + size, LARGE_PAGE - before);
    return taken + before;
}

void *pages_resize(void *pages, size_t before, size_t after)
{
    /* A block of the allocator hardly ever begins there. To unmap one would corrupt the heap. */
    ensure(before == 0 || (uintptr_t)pages % LARGE_PAGE == 0);
    if (after == 0) {
        munmap(pages, before);
        return NULL;
    }
    if (before > 0 && mremap(pages, before, after, 0) != MAP_FAILED) return pages;
    char *place = pages_take(after);
    if (place == NULL) return NULL;
    if (before == 0) {
        pages_advise(place, after, true);
        return place;
    }
    /* With them moves what was advised of them. */
    void *moved = mremap(pages, before, after, MREMAP_MAYMOVE | MREMAP_FIXED, place);
    return moved == MAP_FAILED ? NULL : moved;
}

bool pages_refuse_unasked(void)
{
    return prctl(PR_SET_THP_DISABLE, 1ul, REFUSED_UNLESS_ADVISED, 0ul, 0ul) == 0;
}

void pages_refuse_all(void)
{
    (void)prctl(PR_SET_THP_DISABLE, 1ul, 0ul, 0ul, 0ul);
}
