import { LvsError } from '#base';

/**
 * @param source the name of the queried source, as shown to users
 * @param problem the rest of the sentence, such as `did not respond`
 */
export function loadError(source: string, problem: string, cause?: unknown): LvsError {
  const options = { subject: source, ...(cause === undefined ? {} : { cause }) };
  return new LvsError('LVS_LOAD_SOURCE', `${source} ${problem}.`, options);
}

export function errorCodeOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error ? String(error.code) : undefined;
}
