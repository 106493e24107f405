/** The annotations of ingress-nginx that limit the rate of requests and the size of their bodies. */
import type { RequestRate } from '#api';
import {
  advisePermission,
  isTrue,
  listRule,
  readCidrs,
  readCount,
  type Effect,
  type OtherAnnotation,
  type Reader,
} from './ingress-settings.ts';

const defaultMultiplier = 5;

export const limitReaders: Readonly<Record<string, Reader>> = {
  'proxy-body-size': (...input) => {
    const [value, settings] = input;
    const [, count, unit = ''] = /^(\d+)([kmg]?)$/.exec(value.toLowerCase()) ?? [];
    if (count === undefined) return lost('it must be a size such as 8m, 512k or 0');
    if (Number(count) === 0) return undefined;
    const obstacle = findObstacle(...input);
    const bytes = Number(count) * 1024 ** ['', 'k', 'm', 'g'].indexOf(unit);
    if (!obstacle) settings.maxBodyBytes = Math.min(bytes, Number.MAX_SAFE_INTEGER);
    return obstacle;
  },
  'limit-rps': rateReader('second'),
  'limit-rpm': rateReader('minute'),
  'limit-burst-multiplier': (...input) =>
    readCount(input[0])
      ? findObstacle(...input)
      : { warns: `has no effect: it must be a whole number from 1, so ${defaultMultiplier} applies` },
  'limit-allowlist': checkExemptions,
  'limit-whitelist': (...input) =>
    input[2]('limit-allowlist') === undefined
      ? checkExemptions(...input)
      : { warns: 'has no effect: limit-allowlist replaces it' },
};

function lost(why: string): Effect {
  return { warns: `has no effect, so this protection is lost: ${why}` };
}

function findObstacle(...[, , other, { enforcesLimits }]: Parameters<Reader>): Effect {
  if (enforcesLimits !== true) return lost(advisePermission('enforceLimits', 'enforce-limits'));
  return isTrue(other('ssl-passthrough') ?? '') ? lost('ssl-passthrough hides the requests') : undefined;
}

function checkExemptions(...input: Parameters<Reader>): Effect {
  return readCidrs(input[0]) ? findObstacle(...input) : { warns: `has no effect: it ${listRule}` };
}

function rateReader(per: RequestRate['per']): Reader {
  return (value, settings, other, context) => {
    const requests = readCount(value);
    if (requests === 0) return undefined;
    if (requests === undefined) return lost('it must be a whole number');
    const obstacle = findObstacle(value, settings, other, context);
    if (obstacle) return obstacle;
    if (context.snatRemedy !== undefined)
      return lost(`with SNAT, all clients would share one limit; ${context.snatRemedy}`);
    // As in ingress-nginx, nobody is limited then, because the clients of that list must not be.
    const exempt = readExemptions(other);
    if (exempt === undefined) return lost('the list of its exempt clients is malformed');
    const burst = requests * (readCount(other('limit-burst-multiplier')) || defaultMultiplier);
    settings.rateLimit = { rates: [{ requests, per, burst }, ...(settings.rateLimit?.rates ?? [])], exempt };
    return undefined;
  };
}

function readExemptions(other: OtherAnnotation): ReturnType<typeof readCidrs> {
  const list = other('limit-allowlist') ?? other('limit-whitelist');
  return list === undefined ? [] : readCidrs(list);
}
