/* Function names by address: from the symbol table for the program, from dladdr for libraries.
 *
 * The dynamic linker knows only exported names, and the program exports none. So its own file is
 * read, which also names static functions and costs nothing until a crash. */
#include "os/symbols.h"

#include <dlfcn.h>
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

/* The linker defines these symbols at the start of the program and at the end of its code. */
extern const char program_start[] __asm__("__ehdr_start");
extern const char program_code_end[] __asm__("etext");

/* Finds the program or shared library that contains `address`. dladdr fails in a statically linked
 * program, so the program's own address range is the fallback. */
static bool find_module(uintptr_t address, Dl_info *info)
{
    if (dladdr((void *)address, info) != 0 && info->dli_fname != NULL) return true;
    *info = (Dl_info){ .dli_fname = program_invocation_name, .dli_fbase = (void *)program_start };
    return address >= (uintptr_t)program_start && address < (uintptr_t)program_code_end;
}

void symbols_open(struct symbols *symbols)
{
    *symbols = (struct symbols){ .base = (uintptr_t)program_start };
    int fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return;
    struct stat about;
    if (fstat(fd, &about) == 0 && (size_t)about.st_size > sizeof(ElfW(Ehdr))) {
        void *image = mmap(NULL, (size_t)about.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
        if (image != MAP_FAILED) {
            symbols->image = image;
            symbols->size = (size_t)about.st_size;
        }
    }
    close(fd);
}

/* Returns a range of the file, or NULL: it may have been replaced or damaged since startup. */
static const void *part_of(const struct symbols *symbols, size_t offset, size_t size)
{
    if (offset > symbols->size || size > symbols->size - offset) return NULL;
    return symbols->image + offset;
}

static const ElfW(Shdr) * section_at(const struct symbols *symbols, size_t index)
{
    const ElfW(Ehdr) *header = (const void *)symbols->image;
    if (index >= header->e_shnum) return NULL;
    return part_of(symbols, header->e_shoff + index * sizeof(ElfW(Shdr)), sizeof(ElfW(Shdr)));
}

/* Finds the function that contains the address, in one symbol table. */
static void find_in(const struct symbols *symbols, const ElfW(Shdr) * section, size_t at,
                    struct symbol *found)
{
    const ElfW(Shdr) *names = section_at(symbols, section->sh_link);
    const ElfW(Sym) *entries = part_of(symbols, section->sh_offset, section->sh_size);
    if (names == NULL || entries == NULL) return;
    const char *texts = part_of(symbols, names->sh_offset, names->sh_size);
    if (texts == NULL || names->sh_size == 0 || texts[names->sh_size - 1] != 0) return;
    for (size_t i = 0; i < section->sh_size / sizeof(*entries); i++) {
        const ElfW(Sym) *entry = &entries[i];
        if ((entry->st_info & 0xf) != STT_FUNC || entry->st_name >= names->sh_size) continue;
        if (at < entry->st_value || at - entry->st_value >= entry->st_size) continue;
        found->name = texts + entry->st_name;
        found->offset = at - entry->st_value;
        return;
    }
}

struct symbol symbols_find(const struct symbols *symbols, uintptr_t address)
{
    Dl_info info;
    struct symbol found = { .offset = address };
    if (!find_module(address, &info)) return found;
    found.module = info.dli_fname;
    found.offset = address - (uintptr_t)info.dli_fbase;
    if (info.dli_sname != NULL) {
        found.name = info.dli_sname;
        found.offset = address - (uintptr_t)info.dli_saddr;
    }
    if ((uintptr_t)info.dli_fbase != symbols->base || symbols->image == NULL) return found;

    const ElfW(Ehdr) *header = (const void *)symbols->image;
    /* Convert the address to the form that the symbol table uses: absolute in a fixed-address
     * executable, and relative to the load address in a position-independent one. */
    size_t at = header->e_type == ET_EXEC ? address : address - symbols->base;
    for (size_t i = 0; i < header->e_shnum; i++) {
        const ElfW(Shdr) *section = section_at(symbols, i);
        if (section != NULL && section->sh_type == SHT_SYMTAB)
            find_in(symbols, section, at, &found);
    }
    return found;
}
