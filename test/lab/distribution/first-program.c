/*
 * First program of Debian's own kernel: loads the modules that stand beside it, mounts the lab's root, and
 * becomes the program that the kernel's command line names after "--".
 *
 * It is compiled at each boot by tcc, without any header or library: nothing but this file is there when it runs.
 */
__asm__(".globl _start\n"
        "_start: mov %rsp, %rdi; call begin\n"
        "call_kernel: mov %rdi, %rax; mov %rsi, %rdi; mov %rdx, %rsi; mov %rcx, %rdx; mov %r8, %r10; mov %r9, %r8; syscall; ret");
extern long call_kernel(long number, ...);

/* arch/x86/entry/syscalls/syscall_64.tbl */
#define WRITE 1L
#define OPEN 2L
#define EXECVE 59L
#define EXIT 60L
#define CHDIR 80L
#define CHROOT 161L
#define MOUNT 165L
#define FINIT_MODULE 313L

#define MS_RDONLY 1L
#define MS_MOVE 8192L
#define NONE 0L

/* The end of process 1 is a panic of the kernel, whose log then ends with this line. */
static void check(long result, const char *what) {
  if (result >= 0) return;
  long length = 0;
  while (what[length]) length++;
  call_kernel(WRITE, 2L, what, length);
  call_kernel(EXIT, 1L);
}

void begin(char **stack) {
  char **argv = stack + 1;
  char **environment = argv + (long)stack[0] + 1;
  char module[] = "/a.ko";
  for (long file; (file = call_kernel(OPEN, module, NONE)) >= 0; module[1]++)
    check(call_kernel(FINIT_MODULE, file, "", NONE), "lab: a module could not be loaded\n");
  check(call_kernel(MOUNT, "root", "/root", "virtiofs", MS_RDONLY, NONE), "lab: the host's file system did not appear\n");
  check(call_kernel(MOUNT, "dev", "/root/dev", "devtmpfs", NONE, NONE), "lab: /dev could not be mounted\n");
  check(call_kernel(CHDIR, "/root"), "lab: no new root\n");
  check(call_kernel(MOUNT, ".", "/", NONE, MS_MOVE, NONE), "lab: the root could not be moved\n");
  check(call_kernel(CHROOT, "."), "lab: the root could not be changed\n");
  check(call_kernel(EXECVE, argv[1], argv + 1, environment), "lab: the lab's init could not be run\n");
}
