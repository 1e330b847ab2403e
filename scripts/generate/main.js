/**
 * `npm run generate`: writes the types, codecs and descriptors of the `.proto` files. They are source files, so that a
 * bundle needs no other files. It also copies the guards' SQL and Lua into the Go and Python clients, and the protocol's
 * times into those and Java's. It copies the quick starts' common passages from the Python page into the others.
 * With `--check`, the command writes nothing and fails if a file is stale.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { format } from 'oxfmt';
import { publicDescriptors, reflectionIndex } from './descriptors.js';
import { guardFiles, mysqlProtectFile } from './guards.js';
import { internalCodecs, internalTypes } from './internal.js';
import { openApi } from './openapi.js';
import { postgresFiles } from './postgres-digest.js';
import { jsonTypes, publicCodecs, reflectionSchema } from './public.js';
import { quickStartFiles } from '../docs/quick-starts.js';
import { load } from './schema.js';
import { timeFiles } from './times.js';
import { root } from '../build/prepare.js';

const { check } = parseArgs({ options: { check: { type: 'boolean', default: false } } }).values;
/** @type {import('oxfmt').FormatConfig} */
const style = JSON.parse(readFileSync(join(root, '.oxfmtrc.json'), 'utf8'));
const api = load('fencepost/v1', 'fencepost');
const internal = load('fencepost/internal', 'fencepost');
const grpc = load('standard/grpc', 'grpc');
const descriptors = publicDescriptors();
// The clients' copies are made from these files.
await update('sql/mysql/protect.sql', mysqlProtectFile());
for (const [name, content] of Object.entries(postgresFiles())) await update(name, content);
const files = {
  ...quickStartFiles(),
  ...(await guardFiles()),
  ...(await timeFiles()),
  'proto/fencepost-v1.binpb': descriptors,
  'src/base/generated/internal.ts': internalTypes(internal),
  'src/server/dashboard/generated/v1.ts': jsonTypes(api),
  'src/wire/generated/descriptors.ts': reflectionIndex(descriptors),
  'src/wire/generated/google.ts': publicCodecs(load('standard/google', 'google')),
  'src/wire/generated/grpc.ts': publicCodecs(grpc),
  'src/wire/generated/internal.ts': internalCodecs(internal),
  'src/wire/generated/openapi.ts': openApi(api),
  'src/wire/generated/schema.ts': reflectionSchema([api, grpc]),
  'src/wire/generated/v1.ts': publicCodecs(api),
};

for (const [name, content] of Object.entries(files)) await update(name, content);

/**
 * @param {string} name
 * @param {string | Uint8Array} content
 */
async function update(name, content) {
  const path = join(root, name);
  const bytes = typeof content === 'string' ? await sourceFile(path, content) : content;
  if (existsSync(path) && readFileSync(path).equals(bytes)) return;
  if (check) {
    console.error(`${name} does not match its sources; run npm run generate`);
    process.exitCode = 1;
  } else {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, bytes);
  }
}

/**
 * @param {string} filepath
 * @param {string} code
 * @returns {Promise<Buffer>}
 */
async function sourceFile(filepath, code) {
  const text = `// Generated from the .proto files by \`npm run generate\`. Do not edit.\n${code}`;
  const formatted = await format(filepath, text, style);
  const [error] = formatted.errors;
  if (error !== undefined) throw new Error(`The code generated for ${filepath} is invalid: ${error.message}`);
  return Buffer.from(formatted.code);
}
