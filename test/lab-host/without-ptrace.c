/* Runs its arguments under a seccomp filter that refuses ptrace, as a strict container does. It needs no header or library. */
__asm__(".globl _start\n"
        "_start: mov %rsp, %rdi; call begin\n"
        "call_kernel: mov %rdi, %rax; mov %rsi, %rdi; mov %rdx, %rsi; mov %rcx, %rdx; xor %r10, %r10; xor %r8, %r8; syscall; ret");
extern long call_kernel(long number, ...);

static struct { short code; char if_true, if_false; unsigned value; } steps[] = {
    {0x20, 0, 0, 0},          /* Load the number of the system call. */
    {0x15, 0, 1, 101},        /* Is it ptrace? */
    {0x06, 0, 0, 0x00050001}, /* Then return EPERM. */
    {0x06, 0, 0, 0x7fff0000}, /* Allow the others. */
};
static struct { short count; void *steps; } filter = {4, steps};

void begin(char **stack) {
  call_kernel(157L, 38L, 1L, 0L);      /* prctl(PR_SET_NO_NEW_PRIVS) */
  call_kernel(157L, 22L, 2L, &filter); /* prctl(PR_SET_SECCOMP) */
  call_kernel(59L, stack[2], stack + 2, stack + 2 + (long)stack[0]); /* execve */
  call_kernel(60L, 127L);                                            /* exit */
}
