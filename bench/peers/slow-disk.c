// Loaded with LD_PRELOAD, it makes every sync slower. The file in BENCH_SYNC_DELAY_FILE has the microseconds, and may change at any time.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static const volatile uint32_t *delay;
static int (*real_fsync)(int);
static int (*real_fdatasync)(int);
static int (*real_msync)(void *, size_t, int);

__attribute__((constructor)) static void load(void) {
    int file = open(getenv("BENCH_SYNC_DELAY_FILE"), O_RDONLY);
    delay = mmap(NULL, sizeof *delay, PROT_READ, MAP_SHARED, file, 0);
    if (delay == MAP_FAILED) abort();
    close(file);
    real_fsync = dlsym(RTLD_NEXT, "fsync");
    real_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
    real_msync = dlsym(RTLD_NEXT, "msync");
}

static int delayed(int result) {
    int error = errno;
    if (*delay > 0) usleep(*delay);
    errno = error;
    return result;
}

int fsync(int file) { return delayed(real_fsync(file)); }
int fdatasync(int file) { return delayed(real_fdatasync(file)); }
int msync(void *address, size_t bytes, int flags) { return delayed(real_msync(address, bytes, flags)); }
