import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { newBearerToken } from '../../server/credentials/access/new-token.js';
import { parsePolicy } from '../../server/credentials/access/parse.js';
import { UsageError } from '../../server/config/usage-error.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { EXIT } from '../io.js';
import { print } from '../output/print.js';

const MAX_LIFETIME_MS = 3_650 * 86_400_000;

/** `fencepost token create <name>`. */
export const spec: CommandSpec = {
  operands: 'create <name>',
  subcommands: [
    {
      name: 'create',
      operands: '<name>',
      about: 'create a bearer token, which is the secret with which a client or an operator authenticates.',
    },
  ],
  options: [
    {
      flag: 'reader',
      value: 'PREFIX',
      about: 'allow reading the domains under this prefix; may be repeated',
      repeatable: true,
    },
    {
      flag: 'holder',
      value: 'PREFIX',
      about: 'allow reading the domains under this prefix, and holding their leases; may be repeated',
      repeatable: true,
    },
    { flag: 'backup', about: 'allow saving backups' },
    { flag: 'operator', about: 'allow every call' },
    { flag: 'expires-in-ms', value: 'N', about: 'the time until the bearer token expires (default: never)' },
    {
      flag: 'out',
      value: 'FILE',
      about: 'write the bearer token to this new file, readable only by its owner, instead of printing it',
    },
    { flag: 'json', about: 'print the result as JSON' },
  ],
  notes: `The access file lists who may call the cluster. This command prints the entry to add to "principals" in the access
file of every node. It calls no cluster and changes no access file itself.

The cluster will identify the caller as token:<name>. The entry has only a hash, so a lost bearer token cannot be
recovered.

The prefix billing/ grants the domains under it. The prefix billing also grants the domain or semaphore of that name,
but never billing-old. The empty prefix '' grants every domain.`,
  exitCodes: 'Exit codes: 0 success; 2 usage error, or the file cannot be created.',
  async run(input, io) {
    const { token, hash } = newBearerToken();
    const entry = readEntry(input, hash);
    const out = input.text('out');
    input.finish();
    if (out !== undefined) await save(resolve(io.folder, out), token);
    const json = input.has('json');
    print(io, json, out === undefined ? { token, hash, entry } : { file: out, hash, entry }, [
      out === undefined ? ['token', token] : ['file', out],
      ['entry', JSON.stringify(entry)],
    ]);
    if (!json) io.err('Add the entry to "principals" in the access file of every node. Keep the bearer token secret.');
    return EXIT.ok;
  },
};

/** Builds the principal's entry, and validates it as a node would. */
function readEntry(input: Input, hash: string): object {
  if (input.optionalOperand() !== 'create') {
    input.addProblem('the subcommand must be create: fencepost token create <name>');
    return {};
  }
  const name = input.optionalOperand();
  const holder = input.texts('holder');
  const reader = input.texts('reader');
  const lifetimeMs = input.integer('expires-in-ms', 1_000, MAX_LIFETIME_MS);
  const entry = {
    name,
    tokenHashes: [lifetimeMs === undefined ? hash : { hash, expires: new Date(Date.now() + lifetimeMs).toISOString() }],
    ...(input.has('operator') && { operator: true }),
    ...(input.has('backup') && { backup: true }),
    ...(holder.length > 0 && { holder }),
    ...(reader.length > 0 && { reader }),
  };
  if (name === undefined) input.addProblem('the name is missing: fencepost token create <name>');
  const parsed = parsePolicy('', Buffer.from(JSON.stringify({ principals: [{ ...entry, name: name ?? 'missing' }] })));
  if ('problems' in parsed) for (const problem of parsed.problems) input.addProblem(aboutArgument(problem));
  return entry;
}

/** Replaces the position and the field in a finding with the argument that they came from. */
function aboutArgument(finding: string): string {
  return finding.replace(/^\S+ principals\[0\]\.(\w+)\S*/, '--$1').replace(/^--name/, 'the name');
}

async function save(path: string, token: string): Promise<void> {
  try {
    // An existing file may be the only copy of a token that is in use.
    await writeFile(path, `${token}\n`, { flag: 'wx', mode: 0o600 });
  } catch (error) {
    throw new UsageError('fencepost token cannot create the file; give --out a new path', [errorMessage(error)]);
  }
}
