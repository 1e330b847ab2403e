/** Generates the Go client's messages from the public API, with the `protoc-gen-go` that its `go.mod` names. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { goMissing, MODULE, run } from '../clients/go/toolchain.js';
import type { Finding } from './record.js';

const SOURCE = 'proto/fencepost/v1/lease.proto';
const FILE = 'clients/go/internal/generated/lease.pb.go';
/**
 * Go has one registry of messages for a whole program, and panics at a second file or message of the same name. The client's
 * copy has its own names, so that a program can also link the code that it has generated from the same file.
 */
const COPY = { path: 'fencepost/goclient/lease.proto', package: 'fencepost.goclient' };
const GO_PACKAGE = 'fencepost.invalid/fencepost/internal/generated';

/** Returns the declarations without their comments, so that a new comment needs no generator. */
function copyOfSource(): string {
  return readFileSync(SOURCE, 'utf8')
    .replaceAll(/\/\/.*/g, '')
    .replaceAll(/\s+/g, ' ')
    .replace(/package [\w.]+;/, `package ${COPY.package};`)
    .replace(/go_package = ".*?"/, `go_package = "${GO_PACKAGE}"`);
}

/** Names the declarations and the generator from which the file was made. */
function stampOf(proto: string): string {
  const [generator = ''] = /google\.golang\.org\/protobuf \S+/.exec(readFileSync(join(MODULE, 'go.mod'), 'utf8')) ?? [];
  return `\n// source digest: ${createHash('sha256').update(proto).update(generator).digest('hex').slice(0, 16)}\n`;
}

async function generate(proto: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'fencepost-generated-'));
  try {
    await mkdir(dirname(join(folder, COPY.path)), { recursive: true });
    await writeFile(join(folder, COPY.path), proto);
    const local = ['go', 'run', 'google.golang.org/protobuf/cmd/protoc-gen-go'];
    const template = { version: 'v2', plugins: [{ local, out: folder, opt: `module=${GO_PACKAGE}` }] };
    await run([resolve('node_modules/.bin/buf'), 'generate', '--template', JSON.stringify(template), folder]);
    return readFileSync(join(folder, 'lease.pb.go'), 'utf8');
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

export async function draftGoMessages(): Promise<Finding[]> {
  const proto = copyOfSource();
  const stamp = stampOf(proto);
  if (readFileSync(FILE, 'utf8').endsWith(stamp)) return [];
  if (goMissing === undefined) return [{ file: FILE, text: (await generate(proto)) + stamp }];
  return [{ file: FILE, problems: [`${SOURCE} has changed. Install Go 1.27, and run npm run fix.`] }];
}
