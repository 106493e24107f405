/*
 * Preloaded into the lab kernel: lets User-Mode Linux run on processors whose register state is larger than it knows.
 *
 * User-Mode Linux 6.1 keeps the first 2,696 bytes of the extended register state of each process. The host's kernel
 * takes the whole state or nothing (xstateregs_set in arch/x86/kernel/fpu/regset.c), which is 11,008 bytes where the
 * processor has AMX. So a shorter state is laid over the beginning of the present one, and the whole is written.
 *
 * User-Mode Linux reads the state after each system call and page fault of a program, and writes it before the program
 * goes on. Around a page fault it does both twice. So the state is read once for each stop, and written only when the
 * program goes on with a state that it does not have yet. That makes a system call in the lab cost half.
 *
 * It is compiled by tcc, without any header or library: the names below are those of the C library.
 */
struct iovec {
  void *base;
  unsigned long length;
};
extern void *dlsym(void *handle, const char *name);
extern void *memcpy(void *to, const void *from, unsigned long length);
extern int memcmp(const void *one, const void *other, unsigned long length);

#define RTLD_NEXT ((void *)-1L)
#define PTRACE_GETREGS 12
#define PTRACE_SETREGS 13
#define PTRACE_CONT 7
#define PTRACE_GETSIGINFO 0x4202
#define PTRACE_GETREGSET 0x4204
#define PTRACE_SETREGSET 0x4205
#define NT_X86_XSTATE 0x202
#define SIGSEGV 11

/* Not on the stack: the lab kernel's stacks are small. One thread is enough, since it has one processor. */
static char whole[65536];
static unsigned long whole_length;
/* What the process has that was asked last, as long as it stands still. */
static char present[65536];
static unsigned long present_length;
static int present_process;
/* The process whose page fault is being fetched by a signal handler of User-Mode Linux (get_skas_faultinfo). */
static int faulting_process;

static long (*host)(int, int, void *, void *);

static long read_state(int process, struct iovec *state) {
  if (process == present_process && state->length == present_length) {
    memcpy(state->base, present, present_length);
    return 0;
  }
  long result = host(PTRACE_GETREGSET, process, (void *)NT_X86_XSTATE, state);
  present_process = 0;
  if (result == 0 && state->length <= sizeof present) {
    memcpy(present, state->base, state->length);
    present_length = state->length;
    present_process = process;
  }
  return result;
}

static long write_state(int process, struct iovec *given) {
  struct iovec all = {whole, sizeof whole};
  /* This write undoes the handler. The program's own state is written again before it goes on. */
  if (process == faulting_process) {
    faulting_process = 0;
    return 0;
  }
  if (process == present_process && given->length == present_length &&
      memcmp(given->base, present, present_length) == 0)
    return 0;
  present_process = 0;
  if (given->length != whole_length && host(PTRACE_GETREGSET, process, (void *)NT_X86_XSTATE, &all) == 0) {
    whole_length = all.length;
    if (given->length < all.length) {
      memcpy(whole, given->base, given->length);
      return host(PTRACE_SETREGSET, process, (void *)NT_X86_XSTATE, &all);
    }
  }
  return host(PTRACE_SETREGSET, process, (void *)NT_X86_XSTATE, given);
}

long ptrace(int request, int process, void *address, void *data) {
  if (!host) host = dlsym(RTLD_NEXT, "ptrace");
  if (address == (void *)NT_X86_XSTATE) {
    if (request == PTRACE_GETREGSET) return read_state(process, data);
    if (request == PTRACE_SETREGSET) return write_state(process, data);
  }
  faulting_process = request == PTRACE_CONT && data == (void *)SIGSEGV ? process : 0;
  /* Whatever else is asked may let it run. */
  if (request != PTRACE_GETREGS && request != PTRACE_SETREGS && request != PTRACE_GETSIGINFO) present_process = 0;
  return host(request, process, address, data);
}
