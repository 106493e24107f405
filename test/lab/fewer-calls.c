/*
 * Preloaded into the programs of lab tests, with prefault.c: spares Node.js two things that cost little on a host, and
 * much in User-Mode Linux. Other programs are left alone.
 *
 * It is compiled by tcc without any header: the names below are those of the C library.
 */
extern char *program_invocation_short_name;
extern char **environ;
extern int strcmp(const char *one, const char *other);
extern long syscall(long number, ...);
extern long pthread_self(void);
extern int __fork(void);
extern int *__errno_location(void);

#define SYS_clock_gettime 228
#define SYS_epoll_pwait 281
#define CLOCK_MONOTONIC 1

/* Of Node.js; 0 in other programs. */
static long main_thread;

__attribute__((constructor)) static void find_main_thread(void) {
  if (strcmp(program_invocation_short_name, "node") == 0) main_thread = pthread_self();
}

/*
 * Reading the clock is a system call here, and nearly every second one of Node.js. So its main thread reuses a reading
 * for a million cycles, less than a millisecond, unless it has waited since: the lab's clock skips waits.
 */
struct timespec {
  long seconds, nanoseconds;
};
static struct timespec reading;
static unsigned long read_at;

static unsigned long count_cycles(void) {
  unsigned low, high;
  __asm__ volatile("rdtsc" : "=a"(low), "=d"(high));
  return (unsigned long)high << 32 | low;
}

int clock_gettime(int clock, struct timespec *time) {
  if (clock != CLOCK_MONOTONIC || pthread_self() != main_thread) return syscall(SYS_clock_gettime, (long)clock, time);
  if (count_cycles() - read_at > 1000000) {
    syscall(SYS_clock_gettime, (long)clock, &reading);
    read_at = count_cycles();
  }
  *time = reading;
  return 0;
}

int epoll_pwait(int poller, void *events, int count, int timeout, void *mask) {
  long result = syscall(SYS_epoll_pwait, (long)poller, events, (long)count, (long)timeout, mask, 8L);
  if (timeout != 0) read_at = 0;
  return result;
}

/*
 * A fork maps each page of Node.js anew on the host, which doubles the cost of starting a small program. libuv waits for
 * the child's exec anyway, so a vfork does the same. Of the memory that they then share, the child changes only `environ`.
 */
static char **own_environment;

/* Returns the C library's fork, or 0 for a vfork. */
static void *before_fork(void) {
  if (pthread_self() != main_thread) return __fork;
  own_environment = environ;
  return 0;
}

static int after_vfork(int result) {
  environ = own_environment;
  if (result >= 0) return result;
  *__errno_location() = -result;
  return -1;
}

/* The child overwrites the stack, so the return address waits in a register. 58 is SYS_vfork. */
__asm__(".globl fork; .type fork, @function\n"
        "fork: push %rax; call before_fork; pop %rdx; test %rax, %rax; jz 1f; jmp *%rax\n"
        "1: pop %rdx; mov $58, %eax; syscall; push %rdx; mov %rax, %rdi; jmp after_vfork");
