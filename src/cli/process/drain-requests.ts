import { apiVersion, parseResource, type DirectorMaintenance } from '#api';
import type { DirectorCondition, RunningDirector } from '#director';

/** A request on the control socket of a director. `null` ends the maintenance; without the field, nothing changes. */
export interface DrainRequest {
  readonly about: 'drain';
  readonly maintenance?: DirectorMaintenance | null;
  /** Whether to compare this director with the others. */
  readonly wantsWarnings?: boolean;
}

/** The conditions are those of the last reconcile, which may precede the request. */
export type DrainResponse =
  | {
      readonly conditions: readonly DirectorCondition[];
      readonly hasSuccessor: boolean;
      readonly warnings?: readonly string[];
    }
  | { readonly problem: string };

/** @returns undefined if the line is another kind of request */
export function handleDrainRequest(line: string, director: RunningDirector | undefined): string | undefined {
  const request = parseRequest(line);
  return request && JSON.stringify(respond(request, director));
}

interface UncheckedRequest {
  readonly maintenance: unknown;
  readonly wantsWarnings: boolean;
}

function respond(
  { maintenance, wantsWarnings }: UncheckedRequest,
  director: RunningDirector | undefined,
): DrainResponse {
  if (director === undefined) return { problem: 'the director is still starting; try again in a moment' };
  if (director.local === undefined)
    return { problem: 'this director is part of a cluster; name its node: "drain director NODE"' };
  if (maintenance !== undefined) {
    // The rules are those of a Director in a cluster.
    const spec = maintenance === null ? {} : { maintenance };
    const parsed = parseResource({ apiVersion, kind: 'Director', metadata: { name: 'local' }, spec });
    if (!parsed.ok)
      return { problem: parsed.problems.map(({ path, message }) => `${path.at(-1)} ${message}`).join('; ') };
    if (parsed.resource.kind === 'Director') director.local.setMaintenance(parsed.resource.spec.maintenance);
  }
  return {
    conditions: director.local.conditions(),
    hasSuccessor: director.local.hasSuccessor(),
    ...(wantsWarnings && { warnings: director.local.warnBeforeDrain() }),
  };
}

function parseRequest(line: string): UncheckedRequest | undefined {
  try {
    const fields = new Map<string, unknown>(Object.entries(JSON.parse(line) as object));
    return fields.get('about') === 'drain'
      ? { maintenance: fields.get('maintenance'), wantsWarnings: fields.get('wantsWarnings') === true }
      : undefined;
  } catch {
    return undefined;
  }
}
