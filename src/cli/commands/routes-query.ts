import type { RouteExplanation, RouteQuery, RunningSwitch } from '#switch';

export type RoutesResponse = readonly RouteExplanation[] | { readonly problem: string };

/** Responds to `routes explain` on the control socket of the L7 switch. */
export function handleRoutesQuery(running: Pick<RunningSwitch, 'explain'>, line: string): string {
  const response: RoutesResponse = running.explain(JSON.parse(line) as RouteQuery) ?? {
    problem: 'the L7 switch has not read its routes yet',
  };
  return JSON.stringify(response);
}
