/*
 * Preloaded into the lab kernel: makes it independent of the host's /dev/shm, and of the user who starts it.
 *
 * It is compiled by tcc without any header: the names below are those of the C library.
 */
extern long syscall(long number, ...);

#define SYS_open 2
#define SYS_fstat 5
#define SYS_lstat 6
#define SYS_getuid 102
#define SYS_memfd_create 319
#define MFD_CLOEXEC 1L
#define O_TMPFILE 020200000

/*
 * The kernel keeps its memory in an unnamed file (make_tempfile in arch/um/os-Linux/mem.c). A container's /dev/shm is too
 * small for that and mounted noexec, and a disk is slow. A memfd belongs to no mount.
 */
int open64(const char *path, int flags, int mode) {
  long file = (flags & O_TMPFILE) == O_TMPFILE ? syscall(SYS_memfd_create, "lab", MFD_CLOEXEC) : -1;
  return file >= 0 ? file : syscall(SYS_open, path, (long)flags, (long)mode);
}

struct status {
  long device, inode, links;
  unsigned mode, user, group;
};

/* The lab's files belong to the user who has unpacked them. keepalived and the product run only programs of root. */
static int show_as_root(long result, struct status *status) {
  if (result == 0 && status->user == syscall(SYS_getuid)) status->user = status->group = 0;
  return result;
}

int lstat64(const char *path, struct status *status) { return show_as_root(syscall(SYS_lstat, path, status), status); }

int fstat64(int file, struct status *status) { return show_as_root(syscall(SYS_fstat, (long)file, status), status); }
