// Runs an x86-64 macOS test program on Linux: `loader PROGRAM ARGUMENT...`.
//
// Both systems use the System V calling convention, so the machine code runs unchanged. This file does the work of
// dyld: it maps the segments, relocates them, and binds the imports to the shims in libsystem.c. It handles only what
// `link` produces, and refuses the rest. docs/platforms.md lists what such a run does not test.
//
// The structures and constants have their names from Apple's <mach-o/loader.h>.

#include "libsystem.h"

#include <err.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define MH_MAGIC_64 0xfeedfacf
#define CPU_TYPE_X86_64 0x01000007

#define LC_SEGMENT_64 0x19
#define LC_DYLD_INFO_ONLY 0x80000022
#define LC_MAIN 0x80000028

#define SECTION_TYPE 0xff
#define S_MOD_INIT_FUNC_POINTERS 0x09
#define S_THREAD_LOCAL_REGULAR 0x11
#define S_THREAD_LOCAL_ZEROFILL 0x12
#define S_INIT_FUNC_OFFSETS 0x16

// An instruction for rebasing or binding is one byte, with an opcode and an immediate operand. Further operands follow.
#define OPCODE_MASK 0xf0
#define IMMEDIATE_MASK 0x0f

enum {
    REBASE_OPCODE_DONE = 0x00,
    REBASE_OPCODE_SET_TYPE_IMM = 0x10,
    REBASE_OPCODE_SET_SEGMENT_AND_OFFSET_ULEB = 0x20,
    REBASE_OPCODE_ADD_ADDR_ULEB = 0x30,
    REBASE_OPCODE_ADD_ADDR_IMM_SCALED = 0x40,
    REBASE_OPCODE_DO_REBASE_IMM_TIMES = 0x50,
    REBASE_OPCODE_DO_REBASE_ULEB_TIMES = 0x60,
    REBASE_OPCODE_DO_REBASE_ADD_ADDR_ULEB = 0x70,
    REBASE_OPCODE_DO_REBASE_ULEB_TIMES_SKIPPING_ULEB = 0x80,
};

enum {
    BIND_OPCODE_DONE = 0x00,
    BIND_OPCODE_SET_DYLIB_ORDINAL_IMM = 0x10,
    BIND_OPCODE_SET_DYLIB_SPECIAL_IMM = 0x30,
    BIND_OPCODE_SET_SYMBOL_TRAILING_FLAGS_IMM = 0x40,
    BIND_OPCODE_SET_TYPE_IMM = 0x50,
    BIND_OPCODE_SET_SEGMENT_AND_OFFSET_ULEB = 0x70,
    BIND_OPCODE_ADD_ADDR_ULEB = 0x80,
    BIND_OPCODE_DO_BIND = 0x90,
    BIND_OPCODE_DO_BIND_ADD_ADDR_ULEB = 0xa0,
    BIND_OPCODE_DO_BIND_ADD_ADDR_IMM_SCALED = 0xb0,
    BIND_OPCODE_DO_BIND_ULEB_TIMES_SKIPPING_ULEB = 0xc0,
};

struct mach_header_64 {
    uint32_t magic, cputype, cpusubtype, filetype, ncmds, sizeofcmds, flags, reserved;
};

struct load_command {
    uint32_t cmd, cmdsize;
};

struct section_64 {
    char sectname[16], segname[16];
    uint64_t addr, size;
    uint32_t offset, align, reloff, nreloc, flags, reserved[3];
};

struct segment_command_64 {
    struct load_command command;
    char segname[16];
    uint64_t vmaddr, vmsize, fileoff, filesize;
    uint32_t maxprot, initprot, nsects, flags;
    struct section_64 sections[];
};

struct file_range {
    uint32_t offset, size;
};

struct dyld_info_command {
    struct load_command command;
    struct file_range rebase, bind, weak_bind, lazy_bind, export;
};

struct entry_point_command {
    struct load_command command;
    uint64_t entryoff, stacksize;
};

// The address at which the linker places the header, and the address space that is reserved from there on.
#define LINK_ADDRESS (1ul << 32)
#define IMAGE_BYTES_MAX (1ul << 30)

