/** These seeds have no scripts, whose starts take most of the time in the lab. test:long has others. */
import { testSeed } from '../unit/admin/import/behaviour/test-seed.ts';

// NAT with a sync group, connection sync and TCP_CHECK.
testSeed(75);
// DR with divided VIPs and HTTP_GET.
testSeed(150);
