/**
 * capture: a sample of the TCP and SCTP connections that clients start.
 *
 * A filter in the kernel copies the headers of selected packets into a ring, and `ConnectionSampler` follows each
 * connection through them. The sample is drawn by a hash of the client's address and port, so it depends neither on the
 * outcome nor on the kernel's tables. Its work is bounded, and it records what it has missed. It changes no packet,
 * keeps no payload, and knows nothing of IPVS.
 */
export { ConnectionSampler, type SampleRequest, type SamplerOptions } from './connection-sampler.ts';
export type { Flow } from './flow-table.ts';
export { openPacketRing } from './packet-ring.ts';
