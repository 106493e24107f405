import { objectKey, type Reason } from '#base';
import {
  caCertificatesKey,
  lastGoodKey,
  listenerReportKey,
  describeMissing,
  type CertificateReport,
  type GatewayListener,
  type GatewayRecord,
} from '#cluster';
import {
  terminatesTls,
  findCertificateRefs,
  findClientCaRefs,
  findOwnCertificateRef,
  clientValidationOf,
  type AttachedListener,
  type CertificateRights,
} from '#gateway';
import { holds, type DesiredCondition } from './own-conditions.ts';

export interface CertificateWorld extends CertificateRights {
  /** The L7 switches' report on certificates, since only they read Secrets. */
  readonly report: Pick<CertificateReport, 'get'>;
}

/** What keeps a listener from presenting all of its certificates. */
export interface CertificateTrouble extends Pick<DesiredCondition, 'status' | 'reason' | 'message'> {
  /** Whether the listener has no usable certificate, and therefore accepts no clients. */
  readonly isWithout: boolean;
  /** Whether an object is missing that another controller may be about to create, as cert-manager does. */
  readonly isAwaited?: boolean;
}

/** Returns warnings about certificates that clients may reject, as text to append to another message. */
export function remarkOnCertificates(
  gateway: GatewayRecord,
  listener: GatewayListener,
  { report }: Pick<CertificateWorld, 'report'>,
): string {
  const remark = report.get(listenerReportKey(objectKey(gateway), listener.name));
  return remark === undefined ? '' : ` ${remark}`;
}

/** Returns undefined if the listener has all its certificates and CA certificates, or needs none. */
export function checkListenerCertificates(
  gateway: GatewayRecord,
  attached: Pick<AttachedListener, 'listener' | 'ingresses'>,
  world: CertificateWorld,
): CertificateTrouble | undefined {
  const troubles = [checkClientCas(gateway, attached.listener, world), checkServed(gateway, attached, world)];
  return (
    troubles.find((one) => one?.isWithout === true && one.status === 'False') ??
    troubles.find((one) => one?.isWithout) ??
    troubles.find((one) => one !== undefined)
  );
}

/** Returns undefined if the listener has all CA certificates that verify its clients, or needs none. */
export function checkClientCas(
  gateway: GatewayRecord,
  listener: GatewayListener,
  world: CertificateWorld,
): CertificateTrouble | undefined {
  if (clientValidationOf(gateway, listener) === undefined) return undefined;
  const refs = findClientCaRefs(gateway, listener, world);
  const troubles = refs.flatMap<Omit<CertificateTrouble, 'isWithout'>>((ref) =>
    typeof ref === 'string'
      ? (checkReported(
          caCertificatesKey(ref),
          world.report.get(caCertificatesKey(ref)),
          'InvalidCACertificateRef',
        ) ?? [])
      : [{ ...ref, status: 'False' as const }],
  );
  // While one is pending, the listener may still get a valid one.
  const worst = troubles.find(({ status }) => status === 'Unknown') ?? troubles[0];
  const message = troubles.map((trouble) => trouble.message).join(' ');
  return worst && { ...worst, message, isWithout: troubles.length === refs.length };
}

/** Returns the conditions of a Gateway about client certificates. They exist only with their settings. */
export function clientCertificateConditions(
  gateway: GatewayRecord,
  world: CertificateWorld,
): readonly DesiredCondition[] {
  const { validation, ports } = gateway.tls;
  const isInsecure = [validation, ...ports.map((one) => one.validation)].some((one) => one?.isOptional);
  const message = 'Clients without a valid certificate are served, because of AllowInsecureFallback.';
  const ofMode = isInsecure ? [holds('InsecureFrontendValidationMode', 'ConfigurationChanged', message)] : [];
  const own = findOwnCertificateRef(gateway, world);
  if (own === undefined) return ofMode;
  const trouble =
    typeof own === 'string'
      ? checkReported(`Secret ${own}`, world.report.get(own), 'InvalidClientCertificateRef')
      : { ...own, status: 'False' as const };
  const type = 'ResolvedRefs';
  return [
    ...ofMode,
    trouble
      ? { type, status: trouble.status, reason: trouble.reason, message: trouble.message }
      : holds(type, type, 'Its client certificate is found.'),
  ];
}

/** @param problem what the L7 switches report about the object */
function checkReported(
  object: string,
  problem: string | undefined,
  reason: Reason,
): Omit<CertificateTrouble, 'isWithout'> | undefined {
  if (problem === '') return undefined;
  return problem === undefined
    ? {
        status: 'Unknown',
        reason: 'Pending',
        message: `No L7 switch has reported yet whether it can use ${object}.`,
      }
    : { status: 'False', reason, message: problem, isAwaited: problem === describeMissing(object) };
}

/** Whether a listener takes all its certificates from Ingresses, and none asks for TLS. That needs no repair. */
export function isUnused({ listener, ingresses }: Pick<AttachedListener, 'listener' | 'ingresses'>): boolean {
  const { isForIngresses = false, certificateRefs = [] } = listener.tls ?? {};
  const hosts = (ingresses?.secrets.size ?? 0) + (ingresses?.passthroughRoutes?.size ?? 0);
  return terminatesTls(listener) && isForIngresses && certificateRefs.length === 0 && hosts === 0;
}

function checkServed(
  gateway: GatewayRecord,
  attached: Pick<AttachedListener, 'listener' | 'ingresses'>,
  { report, ...rights }: CertificateWorld,
): CertificateTrouble | undefined {
  const { listener, ingresses } = attached;
  if (!terminatesTls(listener) || isUnused(attached)) return undefined;
  const refs = findCertificateRefs(gateway, listener, rights);
  const isUsable = (secret: string): boolean =>
    report.get(secret) === '' || report.get(lastGoodKey(secret)) !== undefined;
  // The events of each Ingress report the problems of its own Secrets.
  const hasOthers =
    (ingresses?.passthroughRoutes?.size ?? 0) > 0 || [...(ingresses?.secrets.keys() ?? [])].some(isUsable);
  if (refs.length === 0 && !hasOthers) {
    const message = 'No Ingress has a usable certificate yet.';
    return { status: 'False', reason: 'InvalidCertificateRef', message, isWithout: true, isAwaited: true };
  }
  const troubles = refs.flatMap((ref): Omit<CertificateTrouble, 'isWithout'>[] => {
    if (ref.kind === 'invalid') return [{ status: 'False', reason: ref.reason, message: ref.message }];
    const trouble = checkReported(`Secret ${ref.secret}`, report.get(ref.secret), 'InvalidCertificateRef');
    return trouble === undefined ? [] : [trouble];
  });
  const worst = troubles.find(({ status }) => status === 'False') ?? troubles[0];
  if (worst === undefined) return undefined;
  const message = [...new Set(troubles.map((trouble) => trouble.message))].join(' ');
  const hasOwn = refs.some((ref) => ref.kind !== 'invalid' && isUsable(ref.secret));
  return { ...worst, message, isWithout: !hasOwn && !hasOthers };
}
