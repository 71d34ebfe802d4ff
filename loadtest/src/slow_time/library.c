// The library that every process of a run in slow time preloads. It scales clocks, sleeps, timeouts and the duration of a sync by the
// factor in the file that SLOW_TIME_CLOCK names. CPU-time clocks and the kernel's own timers are not scaled, so CPU use is
// in virtual cores.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL
// Longer times are cut to this, which keeps their sums and conversions in range.
#define FOREVER (INT64_MAX / 2)
#define NEXT(name) ({ static __typeof__(name) *next; if (!next) next = dlsym(RTLD_NEXT, #name); next; })

// `clock.rs` writes these two structures, and explains their fields.
struct change { int64_t real_ns, virtual_ns; double before, after; };
struct control { uint8_t latest, padding[7]; int64_t wall_offset_ns, full_factor; struct change changes[256]; };

static const struct control *control;

// The constructor of another library may read a clock before this library's would have run, so the first use maps the file.
static const struct control *shared(void) {
    const struct control *mapped = __atomic_load_n(&control, __ATOMIC_ACQUIRE);
    if (mapped) return mapped;
    const char *path = getenv("SLOW_TIME_CLOCK");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    mapped = mmap(NULL, sizeof(struct control), PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) {
        perror("slow time: cannot map SLOW_TIME_CLOCK");
        _exit(1);
    }
    close(file);
    __atomic_store_n(&control, mapped, __ATOMIC_RELEASE);
    return mapped;
}

__attribute__((constructor)) static void map_before_main(void) { shared(); }

static int64_t to_ns(const struct timespec *time) {
    return time->tv_sec >= FOREVER / SECOND ? FOREVER : time->tv_sec * SECOND + time->tv_nsec;
}

static struct timespec from_ns(int64_t ns) { return (struct timespec){ns / SECOND, ns % SECOND}; }
static int64_t multiply(int64_t ns, double factor) { return ns <= 0 ? 0 : ns * factor >= FOREVER ? FOREVER : ns * factor; }

static int64_t real_now(clockid_t clock) {
    struct timespec time;
    NEXT(clock_gettime)(clock, &time);
    return to_ns(&time);
}

struct reading { int64_t virtual_ns; double factor; };

static struct reading read_clock(void) {
    const struct control *clock = shared();
    uint8_t latest;
    int64_t real_ns;
    // A thread that is preempted here must not apply a much later change to its earlier reading.
    do {
        latest = __atomic_load_n(&clock->latest, __ATOMIC_ACQUIRE);
        real_ns = real_now(CLOCK_MONOTONIC);
    } while (latest != __atomic_load_n(&clock->latest, __ATOMIC_ACQUIRE));
    struct change change = clock->changes[latest];
    double factor = real_ns < change.real_ns ? change.before : change.after;
    return (struct reading){change.virtual_ns + (int64_t)((real_ns - change.real_ns) / factor), factor};
}

static int64_t stretch(int64_t ns) { return multiply(ns, read_clock().factor); }
static struct timespec shrink(const struct timespec *time) { return from_ns(to_ns(time) / read_clock().factor); }

// Rounds up, so that the caller does not wake before its deadline and poll again.
static int stretch_ms(int ms) {
    if (ms <= 0) return ms;
    int64_t real_ms = (stretch(ms * 1000000LL) + 999999) / 1000000;
    return real_ms > INT_MAX ? INT_MAX : real_ms;
}

// On a saturated machine, the harness may publish a change after it was due. The clock then pauses instead of stepping back.
static int64_t never_earlier(int64_t ns) {
    static int64_t highest_ns;
    int64_t seen_ns = __atomic_load_n(&highest_ns, __ATOMIC_RELAXED);
    while (seen_ns < ns && !__atomic_compare_exchange_n(&highest_ns, &seen_ns, ns, 1, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {}
    return seen_ns < ns ? ns : seen_ns;
}

static int64_t virtual_now(clockid_t clock) {
    int is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    return never_earlier(read_clock().virtual_ns) + (is_wall ? shared()->wall_offset_ns : 0);
}

static struct timespec real_deadline(clockid_t clock, const struct timespec *deadline) {
    int64_t remaining_ns = stretch(to_ns(deadline) - virtual_now(clock));
    return from_ns(real_now(clock) + remaining_ns);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID) return NEXT(clock_gettime)(clock, time);
    *time = from_ns(virtual_now(clock));
    return 0;
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
    (void)zone;
    int64_t ns = virtual_now(CLOCK_REALTIME);
    *time = (struct timeval){ns / SECOND, ns % SECOND / 1000};
    return 0;
}

time_t time(time_t *result) {
    time_t seconds = virtual_now(CLOCK_REALTIME) / SECOND;
    if (result) *result = seconds;
    return seconds;
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *request, struct timespec *remaining) {
    struct timespec real = flags & TIMER_ABSTIME ? real_deadline(clock, request) : from_ns(stretch(to_ns(request)));
    int result = NEXT(clock_nanosleep)(clock, flags, &real, remaining);
    if (result && remaining && !(flags & TIMER_ABSTIME)) *remaining = shrink(remaining);
    return result;
}

int nanosleep(const struct timespec *request, struct timespec *remaining) {
    struct timespec real = from_ns(stretch(to_ns(request)));
    int result = NEXT(nanosleep)(&real, remaining);
    if (result && remaining) *remaining = shrink(remaining);
    return result;
}

int epoll_wait(int poller, struct epoll_event *events, int count, int ms) {
    return NEXT(epoll_wait)(poller, events, count, stretch_ms(ms));
}

int poll(struct pollfd *files, nfds_t count, int ms) { return NEXT(poll)(files, count, stretch_ms(ms)); }

int epoll_pwait(int poller, struct epoll_event *events, int count, int ms, const sigset_t *mask) {
    return NEXT(epoll_pwait)(poller, events, count, stretch_ms(ms), mask);
}

// jemalloc's background thread waits here. A condition variable does not reveal its clock, but only the wall clock is past 2001.
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    static __typeof__(pthread_cond_timedwait) *current;
    // On x86, `dlsym` may return an older version with another layout.
    if (!current) current = dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2") ?: NEXT(pthread_cond_timedwait);
    struct timespec real = real_deadline(deadline->tv_sec > 1000000000 ? CLOCK_REALTIME : CLOCK_MONOTONIC, deadline);
    return current(condition, mutex, &real);
}

