import { parseChartValues, type ChartValues } from '#api';
import { nameOfInput, readInput, readYamlDocuments } from '#manifests';
import { UsageError } from '../command.ts';

/** @throws UsageError */
export function readChartValues(path: string): ChartValues {
  const where = `--values ${nameOfInput(path)}`;
  const read = readInput(path);
  if (!read.ok) throw new UsageError(`${where}: ${read.message}`);
  const yaml = readYamlDocuments(read.text);
  if (!yaml.ok) throw new UsageError(`${where}:${yaml.line}: ${yaml.message}`);
  const [document, ...others] = yaml.documents;
  if (others.length > 0)
    throw new UsageError(`${where}: it must have one document, with values of the chart`);
  const parsed = parseChartValues(document?.value);
  if (parsed.ok) return parsed.value;
  throw new UsageError(
    parsed.problems
      .map((problem) => `${where}:${document?.lineOf(problem.path)}: ${problem.message}`)
      .join('\n'),
  );
}
