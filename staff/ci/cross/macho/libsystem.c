// Shims for the functions of libSystem that a test program calls, on top of glibc.
//
// A shim translates Apple's constants and structures, as far as std and labrpc use them. To support another function,
// add it to one of the three tables at the end.

#define _GNU_SOURCE
#include "libsystem.h"

#include <dlfcn.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LENGTH(array) (sizeof(array) / sizeof *(array))
#define NANOS_PER_SECOND 1000000000ul

#define APPLE_CLOCK_REALTIME 0
#define APPLE_CLOCK_UPTIME_RAW 8
#define APPLE_ETIMEDOUT 60
#define APPLE_MAP_ANON 0x1000
#define APPLE_SC_NPROCESSORS_ONLN 58
#define APPLE_SC_PAGESIZE 29
#define DISPATCH_TIME_FOREVER UINT64_MAX

// Thread-local storage

// The program's thread-local variables.
__thread uint8_t tls_block[1 << 16] __attribute__((aligned(64)));

// Returns the address of the variable whose descriptor is in rdi. The descriptor's third word is the variable's offset.
// Callers expect every register but rax to be preserved, so this cannot be written in C.
void tlv_get_address(void);
__asm__(".pushsection .text\n"
        "tlv_get_address:\n"
        "    mov %fs:0, %rax\n"
        "    lea tls_block@tpoff(%rax), %rax\n"
        "    add 16(%rdi), %rax\n"
        "    ret\n"
        ".popsection");

static __thread struct destructor {
    void (*function)(void *);
    void *argument;
} destructors[64];
static __thread size_t destructor_count;

static void initialize_tls(void) {
    if (image.tls_size > sizeof tls_block) errx(LOADER_FAILED, "the program has too much thread-local data");
    memcpy(tls_block, image.tls_template, image.tls_size);
}

static void tlv_atexit(void (*function)(void *), void *argument) {
    if (destructor_count == LENGTH(destructors)) errx(LOADER_FAILED, "a thread has too many destructors");
    destructors[destructor_count++] = (struct destructor){function, argument};
}

static void run_tls_destructors(void) {
    while (destructor_count > 0) {
        struct destructor last = destructors[--destructor_count];
        last.function(last.argument);
    }
}

// The process and its threads

static _Noreturn void shim_exit(int code) {
    run_tls_destructors();
    _exit(code);
}

void run_main(int (*entry)(int, char **)) {
    initialize_tls();
    shim_exit(entry(image.argc, image.argv));
}

struct thread_start {
    void *(*function)(void *);
    void *argument;
};

static void *run_thread(void *allocated) {
    struct thread_start start = *(struct thread_start *)allocated;
    free(allocated);
    initialize_tls();
    void *result = start.function(start.argument);
    run_tls_destructors();
    return result;
}

static int shim_pthread_create(pthread_t *thread, pthread_attr_t *attributes, void *(*function)(void *),
                               void *argument) {
    struct thread_start *start = malloc(sizeof *start);
    *start = (struct thread_start){function, argument};
    return pthread_create(thread, attributes, run_thread, start);
}

struct stack {
    void *bottom;
    size_t size;
};

static struct stack stack_of(pthread_t thread) {
    struct stack stack;
    pthread_attr_t attributes;
    pthread_getattr_np(thread, &attributes);
    pthread_attr_getstack(&attributes, &stack.bottom, &stack.size);
    pthread_attr_destroy(&attributes);
    return stack;
}

static void *pthread_get_stackaddr_np(pthread_t thread) {
    struct stack stack = stack_of(thread);
    return (uint8_t *)stack.bottom + stack.size;
}

static size_t pthread_get_stacksize_np(pthread_t thread) { return stack_of(thread).size; }

static int pthread_threadid_np(pthread_t, uint64_t *id) {
    *id = gettid();
    return 0;
}

// Synchronization

// Apple's types begin with a signature, and the rest is initially zero. glibc's mutex fits into that rest, but its
// condition variable does not.
struct apple_mutex {
    long signature;
    pthread_mutex_t inner;
};

struct apple_cond {
    long signature;
    // A futex that counts the notifications.
    _Atomic uint32_t sequence;
};

static int mutex_lock(struct apple_mutex *mutex) { return pthread_mutex_lock(&mutex->inner); }
static int mutex_trylock(struct apple_mutex *mutex) { return pthread_mutex_trylock(&mutex->inner); }
static int mutex_unlock(struct apple_mutex *mutex) { return pthread_mutex_unlock(&mutex->inner); }

// This also serves as `pthread_cond_signal`, since spurious wake-ups are allowed.
static int cond_broadcast(struct apple_cond *cond) {
    cond->sequence++;
    syscall(SYS_futex, &cond->sequence, FUTEX_WAKE, INT_MAX);
    return 0;
}

