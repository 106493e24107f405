/**
 * Many tutorials give up the VIPs with a script that stops keepalived. That does not work here, because a director
 * starts its keepalived again.
 */
import type { SourceFiles } from '../importer.ts';

const stopsKeepalived =
  /^[^#]*(?:kill(?:all)?\b(?! +-0 )[^;&]*keepalived|\bstop +keepalived|keepalived(?:\.service)? +stop|keepalived.*\| *xargs +kill\b)/;

const resignationFile = '/run/lvs-resigned';
/**
 * What to write instead of the command that stops keepalived: `tracked` is for a vrrp_script, and `other` for any other
 * script. Both work under keepalived too, so the user can try them before switching to a director.
 */
const replacements = {
  tracked:
    '"exit 1", and let the script end with "exit 0" otherwise. Remove its weight, so that a failure gives up the VIPs.',
  other:
    `"touch ${resignationFile}". Add 'vrrp_script resigned { script "/usr/bin/test ! -e ${resignationFile}" }' at the top of the ` +
    `configuration, and 'track_script { resigned }' to each vrrp_instance. Delete that file to let the host return.`,
};

/**
 * Returns a function that tests whether a command, or a script that it names, stops keepalived. If so, the function
 * returns advice on how to rewrite it.
 */
export function createKeepalivedStopCheck(
  files: SourceFiles,
): (command: readonly string[], use: keyof typeof replacements) => string | undefined {
  const placesByPath = new Map<string, readonly string[]>();
  const search = (path: string): readonly string[] => {
    const file = /^\/(?!proc\/|sys\/|dev\/)/.test(path) ? files.read(path) : undefined;
    const lines = file?.ok === true && !file.text.includes('\0') ? file.text.split('\n') : [];
    const places = lines.flatMap((line, index) => (stopsKeepalived.test(line) ? `${path}:${index + 1}` : []));
    placesByPath.set(path, places);
    return places;
  };
  return (command, use) => {
    const places = stopsKeepalived.test(command.join(' '))
      ? ['this line']
      : command.flatMap((word) => placesByPath.get(word) ?? search(word));
    if (places.length === 0) return undefined;
    return (
      'This script stops keepalived to give up the VIPs, which a director does not follow. ' +
      `In ${places.join(' and ')}, replace that command with ${replacements[use]} Then import again.`
    );
  };
}
