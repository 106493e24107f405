import type { ProbeFunction, ProbeEnvironment } from './attempt.ts';
import { prepareDns } from './dns/probe-dns.ts';
import { prepareGrpc } from './grpc/probe-grpc.ts';
import { prepareHttp } from './http/probe-http.ts';
import { prepareIcmp } from './icmp/probe-icmp.ts';
import { prepareScript } from './script/probe-script.ts';
import { prepareSmtp } from './smtp/probe-smtp.ts';
import { prepareTcp } from './tcp/probe-tcp.ts';
import { prepareUdp } from './udp/probe-udp.ts';
import type { ProbeSpecOf, ProbeType } from '../probe-spec.ts';

/** How each type of health check is probed. CONTRIBUTING.md says how to add one. */
const probeTypes: {
  readonly [Type in ProbeType]: (spec: ProbeSpecOf<Type>, environment: ProbeEnvironment) => ProbeFunction;
} = {
  tcp: prepareTcp,
  http: prepareHttp,
  https: prepareHttp,
  grpc: prepareGrpc,
  udp: prepareUdp,
  dns: prepareDns,
  smtp: prepareSmtp,
  icmp: prepareIcmp,
  script: prepareScript,
};

/** Reads certificates, patterns and bytes once for all probes of a spec. */
export function prepareProbe<Type extends ProbeType>(
  spec: ProbeSpecOf<Type>,
  environment: ProbeEnvironment,
): ProbeFunction {
  return probeTypes[spec.type](spec, environment);
}
