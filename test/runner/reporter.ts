import path from 'node:path';
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';
import { allFiles, fileItself, fileOfName, formatEvent, type FileEvent } from './events.ts';

/** Reporter of `node:test` that runs inside a process of run-files.ts and writes `FileEvent`s. */
export default async function* reportToRunner(source: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const suites: string[] = [];
  let running = 0;
  for await (const event of source) {
    if (event.type === 'test:dequeue') {
      const { name, nesting } = event.data;
      if (nesting === 0) running = fileOfName(name);
      else yield formatEvent(running, { kind: 'started', name });
    } else if (event.type === 'test:start') {
      suites.length = event.data.nesting;
      suites.push(event.data.name);
    } else if (event.type === 'test:pass' || event.type === 'test:fail') {
      const { nesting, name } = event.data;
      const [fileName, ...outer] = [...suites.slice(0, nesting), name];
      const file = fileOfName(fileName);
      const told = translate(event, outer.length === 0 ? fileItself : outer.join(' > '));
      if (told !== undefined) yield formatEvent(file, told);
      if (outer.length === 0) yield formatEvent(file, { kind: 'ended', ms: event.data.details.duration_ms });
    } else if (event.type === 'test:diagnostic' && isLateError(event.data)) {
      yield formatEvent(running, {
        kind: 'failed',
        name: fileItself,
        ms: 0,
        at: '',
        error: event.data.message,
      });
    }
  }
  yield formatEvent(allFiles, { kind: 'ended', ms: performance.now() });
}

/** An error of a timer or a promise that has outlived its test or hook. It fails the process, and no test. */
function isLateError({ nesting, message }: { readonly nesting: number; readonly message: string }): boolean {
  return nesting === 0 && message.startsWith('Error: ');
}

type Verdict = Extract<TestEvent, { type: 'test:pass' | 'test:fail' }>;

function translate(event: Verdict, name: string): FileEvent | undefined {
  const { data } = event;
  const ms = data.details.duration_ms;
  if (event.type === 'test:fail') {
    const { error } = event.data.details;
    // The parent of a failed test fails too, and has nothing of its own to say.
    if ('failureType' in error && error.failureType === 'subtestsFailed') return undefined;
    const file = data.file === undefined ? '' : path.relative(process.cwd(), data.file);
    const at = file === '' || data.line === undefined ? file : `${file}:${data.line}`;
    return { kind: 'failed', name, ms, at, error: describeError(error) };
  }
  if (data.details.type === 'suite') return undefined;
  if (data.skip !== undefined && data.skip !== false) {
    return { kind: 'skipped', name, reason: typeof data.skip === 'string' ? data.skip : 'no reason given' };
  }
  return { kind: 'passed', name, ms };
}

/** The error that the test threw, without the wrapper that node:test puts around it and without Node's own frames. */
function describeError(wrapper: Error): string {
  const error: unknown = wrapper.cause ?? wrapper;
  if (!(error instanceof Error)) return inspect(error, { depth: 4 });
  const isAssertion = 'generatedMessage' in error;
  const parts = [isAssertion ? (error.stack ?? error.message) : inspect(error, { depth: 4 })];
  // The generated message has the difference in it; a message of one's own hides it.
  if (isAssertion && error.generatedMessage === false && 'actual' in error && 'expected' in error) {
    parts.push(
      `actual:   ${inspect(error.actual, { depth: 4 })}`,
      `expected: ${inspect(error.expected, { depth: 4 })}`,
    );
  }
  return parts
    .join('\n')
    .split('\n')
    .filter((line) => !/^\s+at .*\bnode:[a-z_/]+:\d/.test(line))
    .join('\n');
}
