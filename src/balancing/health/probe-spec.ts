import type { HealthCheckSpec, HealthCheckTls, HealthCheckType } from '#api';
import type { IpAddress } from '#base';

/** The types of health checks that send probes. */
export type ProbeType = Exclude<HealthCheckType, 'none'>;

/** What a probe sends and expects. */
export interface ProbeSpecOf<Type extends ProbeType> {
  readonly type: Type;
  /** The settings of the check type, as they are in the API. */
  readonly settings: NonNullable<HealthCheckSpec[Type]>;
  readonly tls?: TlsSettings | undefined;
}
export type ProbeSpec = { readonly [Type in ProbeType]: ProbeSpecOf<Type> }[ProbeType];

/** The TLS settings of a check, and the content of the objects that they refer to. */
export type TlsSettings = HealthCheckTls & { readonly fetched?: FetchedTls | undefined };

export interface FetchedTls {
  /** Changes with the content. `probeKey` uses it in place of the content, which is secret. */
  readonly revision: string;
  /** PEM. */
  readonly caBundle?: string | undefined;
  /** PEM. */
  readonly clientCertificate?: { readonly certificate: string; readonly key: string } | undefined;
}

/** The Secrets or ConfigMaps to which the TLS settings of a check refer. They are in the namespace of the check. */
export interface TlsReferences {
  readonly caBundle: HealthCheckTls['caBundleRef'];
  readonly clientCertificate: HealthCheckTls['clientCertificateRef'];
}

/** Returns the objects that must be fetched before the probe can run, or undefined if there are none. */
export function tlsReferences(tls: HealthCheckTls | undefined): TlsReferences | undefined {
  if (tls?.caBundleRef === undefined && tls?.clientCertificateRef === undefined) return undefined;
  return { caBundle: tls.caBundleRef, clientCertificate: tls.clientCertificateRef };
}

/** Where a probe goes. */
export interface Target {
  readonly ip: IpAddress;
  /** 0 for icmp. */
  readonly port: number;
  /**
   * Set for a probe that goes through IPVS, as a client would. Its firewall mark selects an IPVS service that has only
   * this real server.
   */
  readonly route?: MarkedRoute | undefined;
}

export interface MarkedRoute {
  readonly mark: number;
  /** The address of this director (DIP) from which the probe is sent. */
  readonly source: IpAddress;
  /** The only interface on which replies count. @default all */
  readonly linkIndex?: number | undefined;
}

/** What is sent, where to, and how often. Health checks for which all of this is equal share one probe. */
export interface Probe {
  readonly target: Target;
  readonly spec: ProbeSpec;
  readonly intervalMs: number;
  /** For the whole probe, from the first packet to the last byte that matters. */
  readonly timeoutMs: number;
  /** The pause after a failure that has not yet marked the server down. @default none: the interval applies */
  readonly retryDelayMs?: number | undefined;
}

/** Returns the longest time from the start of one probe to the start of the next, without jitter. */
export function maxProbePeriodMs({ intervalMs, timeoutMs, retryDelayMs }: Probe): number {
  const periodMs = timeoutMs > intervalMs ? timeoutMs + intervalMs : intervalMs;
  return retryDelayMs === undefined ? periodMs : Math.max(periodMs, timeoutMs + retryDelayMs);
}

/** Returns a key that two probes share exactly if they are equivalent. It contains no secret. */
export function probeKey({ target, spec, intervalMs, timeoutMs, retryDelayMs }: Probe): string {
  const { type, settings, tls } = spec;
  return JSON.stringify([
    target,
    type,
    settings,
    tls?.fetched?.revision,
    intervalMs,
    timeoutMs,
    retryDelayMs,
  ]);
}
