/** Generates the Python client's message classes from the public API. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { output, pythonMissing, pythonWith } from '../clients/python/environment.js';
import type { Draft, Finding } from './record.js';

const SOURCE = 'fencepost/v1/lease.proto';
const MODULE = 'fencepost/v1/lease_pb2.py';
const STUB = `${MODULE}i`;
const FOLDER = 'clients/python/src';

/** Names the declarations from which the module was made, so that nobody needs the generator until they change. */
function stampOf(proto: string): string {
  const declarations = proto.replaceAll(/\/\/.*|\s/g, '');
  return `# source digest: ${createHash('sha256').update(declarations).digest('hex').slice(0, 16)}\n`;
}

/** Runs the generator in a virtual environment. */
export async function generateMessages(): Promise<Draft[]> {
  const python = await pythonWith('requirements-generator.txt');
  const folder = await mkdtemp(join(tmpdir(), 'fencepost-generated-'));
  try {
    const outputs = [`--python_out=${folder}`, `--pyi_out=${folder}`];
    await output([python, '-m', 'grpc_tools.protoc', '-I', 'proto', ...outputs, SOURCE], process.cwd());
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
    return [
      { file: join(FOLDER, MODULE), text: read(MODULE) + stampOf(readFileSync(join('proto', SOURCE), 'utf8')) },
      { file: join(FOLDER, STUB), text: read(STUB) },
    ];
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export async function draftPythonMessages(): Promise<Finding[]> {
  const file = join(FOLDER, MODULE);
  if (readFileSync(file, 'utf8').endsWith(stampOf(readFileSync(join('proto', SOURCE), 'utf8')))) return [];
  if (pythonMissing === undefined) return generateMessages();
  return [{ file, problems: [`${SOURCE} has changed. Install Python 3.15, and run npm run fix.`] }];
}
