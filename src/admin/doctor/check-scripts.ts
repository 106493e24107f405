import type { ScriptSpec } from '#api';
import { formatCount } from '#base';
import { dropInFile, findScriptProblem, listDropInLines, readText } from '#runtime';
import { error, ok, warning, type CheckOutcome } from './finding.ts';
import { readRunningStatus } from './running-status.ts';
import type { CheckContext } from './check-context.ts';

/**
 * Checks the scripts that the director's configuration declares, and whether the sandbox of its systemd unit lets them
 * run.
 */
export function checkScripts({
  configuration: { scripts = [] },
  stateDirectory,
}: CheckContext): readonly CheckOutcome[] {
  if (scripts.length === 0) return [ok('None is declared.')];
  const outcomes = scripts.flatMap(checkScript);
  const lines = listDropInLines(scripts);
  const dropInText = readText(dropInFile);
  const remedy = `Write this to ${dropInFile}, run "systemctl daemon-reload" and restart the director:\n${lines.join('\n')}`;
  // Only the line with the capabilities is required, because scripts always need those. An administrator may have
  // written a systemd drop-in that opens the sandbox less than we advise.
  if (dropInText?.includes('CapabilityBoundingSet=') !== true)
    outcomes.push(
      warning(
        "Under systemd, scripts inherit the director's sandbox: they cannot change users, and most files are read-only.",
        remedy,
      ),
    );
  const lacksAdvisedLines = dropInText !== undefined && lines.some((line) => !dropInText.includes(line));
  for (const { reason, message } of readRunningStatus(stateDirectory).value?.problems ?? [])
    if (reason === 'HookFailed')
      outcomes.push(
        warning(
          message,
          lacksAdvisedLines
            ? `The sandbox may be the cause. ${remedy}`
            : 'Run the script by hand, as its user.',
        ),
      );
  return outcomes.length > 0 ? outcomes : [ok(`${formatCount(scripts.length, 'script')} can run.`)];
}

export function checkScript(script: ScriptSpec): CheckOutcome[] {
  const why = findScriptProblem(script);
  const remedy = 'It must be an executable that only root and its own user can replace.';
  return why === undefined ? [] : [error(`The script ${script.name} ${why}.`, remedy)];
}
