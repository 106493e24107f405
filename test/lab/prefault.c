/*
 * Preloaded into the programs of lab tests: makes Node.js start and allocate faster.
 *
 * A page fault in User-Mode Linux costs three round trips through ptrace, about 80 microseconds, and a start of Node.js has
 * 6,000 to 25,000 of them. Pages that are populated together and then handed to the host in one batch cost a tenth. So this
 * populates what Node.js is about to touch. It changes no result, only the resident size; other programs are left alone.
 *
 * It is compiled by tcc without any header: the names below are those of the C library.
 */
extern char *program_invocation_short_name;
extern int strcmp(const char *one, const char *other);
extern long syscall(long number, ...);
extern int mallopt(int parameter, int value);
extern void *malloc(unsigned long length);
extern void free(void *block);
extern char *sbrk(long increment);
extern unsigned long getauxval(unsigned long type);

#define SYS_write 1
#define SYS_open 2
#define SYS_close 3
#define SYS_mmap 9
#define SYS_madvise 28
#define O_WRONLY_CLOEXEC 02000001
#define PROT_READ_WRITE 3
#define MAP_PRIVATE_ANONYMOUS 0x22
#define MADV_POPULATE_READ 22
#define MADV_POPULATE_WRITE 23
#define M_TRIM_THRESHOLD -1
#define M_TOP_PAD -2
#define M_MMAP_THRESHOLD -3
#define M_ARENA_MAX -8
#define AT_PHDR 3
#define AT_PHNUM 5
#define PT_LOAD 1
#define PF_W 2

#define PAGE 4096L
#define MIB (1L << 20)
/* V8 aligns the pages of its heap to their size: it asks for nearly one more, and unmaps both ends. */
#define V8_PAGE (256L << 10)
#define V8_EXCESS (V8_PAGE - PAGE)

struct segment {
  unsigned type, flags;
  long offset, address, physical_address, file_length, length, alignment;
};

static int is_node;
static long populated_break;

static void populate(long from, long to, int how) {
  from &= -PAGE;
  if (to > from) syscall(SYS_madvise, from, to - from, how);
}

/* The host learns of new pages when the TLB is flushed. Clearing soft-dirty bits, which this kernel lacks, does only that. */
static void flush(void) {
  long file = syscall(SYS_open, "/proc/self/clear_refs", O_WRONLY_CLOEXEC);
  if (file < 0) return;
  syscall(SYS_write, file, "4", 1);
  syscall(SYS_close, file);
}

static void populate_malloc_heap(void) {
  long end = (long)sbrk(0);
  if (end - populated_break > 16 * MIB) populated_break = end - 4 * MIB;
  populate(populated_break, end, MADV_POPULATE_WRITE);
  populated_break = end;
}

void *mmap(void *address, long length, int protection, int flags, int file, long offset) {
  long start = syscall(SYS_mmap, address, length, (long)protection, (long)flags, (long)file, offset);
  int is_heap_page = protection == PROT_READ_WRITE && flags == MAP_PRIVATE_ANONYMOUS && length >= V8_PAGE + V8_EXCESS;
  if (is_node && is_heap_page && start != -1 && length <= 8 * MIB) {
    long page = (start + V8_EXCESS) & -V8_PAGE;
    populate(page, page + length - V8_EXCESS, MADV_POPULATE_WRITE);
    populate_malloc_heap();
    flush();
  }
  return (void *)start;
}

void *mmap64(void *address, long length, int protection, int flags, int file, long offset) {
  return mmap(address, length, protection, flags, file, offset);
}

__attribute__((constructor)) static void begin(void) {
  is_node = strcmp(program_invocation_short_name, "node") == 0;
  if (!is_node) return;
  /* One heap that grows in large steps and keeps its pages. */
  mallopt(M_ARENA_MAX, 1);
  mallopt(M_TOP_PAD, 3 * MIB);
  mallopt(M_MMAP_THRESHOLD, 16 * MIB);
  mallopt(M_TRIM_THRESHOLD, 64 * MIB);
  populated_break = (long)sbrk(0);
  free(malloc(MIB));
  populate_malloc_heap();
  struct segment *segments = (struct segment *)getauxval(AT_PHDR);
  for (int index = 0; index < getauxval(AT_PHNUM); index++) {
    struct segment *each = &segments[index];
    if (each->type == PT_LOAD)
      populate(each->address, each->address + each->length, each->flags & PF_W ? MADV_POPULATE_WRITE : MADV_POPULATE_READ);
  }
  flush();
}
