/** More generated Ingresses than CI has time for. `LVS_FUZZ_SEED` and `LVS_FUZZ_RUNS` select others. */
import { testSeeds } from '../ingress-nginx/laws.ts';

const { LVS_FUZZ_SEED: first = 3, LVS_FUZZ_RUNS: runs = 15 } = process.env;

testSeeds(Array.from({ length: Number(runs) }, (_, index) => Number(first) + index));