// Rust's standard library and parking_lot wait through this function.
long syscall(long number, ...) {
    va_list list;
    long arguments[6];
    va_start(list, number);
    for (int i = 0; i < 6; i++) arguments[i] = va_arg(list, long);
    va_end(list);
    struct timespec real;
    int operation = arguments[1] & FUTEX_CMD_MASK;
    if (number == SYS_futex && (operation == FUTEX_WAIT || operation == FUTEX_WAIT_BITSET) && arguments[3]) {
        const struct timespec *timeout = (const struct timespec *)arguments[3];
        clockid_t clock = arguments[1] & FUTEX_CLOCK_REALTIME ? CLOCK_REALTIME : CLOCK_MONOTONIC;
        real = operation == FUTEX_WAIT ? from_ns(stretch(to_ns(timeout))) : real_deadline(clock, timeout);
        arguments[3] = (long)&real;
    }
    return NEXT(syscall)(number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], arguments[5]);
}

// A socket keeps its timeouts after the set-up, so they get the full factor.
int setsockopt(int socket, int level, int name, const void *value, socklen_t size) {
    if (level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO) && size == sizeof(struct timeval)) {
        const struct timeval *timeout = value;
        int64_t ns = multiply(to_ns(&(struct timespec){timeout->tv_sec, timeout->tv_usec * 1000}), shared()->full_factor);
        return NEXT(setsockopt)(socket, level, name, &(struct timeval){ns / SECOND, ns % SECOND / 1000}, size);
    }
    if (level == IPPROTO_TCP && name == TCP_USER_TIMEOUT && size == sizeof(int)) {
        int64_t ms = *(const int *)value * shared()->full_factor;
        return NEXT(setsockopt)(socket, level, name, &(int){ms > INT_MAX ? INT_MAX : ms}, size);
    }
    return NEXT(setsockopt)(socket, level, name, value, size);
}

// The files of both cgroup versions begin with the quota.
static int is_harness_quota(const char *path) {
    const char *name = strrchr(path, '/');
    if (!name || (strcmp(name, "/cpu.max") && strcmp(name, "/cpu.cfs_quota_us"))) return 0;
    const char *cgroup = memrchr(path, '/', name - path);
    return cgroup && !strncmp(cgroup, "/hubbub-bench-", strlen("/hubbub-bench-"));
}

// The kernel enforces `--node-cpu` in real cores. A node batches by its use of that quota, so it must read it in virtual ones.
int open64(const char *path, int flags, ...) {
    va_list list;
    va_start(list, flags);
    int file = NEXT(open64)(path, flags, va_arg(list, mode_t));
    va_end(list);
    if (file < 0 || (flags & O_ACCMODE) != O_RDONLY || !is_harness_quota(path)) return file;
    char text[64] = {0}, *rest;
    long long quota_us = pread(file, text, sizeof text - 1, 0) > 0 ? strtoll(text, &rest, 10) : 0;
    if (quota_us <= 0) return file;
    close(file);
    file = memfd_create("quota", MFD_CLOEXEC);
    dprintf(file, "%lld%s", quota_us * shared()->full_factor, rest);
    lseek(file, 0, SEEK_SET);
    return file;
}

// A disk must not become faster, or fewer writes would share a sync. The cap keeps waiting for a core from being multiplied.
static void finish_sync(int64_t start_ns) {
    int64_t took_ns = real_now(CLOCK_MONOTONIC) - start_ns;
    struct timespec rest = from_ns(multiply(took_ns < 1000000 ? took_ns : 1000000, read_clock().factor - 1));
    if (rest.tv_nsec > 0) NEXT(nanosleep)(&rest, NULL);
}

#define SYNC(call) \
    ({ int64_t start_ns = real_now(CLOCK_MONOTONIC); __auto_type result = call; if (result >= 0) finish_sync(start_ns); result; })

int fsync(int file) { return SYNC(NEXT(fsync)(file)); }
int fdatasync(int file) { return SYNC(NEXT(fdatasync)(file)); }

ssize_t pwrite64(int file, const void *bytes, size_t size, off64_t offset) {
    int is_synced = fcntl(file, F_GETFL) & O_DSYNC;
    return is_synced ? SYNC(NEXT(pwrite64)(file, bytes, size, offset)) : NEXT(pwrite64)(file, bytes, size, offset);
}
