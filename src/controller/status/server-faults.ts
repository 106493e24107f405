import { explainEndpoints, readRealServerStatus, readWarnings, type RealServerResource } from '#api';
import { memoize, type Problem } from '#base';
import { reasonsFromVirtualService, storedConditions } from './real-server-status.ts';

/** A problem of a RealServer, in the form in which the status of its VirtualService repeats it. */
export interface ServerFault extends Problem {
  /** Whether the only fault is that the RealServer has no pods, like a canary between two releases. */
  readonly isIdle?: boolean;
  /** What the user should do. @default the remedy of the reason */
  readonly remedy?: string | undefined;
}

/** Reads the problems of a RealServer from its status. Failed health checks come from the directors instead. */
export const faultsOfRealServer = memoize((realServer: RealServerResource): readonly ServerFault[] => {
  const conditions = storedConditions(realServer);
  const find = (type: string, status: string) =>
    conditions.filter((condition) => condition.type === type && condition.status === status);
  const [failed] = [...find('Ready', 'False'), ...find('ResolvedEndpoints', 'False')];
  if (failed?.reason === 'VirtualServiceNotFound') return [];
  const isIdle = find('Ready', 'True').some(({ reason }) => reason === 'Idle' || reason === 'Drained');
  const faults: readonly ServerFault[] = [
    ...(failed === undefined || reasonsFromVirtualService.includes(failed.reason)
      ? []
      : [{ ...explainEndpoints(failed, readRealServerStatus(realServer).endpoints), isIdle }]),
    ...find('Misconfigured', 'True'),
    ...readWarnings(conditions),
  ];
  return faults.map((fault) => ({
    reason: fault.reason,
    message: `RealServer ${realServer.metadata.name}: ${fault.message}`,
    isIdle: fault.isIdle === true,
    remedy: fault.remedy,
  }));
});
