import { setFlagsFromString } from 'node:v8';

// Imported first, because V8 hardly returns memory once the heap has grown. Its defaults favour throughput over
// memory. With 1,000 services of 10 real servers these flags save 67 MB and make the start a few percent slower. V8
// reads both at each garbage collection, so they take effect in a running process.

/** Keeps the young generation at its initial size of 1 MB. */
setFlagsFromString('--semi-space-growth-factor=1');
/** Collects the old generation again after it has grown by this much. */
setFlagsFromString('--heap-growing-percent=15');
