/** The lab tests that read the kernel's own formats, or depend on what it does with addresses and interfaces. */
import '../../kernel/ipvs-proc-table.test.ts';
import '../../kernel/host-losses.test.ts';
