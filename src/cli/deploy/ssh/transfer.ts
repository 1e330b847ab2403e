/** Moves files between this machine and the hosts. Everything passes through ssh itself, so the hosts need no SFTP. */
import { randomUUID } from 'node:crypto';
import { createWriteStream, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { fileFailure, keepOtherIncarnation } from '../../../server/backup/files.js';
import { shellWord } from '../../../base/shell-word.js';
import { SECRET } from '../../cert/changes.js';
import { EXIT, type Io } from '../../io.js';
import { type Outcome, type Running, startProgram } from './program.js';
import type { Remote } from './remote.js';

/**
 * Pipes the output of one program into another. With `asGzip`, the receiver gets that format, without compression. Returns the
 * first failure, or else the receiver's outcome.
 */
export async function pipePrograms(sender: Running, receiver: Running, { asGzip = false } = {}): Promise<Outcome> {
  sender.child.stdin.end();
  receiver.output.resume();
  const [from, to] = [sender.output, receiver.child.stdin];
  // A broken pipe ends the other program too, and the exit codes tell which one failed.
  const piped = (asGzip ? pipeline(from, createGzip({ level: 0 }), to) : pipeline(from, to)).catch(() => undefined);
  const first = await Promise.race([sender.outcome, receiver.outcome]);
  if (first.code !== 0) for (const { child } of [sender, receiver]) child.kill();
  const [sent, received] = await Promise.all([sender.outcome, receiver.outcome, piped]);
  return [first, received, sent].find(({ code }) => code !== 0) ?? received;
}

/** Copies files and folders into the new, private folder `into` on the host. `paths` maps their names there to local paths. */
export async function send(
  { remote, io }: { readonly remote: Remote; readonly io: Io },
  host: string,
  into: string,
  paths: ReadonlyMap<string, string>,
): Promise<Outcome> {
  // tar follows these links. It would read escapes and flags in names that were given as arguments.
  const links = mkdtempSync(join(tmpdir(), 'fencepost-deploy-'));
  try {
    for (const [name, path] of paths) {
      mkdirSync(dirname(join(links, name)), { recursive: true });
      symlinkSync(path, join(links, name));
    }
    // On macOS, tar would add a file for the extended attributes of each file.
    const tar = startProgram('tar', ['-chf', '-', '.'], links, { ...io.environment, COPYFILE_DISABLE: '1' });
    // tar accepts an archive that ends between two files, but gzip's checksum reveals a dropped connection.
    const unpack = `mkdir -m 700 ${into} && tar -xzmf - --no-same-owner -C ${into}`;
    return await pipePrograms(tar, remote.start(host, unpack), { asGzip: true });
  } finally {
    rmSync(links, { recursive: true });
  }
}

/** Copies a backup from root's home directory on the host to `path`, which is never left incomplete. */
export async function fetch(remote: Remote, host: string, file: string, path: string): Promise<Outcome> {
  const draft = `${path}.${randomUUID()}`;
  const { child, output, outcome } = remote.start(host, `cat ${shellWord(`./${file}`)}`);
  child.stdin.end();
  try {
    await pipeline(output, createWriteStream(draft, { mode: SECRET, flush: true }));
    if ((await outcome).code === 0) {
      await keepOtherIncarnation(path, draft);
      renameSync(draft, path);
    }
    return await outcome;
  } catch (error) {
    const failure = fileFailure(error);
    if (failure === undefined) throw error;
    return { code: EXIT.no, errors: failure.message };
  } finally {
    child.kill();
    rmSync(draft, { force: true });
  }
}