static int cond_wait_on_futex(struct apple_cond *cond, struct apple_mutex *mutex, int operation,
                              struct timespec *time) {
    uint32_t sequence = cond->sequence;
    mutex_unlock(mutex);
    long result = syscall(SYS_futex, &cond->sequence, operation, sequence, time, NULL, FUTEX_BITSET_MATCH_ANY);
    bool timed_out = result != 0 && errno == ETIMEDOUT;
    mutex_lock(mutex);
    return timed_out ? APPLE_ETIMEDOUT : 0;
}

static int cond_wait(struct apple_cond *cond, struct apple_mutex *mutex) {
    return cond_wait_on_futex(cond, mutex, FUTEX_WAIT, NULL);
}

static int cond_wait_for(struct apple_cond *cond, struct apple_mutex *mutex, struct timespec *timeout) {
    return cond_wait_on_futex(cond, mutex, FUTEX_WAIT, timeout);
}

static int cond_wait_until(struct apple_cond *cond, struct apple_mutex *mutex, struct timespec *deadline) {
    return cond_wait_on_futex(cond, mutex, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, deadline);
}

static sem_t *dispatch_semaphore_create(long value) {
    sem_t *semaphore = malloc(sizeof *semaphore);
    sem_init(semaphore, 0, value);
    return semaphore;
}

// Returns a deadline in nanoseconds since 1970. std always passes DISPATCH_TIME_NOW as the first argument.
static uint64_t dispatch_time(uint64_t, int64_t nanos) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec * NANOS_PER_SECOND + now.tv_nsec + nanos;
}

static long dispatch_semaphore_wait(sem_t *semaphore, uint64_t deadline) {
    if (deadline == DISPATCH_TIME_FOREVER) return sem_wait(semaphore);
    return sem_timedwait(semaphore, &(struct timespec){deadline / NANOS_PER_SECOND, deadline % NANOS_PER_SECOND});
}

// Time and memory

static int shim_clock_gettime(int clock, struct timespec *time) {
    if (clock == APPLE_CLOCK_REALTIME) return clock_gettime(CLOCK_REALTIME, time);
    if (clock == APPLE_CLOCK_UPTIME_RAW) return clock_gettime(CLOCK_MONOTONIC, time);
    errx(LOADER_FAILED, "clock %d has no shim", clock);
}

static long shim_sysconf(int name) {
    if (name == APPLE_SC_PAGESIZE) return sysconf(_SC_PAGESIZE);
    if (name == APPLE_SC_NPROCESSORS_ONLN) return sysconf(_SC_NPROCESSORS_ONLN);
    errx(LOADER_FAILED, "sysconf(%d) has no shim", name);
}

static void *shim_mmap(void *address, size_t size, int protection, int flags, int descriptor, off_t offset) {
    int common = flags & (MAP_SHARED | MAP_PRIVATE | MAP_FIXED);
    return mmap(address, size, protection, common | (flags & APPLE_MAP_ANON ? MAP_ANONYMOUS : 0), descriptor, offset);
}

static void shim_arc4random_buf(void *buffer, size_t size) {
    if (getrandom(buffer, size, 0) != (ssize_t)size) err(LOADER_FAILED, "getrandom");
}

static void memset_pattern16(uint8_t *buffer, const uint8_t *pattern, size_t size) {
    for (size_t i = 0; i < size; i++) buffer[i] = pattern[i % 16];
}

// Files, which only a backtrace needs: it reads line numbers from the program and its object files.

// The fields of Apple's `struct stat` that are filled in.
struct apple_stat {
    uint32_t device;
    uint16_t mode;
    uint8_t before_size[90];
    int64_t size;
    uint8_t after_size[40];
};

static int shim_open(const char *path, int flags) {
    if ((flags & O_ACCMODE) != O_RDONLY) errx(LOADER_FAILED, "cannot open %s: writing has no shim", path);
    return open(path, O_RDONLY);
}

static int shim_fstat(int descriptor, struct apple_stat *result) {
    struct stat status;
    if (fstat(descriptor, &status) != 0) return -1;
    *result = (struct apple_stat){.mode = status.st_mode, .size = status.st_size};
    return 0;
}

// A backtrace looks for a .dSYM folder, and libtest for a terminfo file. Both do without.
static void *shim_opendir(void) {
    errno = ENOENT;
    return NULL;
}

static int shim_stat(void) {
    errno = ENOENT;
    return -1;
}

// glibc's own function returns a pointer.
static int shim_strerror_r(int code, char *buffer, size_t size) {
    snprintf(buffer, size, "%s", strerror(code));
    return 0;
}

// dyld

static int *get_argc(void) { return &image.argc; }
static char ***get_argv(void) { return &image.argv; }
static char ***get_environ(void) { return &environ; }
static uint32_t image_count(void) { return 1; }
static const char *image_name(void) { return image.argv[0]; }
static void *image_header(void) { return image.header; }
static uintptr_t image_slide(void) { return image.slide; }

static void *find_function(const char *name);
static void *shim_dlsym(void *, const char *name) { return find_function(name); }

// Symbol resolution

