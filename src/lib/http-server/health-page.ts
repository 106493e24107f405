import { plainText, type Page } from './page.ts';

/** One line of a health page. */
export interface HealthCheck {
  readonly name: string;
  /** Why the check fails, or undefined if it passes. The text is served without authentication. */
  readonly problem: string | undefined;
}

/** 200 if all checks pass, else 503. The format is that of `/readyz?verbose` of Kubernetes. */
export function healthPage(check: () => readonly HealthCheck[]): Page {
  return {
    isPublic: true,
    respond: () => {
      const checks = check();
      const isHealthy = checks.every(({ problem }) => problem === undefined);
      const lines = checks.map(({ name, problem }) =>
        problem === undefined ? `[+]${name} ok` : `[-]${name} failed: ${problem}`,
      );
      return {
        status: isHealthy ? 200 : 503,
        contentType: plainText,
        body: `${[...lines, isHealthy ? 'ok' : 'failed'].join('\n')}\n`,
      };
    },
  };
}
