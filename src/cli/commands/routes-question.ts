import type { RouteExplanation, RouteQuery, RunningSwitch } from '#switch';

export type RoutesResponse = readonly RouteExplanation[] | { readonly problem: string };

/** The L7 switch's side of the control socket. */
export function answerRoutesQuestion(running: Pick<RunningSwitch, 'explain'>, line: string): string {
  const response: RoutesResponse = running.explain(JSON.parse(line) as RouteQuery) ?? {
    problem: 'the L7 switch has not read its routes yet',
  };
  return JSON.stringify(response);
}
