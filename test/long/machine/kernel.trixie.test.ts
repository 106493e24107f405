/** What this kernel does with addresses and interfaces. */
import '../../kernel/host-losses.test.ts';
