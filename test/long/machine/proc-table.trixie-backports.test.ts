/** It has its own machine, because /proc/net/ip_vs can skip services while other network namespaces have some. */
import '../../kernel/ipvs-proc-table.test.ts';
