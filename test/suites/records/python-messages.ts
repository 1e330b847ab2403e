/** Generates the Python client's message classes from the public API. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { output, PACKAGE, pythonWith } from '../clients/python/environment.js';
import type { Draft, Finding } from './record.js';

const SOURCE = 'fencepost/v1/lease.proto';
const MODULE = 'fencepost/v1/lease_pb2.py';
const STUB = `${MODULE}i`;
const FOLDER = 'clients/python/src';

/** The generator has wheels for these versions. Code from a newer one does not load with the oldest supported `protobuf`. */
const INTERPRETERS = ['python3.11', 'python3.10', 'python3'];
const IS_SUITABLE = 'import sys; assert (3, 10) <= sys.version_info < (3, 12)';

/** Names the declarations from which the module was made, so that nobody needs the generator until they change. */
function stampOf(proto: string): string {
  const declarations = proto.replaceAll(/\/\/.*|\s/g, '');
  return `# source digest: ${createHash('sha256').update(declarations).digest('hex').slice(0, 16)}\n`;
}

async function findInterpreter(): Promise<string | undefined> {
  const installed = process.env['FENCEPOST_PYTHON_OLDEST_BIN'];
  for (const python of [...(installed === undefined ? [] : [join(installed, 'python3')]), ...INTERPRETERS]) {
    const isSuitable = await output([python, '-c', IS_SUITABLE], PACKAGE).then(
      () => true,
      () => false,
    );
    if (isSuitable) return python;
  }
  return undefined;
}

/** Runs the generator in a virtual environment of the interpreter `base`. */
export async function generateMessages(base: string): Promise<Draft[]> {
  const python = await pythonWith('requirements-oldest.txt', base);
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
  const python = await findInterpreter();
  if (python !== undefined) return generateMessages(python);
  return [{ file, problems: [`${SOURCE} has changed. Install Python 3.10 or 3.11, and run npm run fix.`] }];
}
