/*
 * Preloaded into the kernel of lab tests: makes programs start with fewer page faults.
 *
 * At a fault in a mapped file, Linux maps the neighbouring pages too. User-Mode Linux 6.1 then tells the host of only
 * one (flush_tlb_page in arch/um/kernel/tlb.c), so each of the others still costs three round trips through ptrace. This
 * replaces that function with a flush of the whole block, which is always allowed. A kernel in which the functions are
 * not found stays as it is.
 *
 * It is compiled by tcc without any header: the names below are those of the C library.
 */
extern unsigned long getauxval(unsigned long type);
extern void *memmem(const void *text, unsigned long length, const void *part, unsigned long part_length);
extern unsigned long strlen(const char *text);
extern int strcmp(const char *one, const char *other);
extern int mprotect(void *address, unsigned long length, int protection);
extern char *program_invocation_short_name;

#define AT_PHDR 3
#define AT_PHNUM 5
#define PT_LOAD 1
#define PROT_READ_EXECUTE 5
#define PROT_ALL 7
#define PAGE 4096L
/* fault_around_bytes in mm/memory.c */
#define BLOCK (16 * PAGE)

struct segment {
  unsigned type, flags;
  long offset;
  char *address;
  long physical_address, file_length, length, alignment;
};

static void (*flush_tlb_range)(void *area, unsigned long start, unsigned long end);

static void flush_block(void *area, unsigned long address) {
  flush_tlb_range(area, address & -BLOCK, (address & -BLOCK) + BLOCK);
}

/* An entry of the kernel's table of exports has the address, followed by a pointer to the name. */
static void *find_export(const char *name) {
  struct segment *segments = (struct segment *)getauxval(AT_PHDR);
  for (int index = 0; index < getauxval(AT_PHNUM); index++) {
    struct segment *each = &segments[index];
    char *end = each->address + each->file_length;
    if (each->type != PT_LOAD) continue;
    for (char *text = each->address; (text = memmem(text, end - text, name, strlen(name) + 1)); text++) {
      void **pointer = memmem(each->address, each->file_length, &text, sizeof text);
      if (pointer) return pointer[-1];
    }
  }
  return 0;
}

/* flush_tlb_page is not exported, and follows flush_tlb_range. */
static char *find_flush_tlb_page(void) {
  int (*name_symbol)(char *name, char *address) = find_export("sprint_symbol_no_offset");
  static char name[1024];
  flush_tlb_range = find_export("flush_tlb_range");
  if (!name_symbol || !flush_tlb_range) return 0;
  for (char *at = (char *)flush_tlb_range; at < (char *)flush_tlb_range + 256; at++) {
    name_symbol(name, at);
    if (strcmp(name, "flush_tlb_page") == 0) return at;
  }
  return 0;
}

__attribute__((constructor)) static void replace_flush(void) {
  char *code = strcmp(program_invocation_short_name, "linux.uml") == 0 ? find_flush_tlb_page() : 0;
  void *page = (void *)((long)code & -PAGE);
  if (!code || mprotect(page, 2 * PAGE, PROT_ALL) != 0) return;
  /* movabs $flush_block, %rax; jmp *%rax */
  *(unsigned short *)code = 0xb848;
  *(void **)(code + 2) = flush_block;
  *(unsigned short *)(code + 10) = 0xe0ff;
  mprotect(page, 2 * PAGE, PROT_READ_EXECUTE);
}
