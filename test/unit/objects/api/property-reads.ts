/** Asks the compiler which properties the sources read. It tells `hooks[].port` from every other `port`. */
import { join } from 'node:path';
import { SyntaxKind, type Node } from 'typescript/ast';
import { API, type Project, type Symbol as Property } from 'typescript/sync';
import { projectRoot } from '../../../source/source-text.ts';

/** Mapped types such as `Pick` copy a property, but keep its declaration. */
const placesOf = (property: Property | undefined) =>
  property?.declarations.map(({ path, index }) => `${path} ${index}`) ?? [];

/**
 * Returns the paths, such as `hooks.0.port`, that none of the readers accesses or destructures.
 * @param type where the paths start
 */
export function findUnread(
  type: { readonly file: string; readonly name: string },
  paths: readonly string[],
  readers: readonly string[],
): readonly string[] {
  const api = new API({ cwd: projectRoot });
  try {
    const [project] = api
      .createSnapshot({ openProjects: [join(projectRoot, 'tsconfig.source.json')] })
      .getProjects();
    const parse = (file: string) => project.program.getSourceFile(join(projectRoot, file));
    const root = parse(type.file).statements.find(({ name }) => name?.text === type.name).name;
    let unread = paths.map((path) => ({ path, property: findProperty(project, root, path) }));
    const visit = (node: Node): void => {
      const { name, owner } = describeRead(node) ?? {};
      if (owner !== undefined && unread.some(({ property }) => property.name === name)) {
        const read = placesOf(findProperty(project, owner, name));
        unread = unread.filter(({ property }) => !placesOf(property).some((place) => read.includes(place)));
      }
      node.forEachChild(visit);
    };
    for (const file of readers) visit(parse(file));
    return unread.map(({ path }) => path);
  } finally {
    api.close();
  }
}

function describeRead(node: Node): { readonly name: string; readonly owner: Node } | undefined {
  if (node.kind === SyntaxKind.PropertyAccessExpression)
    return { name: node.name.text, owner: node.expression };
  if (node.parent?.kind !== SyntaxKind.ObjectBindingPattern) return undefined;
  // The compiler rejects an unused variable, unless its name says so.
  return node.name.text?.startsWith('_')
    ? undefined
    : { name: (node.propertyName ?? node.name).text, owner: node.parent };
}

function findProperty({ checker }: Project, owner: Node, path: string): Property | undefined {
  let type = checker.getTypeAtLocation(owner);
  let property: Property | undefined;
  for (const step of path.split('.')) {
    type = checker.getNonNullableType(property === undefined ? type : checker.getTypeOfSymbol(property));
    if (step === '0') [type, property] = [checker.getTypeArguments(type)[0], undefined];
    else property = checker.getPropertyOfType(type, step);
  }
  return property;
}
