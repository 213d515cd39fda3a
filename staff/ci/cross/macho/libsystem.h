// The interface between the loader and its shims for libSystem, the C library of macOS.

#pragma once

#include <stddef.h>
#include <stdint.h>

// The exit code for a failure of the loader itself.
#define LOADER_FAILED 125

// The loaded program.
extern struct image {
    uint8_t *header;
    // The difference between the addresses in memory and those that the linker chose.
    uintptr_t slide;
    // The initial values of a thread's thread-local variables.
    const uint8_t *tls_template;
    size_t tls_size;
    int argc;
    char **argv;
} image;

// Returns the implementation of an imported function. If there is none, calling the result ends the process.
void *resolve_import(const char *name);

// Runs the program on this thread, and exits with its result.
_Noreturn void run_main(int (*entry)(int, char **));
