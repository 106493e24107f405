/** LVS_SEEDS names other seeds, such as 20,21,22. */
import { testSeed } from '../../unit/admin/import/behaviour/test-seed.ts';

for (const seed of (process.env['LVS_SEEDS'] ?? '10,12').split(',')) testSeed(Number(seed));
