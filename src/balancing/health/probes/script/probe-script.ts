import { startScript, type ScriptResult } from '#runtime';
import { failed, passed, voidOutcome, type ProbeOutcome } from '../../policy/outcome.ts';
import type { ProbeSpecOf } from '../../probe-spec.ts';
import { misconfiguredProbe, type ProbeEnvironment, type ProbeFunction } from '../attempt.ts';

export function prepareScript(
  { settings }: ProbeSpecOf<'script'>,
  { scripts }: ProbeEnvironment,
): ProbeFunction {
  const script = scripts?.find(({ name }) => name === settings.name);
  if (script === undefined) return misconfiguredProbe;
  return ({ ip, port }, _timeoutMs, onOutcome) => {
    let isAbandoned = false;
    const kill = startScript(script, { LVS_RIP: ip, LVS_RIP_PORT: String(port) }, (result) => {
      if (!isAbandoned) onOutcome(outcomeOf(result, settings.dynamicWeight));
    });
    return {
      abandon: () => {
        isAbandoned = true;
        kill();
        return failed('ScriptTimeout');
      },
    };
  };
}

/**
 * The exit statuses are those of keepalived's MISC_CHECK. A script that could not be started (`refused`) gives a void
 * outcome, which counts neither as a success nor as a failure.
 */
function outcomeOf(result: ScriptResult, setsWeight: boolean): ProbeOutcome {
  if (result.kind === 'refused') return voidOutcome('Misconfigured');
  if (result.kind === 'killed') return { kind: 'failed', reason: 'ScriptFailed', status: result.signal };
  if (result.status === 0) return passed;
  if (setsWeight && result.status >= 2) return { kind: 'passed', weight: result.status - 2 };
  return { kind: 'failed', reason: 'ScriptFailed', status: `exit status ${result.status}` };
}