static const struct {
    const char *name;
    void *function;
} SHIMS[] = {
    {"_NSGetArgc", get_argc},
    {"_NSGetArgv", get_argv},
    {"_NSGetEnviron", get_environ},
    {"__bzero", bzero},
    {"__error", __errno_location},
    {"_dyld_get_image_header", image_header},
    {"_dyld_get_image_name", image_name},
    {"_dyld_get_image_vmaddr_slide", image_slide},
    {"_dyld_image_count", image_count},
    {"_tlv_atexit", tlv_atexit},
    {"_tlv_bootstrap", tlv_get_address},
    {"arc4random_buf", shim_arc4random_buf},
    {"clock_gettime", shim_clock_gettime},
    {"close$NOCANCEL", close},
    {"dispatch_release", free},
    {"dispatch_semaphore_create", dispatch_semaphore_create},
    {"dispatch_semaphore_signal", sem_post},
    {"dispatch_semaphore_wait", dispatch_semaphore_wait},
    {"dispatch_time", dispatch_time},
    {"dlsym", shim_dlsym},
    {"exit", shim_exit},
    {"fstat$INODE64", shim_fstat},
    {"memset_pattern16", memset_pattern16},
    {"mmap", shim_mmap},
    {"open", shim_open},
    {"opendir$INODE64", shim_opendir},
    {"pthread_cond_broadcast", cond_broadcast},
    {"pthread_cond_signal", cond_broadcast},
    {"pthread_cond_timedwait", cond_wait_until},
    {"pthread_cond_timedwait_relative_np", cond_wait_for},
    {"pthread_cond_wait", cond_wait},
    {"pthread_create", shim_pthread_create},
    {"pthread_get_stackaddr_np", pthread_get_stackaddr_np},
    {"pthread_get_stacksize_np", pthread_get_stacksize_np},
    {"pthread_mutex_lock", mutex_lock},
    {"pthread_mutex_trylock", mutex_trylock},
    {"pthread_mutex_unlock", mutex_unlock},
    {"pthread_threadid_np", pthread_threadid_np},
    {"stat$INODE64", shim_stat},
    {"strerror_r", shim_strerror_r},
    {"sysconf", shim_sysconf},
};

// Functions that have a compatible ABI in glibc, libm or libgcc.
static const char *const FORWARDED[] = {
    "_Unwind_Backtrace", "_Unwind_DeleteException", "_Unwind_GetCFA", "_Unwind_GetDataRelBase", "_Unwind_GetIP",
    "_Unwind_GetIPInfo", "_Unwind_GetLanguageSpecificData", "_Unwind_GetRegionStart", "_Unwind_GetTextRelBase",
    "_Unwind_RaiseException", "_Unwind_Resume", "_Unwind_SetGR", "_Unwind_SetIP", "abort", "calloc", "ceil", "floor",
    "fmod", "free", "getcwd", "getenv", "getpid", "getppid", "isatty", "lseek", "malloc", "memcmp", "memcpy",
    "memmove", "memset", "mprotect", "munmap", "nanosleep", "poll", "posix_memalign", "pthread_attr_destroy",
    "poll", "pthread_attr_init", "pthread_attr_setstacksize", "pthread_detach", "pthread_join", "pthread_self", "read",
    "realloc", "round", "sched_yield", "strlen", "write", "writev",
};

// Functions that do nothing and succeed. As a result, the program has no signal handlers.
static const char *const IGNORED[] = {
    "fcntl", "pthread_cond_destroy", "pthread_mutex_destroy", "pthread_mutex_init", "pthread_mutexattr_destroy",
    "pthread_mutexattr_init", "pthread_mutexattr_settype", "pthread_setname_np", "sigaction", "sigaltstack", "signal",
};

static long succeed(void) { return 0; }

static bool contains(const char *const *names, size_t count, const char *name) {
    for (size_t i = 0; i < count; i++)
        if (strcmp(names[i], name) == 0) return true;
    return false;
}

static void *find_function(const char *name) {
    for (size_t i = 0; i < LENGTH(SHIMS); i++)
        if (strcmp(SHIMS[i].name, name) == 0) return SHIMS[i].function;
    if (contains(FORWARDED, LENGTH(FORWARDED), name)) return dlsym(RTLD_DEFAULT, name);
    return contains(IGNORED, LENGTH(IGNORED), name) ? succeed : NULL;
}

static _Noreturn void report_missing(const char *name) { errx(LOADER_FAILED, "%s has no shim in libsystem.c", name); }

// Generates a function that calls `report_missing(name)`. A program imports many functions that it never calls.
static void *make_trap(const char *name) {
    struct __attribute__((packed)) trap {
        uint8_t mov_rdi[2];
        const char *argument;
        uint8_t mov_rax[2];
        void *function;
        uint8_t jmp_rax[2];
    } *trap = mmap(NULL, sizeof *trap, PROT_READ | PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (trap == MAP_FAILED) err(LOADER_FAILED, "mmap");
    *trap = (struct trap){{0x48, 0xbf}, name, {0x48, 0xb8}, report_missing, {0xff, 0xe0}};
    return trap;
}

void *resolve_import(const char *name) {
    void *function = find_function(name);
    return function ? function : make_trap(name);
}
