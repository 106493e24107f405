import { apiVersion, parseResource, type DirectorMaintenance } from '#api';
import type { DirectorCondition, RunningDirector } from '#director';

/**
 * A request to drain or undrain, on the control socket of a director. `maintenance: null` ends the drain; without that
 * field, the request only reads the state.
 */
export interface DrainRequest {
  readonly about: 'drain';
  readonly maintenance?: DirectorMaintenance | null;
  /** Whether to return warnings about what clients would lose if the other directors took over. */
  readonly wantsWarnings?: boolean;
}

/** The conditions are those of the last reconcile, which may precede the request. */
export type DrainResponse =
  | {
      readonly conditions: readonly DirectorCondition[];
      /** Whether another director is known that can take over. */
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
  // `local` stands in for the Director object of a cluster. Only a director that runs from files has it.
  if (director.local === undefined)
    return { problem: 'this director is part of a cluster; name its node: "drain director NODE"' };
  if (maintenance !== undefined) {
    // The request is validated by the same rules as a Director object in a cluster.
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