// libgcc's unwinder, which serves the program's panics and backtraces, learns of its DWARF tables through this.
void __register_frame(void *eh_frame);

struct image image;

static const uint8_t *file;

// The address of each segment in memory. An immediate operand selects one.
static uintptr_t segments[IMMEDIATE_MASK + 1];
static size_t segment_count;

static void map_file(const char *path) {
    struct stat status;
    int descriptor = open(path, O_RDONLY);
    if (descriptor < 0 || fstat(descriptor, &status) != 0) err(LOADER_FAILED, "cannot open %s", path);
    file = mmap(NULL, status.st_size, PROT_READ, MAP_PRIVATE, descriptor, 0);
    const struct mach_header_64 *header = (const void *)file;
    if (file == MAP_FAILED || header->magic != MH_MAGIC_64 || header->cputype != CPU_TYPE_X86_64)
        errx(LOADER_FAILED, "%s is not an x86-64 Mach-O program", path);
}

static void load_section(const struct section_64 *section) {
    uint8_t *start = (uint8_t *)(section->addr + image.slide);
    switch (section->flags & SECTION_TYPE) {
    case S_THREAD_LOCAL_REGULAR:
    case S_THREAD_LOCAL_ZEROFILL:
        // The linker places these next to each other.
        if (!image.tls_template) image.tls_template = start;
        image.tls_size = start + section->size - image.tls_template;
        break;
    case S_MOD_INIT_FUNC_POINTERS:
    case S_INIT_FUNC_OFFSETS:
        errx(LOADER_FAILED, "static initializers are not supported");
    }
    if (strncmp(section->sectname, "__eh_frame", sizeof section->sectname) == 0) __register_frame(start);
}

static void load_segment(const struct segment_command_64 *segment) {
    if (segment_count > IMMEDIATE_MASK || segment->vmaddr + segment->vmsize > LINK_ADDRESS + IMAGE_BYTES_MAX)
        errx(LOADER_FAILED, "the program is too large");
    uintptr_t start = segment->vmaddr + image.slide;
    segments[segment_count++] = start;
    if (segment->filesize > 0) memcpy((void *)start, file + segment->fileoff, segment->filesize);
    for (uint32_t i = 0; i < segment->nsects; i++) load_section(&segment->sections[i]);
}

static uint64_t read_uleb128(const uint8_t **cursor) {
    uint64_t value = 0;
    for (int shift = 0;; shift += 7) {
        uint8_t byte = *(*cursor)++;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) return value;
    }
}

// Adds the slide to each pointer into the image.
static void rebase(struct file_range instructions) {
    const uint8_t *cursor = file + instructions.offset, *end = cursor + instructions.size;
    uintptr_t address = 0;
    while (cursor < end) {
        uint8_t opcode = *cursor & OPCODE_MASK, immediate = *cursor & IMMEDIATE_MASK;
        uint64_t count = 0, skip = 0;
        cursor++;
        switch (opcode) {
        case REBASE_OPCODE_DONE:
        case REBASE_OPCODE_SET_TYPE_IMM:
            break;
        case REBASE_OPCODE_SET_SEGMENT_AND_OFFSET_ULEB:
            address = segments[immediate] + read_uleb128(&cursor);
            break;
        case REBASE_OPCODE_ADD_ADDR_ULEB:
            address += read_uleb128(&cursor);
            break;
        case REBASE_OPCODE_ADD_ADDR_IMM_SCALED:
            address += immediate * sizeof(uintptr_t);
            break;
        case REBASE_OPCODE_DO_REBASE_IMM_TIMES:
            count = immediate;
            break;
        case REBASE_OPCODE_DO_REBASE_ULEB_TIMES:
            count = read_uleb128(&cursor);
            break;
        case REBASE_OPCODE_DO_REBASE_ADD_ADDR_ULEB:
            count = 1;
            skip = read_uleb128(&cursor);
            break;
        case REBASE_OPCODE_DO_REBASE_ULEB_TIMES_SKIPPING_ULEB:
            count = read_uleb128(&cursor);
            skip = read_uleb128(&cursor);
            break;
        default:
            errx(LOADER_FAILED, "rebase opcode %#x is not supported", opcode);
        }
        for (; count > 0; count--, address += sizeof(uintptr_t) + skip) *(uintptr_t *)address += image.slide;
    }
}

