/** `npm run acceptance`. It exits with 1 if a step fails, and with 2 if it cannot begin. */
import { parseOptions, usage } from './options.ts';
import { formatRow, runStep, runSteps, tableHead, type Row } from './report.ts';
import { steps } from './steps.ts';
import { Trial } from './trial.ts';

async function checkPool({ kubectl, options: { pool, namespace } }: Trial): Promise<void> {
  const { spec, status } = await kubectl.get(`lvspool/${pool}`);
  await kubectl.get(`namespace/${namespace}`);
  if (spec.namespaceSelector === undefined && !spec.namespaces?.some((one) => [namespace, '*'].includes(one)))
    throw new Error(
      `The pool ${pool} does not allow the namespace ${namespace}. Name another with --namespace.`,
    );
  const free = Number(status?.counts?.addresses) - status?.counts?.allocated;
  if (free < 3)
    throw new Error(`The run needs 3 free addresses, and the pool ${pool} has ${free}. Add some.`);
}

async function describeCluster({ kubectl }: Trial): Promise<string> {
  const [nodes, directors] = [(await kubectl.get('nodes')).items, (await kubectl.get('lvsdir')).items];
  const list = (values: readonly string[]): string => [...new Set(values)].join(', ');
  const ofNodes = (field: string): string => list(nodes.map(({ status }) => status.nodeInfo[field]));
  if (directors.length === 0)
    throw new Error('The cluster has no director. Set the chart value director.nodes.');
  return (
    `lvs-operator ${list(directors.map(({ status }) => status?.version))} on ${directors.length} of ${nodes.length} ` +
    `nodes, Kubernetes ${ofNodes('kubeletVersion')}, ${ofNodes('osImage')}, Linux ${ofNodes('kernelVersion')}`
  );
}

function print(row: Row): void {
  console.log(formatRow(row));
  if (row[1] === 'failed') process.exitCode = 1;
}

async function main(args: readonly string[]): Promise<void> {
  if (args.includes('--help')) return console.log(usage);
  const interruption = new AbortController();
  const trial = new Trial(parseOptions(args), interruption.signal);
  await checkPool(trial);
  console.log(`${await describeCluster(trial)}\n\n${tableHead}`);
  const interrupt = (): void => {
    interruption.abort();
    process.exitCode = 1;
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, interrupt);
  process.stdout.on('error', interrupt);
  for await (const row of runSteps(steps, trial, interruption.signal)) {
    await trial.endTraffic();
    print(row);
  }
  const run = (): Promise<string> => trial.cleanUp().then(() => `The objects of ${trial.name} are gone.`);
  print(await runStep({ name: 'clean-up', run }, trial));
}

try {
  await main(process.argv.slice(2));
} catch (error) {
  console.error(`${(error as Error).message}\nSee: npm run acceptance -- --help`);
  process.exitCode = 2;
}
