/** TypeScript cannot make a field private to a folder, so this test does. */
import { basename, dirname, resolve } from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';

const ROOT = resolve('src/core/replica');

it('only its own folder uses the fields of the state of a part', () => {
  const files = ts.sys.readDirectory(ROOT, ['.ts']);
  const program = ts.createProgram(files, { lib: ['lib.es2025.d.ts'], module: ts.ModuleKind.NodeNext, types: [] });
  const checker = program.getTypeChecker();
  const owners = new Set<string>();
  const foreign: string[] = [];
  const visit = (node: ts.Node): void => {
    const owner = ownerOf(fieldAt(checker, node));
    if (owner !== undefined) {
      const { fileName } = node.getSourceFile();
      owners.add(basename(owner));
      if (dirname(fileName) !== owner) foreign.push(`${fileName}: ${node.getText()}`);
    }
    node.forEachChild(visit);
  };
  for (const file of files) program.getSourceFile(file)?.forEachChild(visit);
  expect(foreign).toEqual([]);
  expect(owners).toEqual(new Set(ts.sys.getDirectories(ROOT)));
}, 60_000);

function fieldAt(checker: ts.TypeChecker, node: ts.Node): ts.Symbol | undefined {
  if (ts.isPropertyAccessExpression(node)) return checker.getSymbolAtLocation(node);
  if (!ts.isBindingElement(node)) return undefined;
  return checker.getTypeAtLocation(node.parent).getProperty((node.propertyName ?? node.name).getText());
}

/** Returns the folder of the part that declares `field` in an interface whose name ends in `State`. */
function ownerOf(field: ts.Symbol | undefined): string | undefined {
  const parent = field?.declarations?.[0]?.parent;
  if (parent === undefined || !ts.isInterfaceDeclaration(parent) || !parent.name.text.endsWith('State'))
    return undefined;
  const folder = dirname(parent.getSourceFile().fileName);
  return dirname(folder) === ROOT ? folder : undefined;
}