// Points each import at its shim.
static void bind(struct file_range instructions) {
    const uint8_t *cursor = file + instructions.offset, *end = cursor + instructions.size;
    uintptr_t address = 0;
    void *function = NULL;
    while (cursor < end) {
        uint8_t opcode = *cursor & OPCODE_MASK, immediate = *cursor & IMMEDIATE_MASK;
        uint64_t count = 0, skip = 0;
        cursor++;
        switch (opcode) {
        // Among the lazy bindings, DONE ends only one entry. All imports come from one library, and are pointers.
        case BIND_OPCODE_DONE:
        case BIND_OPCODE_SET_DYLIB_ORDINAL_IMM:
        case BIND_OPCODE_SET_DYLIB_SPECIAL_IMM:
        case BIND_OPCODE_SET_TYPE_IMM:
            break;
        case BIND_OPCODE_SET_SYMBOL_TRAILING_FLAGS_IMM: {
            // Mach-O prefixes the name of a C function with an underscore.
            const char *symbol = (const char *)cursor;
            function = resolve_import(symbol[0] == '_' ? symbol + 1 : symbol);
            cursor += strlen(symbol) + 1;
            break;
        }
        case BIND_OPCODE_SET_SEGMENT_AND_OFFSET_ULEB:
            address = segments[immediate] + read_uleb128(&cursor);
            break;
        case BIND_OPCODE_ADD_ADDR_ULEB:
            address += read_uleb128(&cursor);
            break;
        case BIND_OPCODE_DO_BIND:
            count = 1;
            break;
        case BIND_OPCODE_DO_BIND_ADD_ADDR_ULEB:
            count = 1;
            skip = read_uleb128(&cursor);
            break;
        case BIND_OPCODE_DO_BIND_ADD_ADDR_IMM_SCALED:
            count = 1;
            skip = immediate * sizeof(void *);
            break;
        case BIND_OPCODE_DO_BIND_ULEB_TIMES_SKIPPING_ULEB:
            count = read_uleb128(&cursor);
            skip = read_uleb128(&cursor);
            break;
        default:
            errx(LOADER_FAILED, "bind opcode %#x is not supported", opcode);
        }
        for (; count > 0; count--, address += sizeof(void *) + skip) *(void **)address = function;
    }
}

int main(int argc, char **argv) {
    if (argc < 2) errx(LOADER_FAILED, "usage: loader PROGRAM [ARGUMENT...]");
    map_file(argv[1]);
    image.argc = argc - 1;
    image.argv = argv + 1;
    image.header = mmap(NULL, IMAGE_BYTES_MAX, PROT_READ | PROT_WRITE | PROT_EXEC,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (image.header == MAP_FAILED) err(LOADER_FAILED, "cannot reserve memory for the program");
    image.slide = (uintptr_t)image.header - LINK_ADDRESS;

    const struct mach_header_64 *header = (const void *)file;
    const struct load_command *command = (const void *)(header + 1);
    const struct dyld_info_command *fixups = NULL;
    const struct entry_point_command *entry = NULL;
    for (uint32_t i = 0; i < header->ncmds; i++) {
        if (command->cmd == LC_SEGMENT_64) load_segment((const void *)command);
        if (command->cmd == LC_DYLD_INFO_ONLY) fixups = (const void *)command;
        if (command->cmd == LC_MAIN) entry = (const void *)command;
        command = (const void *)((const uint8_t *)command + command->cmdsize);
    }
    if (!entry) errx(LOADER_FAILED, "the program has no entry point");
    if (!fixups) errx(LOADER_FAILED, "chained fixups are not supported");

    rebase(fixups->rebase);
    bind(fixups->bind);
    bind(fixups->lazy_bind);
    run_main((int (*)(int, char **))(image.header + entry->entryoff));
}
