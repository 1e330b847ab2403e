/** The exit codes and JSON documents of commands that do not succeed, and the flags that need no cluster. */
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddress } from '../../../../src/testing/processes/ports.js';
import { nodeSettings, startNode } from '../harness/node.js';
import { Rpc } from '../harness/rpc.js';
import { Transcript, words } from '../harness/transcript.js';
import { LIMIT_MS, Workspace } from '../harness/workspace.js';

export function observeFailures(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const transcript = new Transcript(workspace);
    const settings = await nodeSettings(workspace);
    await startNode(workspace, settings);
    const cluster = ['--endpoints', settings.clientAddress, '--timeout-ms', String(LIMIT_MS)];
    const rpc = new Rpc(workspace, settings.clientAddress);
    await rejectedLeases(transcript, rpc, cluster);
    await runExitCodes(workspace, transcript, rpc, cluster);
    await withoutCluster(workspace, transcript);
    return transcript.facts;
  });
}

async function rejectedLeases(transcript: Transcript, rpc: Rpc, cluster: readonly string[]): Promise<void> {
  const step = <T>(name: string, line: string) => transcript.step<T>(name, words(`${line} --json`, ...cluster));
  const acquire = `acquire orders --ttl-ms 900000 --holder ann --request-id ${randomUUID()}`;
  const { token } = (await step<{ lease: { token: string } }>('acquire', acquire)).lease;
  await step('acquire of a held domain', 'acquire orders');
  await step('force-release with another token', `force-release orders ${BigInt(token) - 1n} --note stuck`);
  await rpc.call('ForceRelease', { domain: 'orders', token, note: 'stuck' });
  await step('acquire repeated after its end', acquire);
  for (const command of ['renew', 'verify', 'release'])
    await step(`${command} of an ended lease`, `${command} orders ${token}`);
  await step('get of a free domain', 'get orders');
  await step('list of nothing', 'list');
  await step('watch from a compacted revision', 'watch --from 1');
  await step('transfer-leadership to a stranger', 'transfer-leadership n9');
  await step('acquire with a usage error that the node finds', 'acquire orders --ttl-ms 1');
}

async function runExitCodes(workspace: Workspace, transcript: Transcript, rpc: Rpc, cluster: readonly string[]) {
  const start = (line: string, ...command: string[]) => workspace.start(words(line, ...cluster, '--', ...command));
  const node = (script: string): string[] => [process.execPath, '-e', script];
  const plainFile = join(workspace.folder, 'plain-file');
  writeFileSync(plainFile, '');
  await transcript.finish('run of a file that is not executable', start('run a', plainFile));
  await transcript.finish('run of a missing file', start('run b', join(workspace.folder, 'missing')));
  await transcript.finish(
    'run of a command that gets SIGKILL',
    start('run c', ...node('process.kill(process.pid, 9)')),
  );
  await rpc.call('Acquire', { domain: 'held', requestId: randomUUID(), holder: 'ann', ttlMs: 900_000 });
  await transcript.finish('run on a held domain', start('run held', ...node('0')));

  const holder = start('run d', ...node('console.log(process.env.FENCING_TOKEN); setTimeout(() => {}, 600000)'));
  await holder.until('the token', () => holder.stdout.endsWith('\n'));
  await rpc.call('ForceRelease', { domain: 'd', token: holder.stdout.trim(), note: 'stuck' });
  await transcript.finish('run that loses its lease', holder);
}

async function withoutCluster(workspace: Workspace, transcript: Transcript): Promise<void> {
  const closed = `--endpoints ${await freeAddress()} --timeout-ms 200`;
  for (const command of ['status', 'acquire orders', 'get orders', 'watch', 'limits', 'member list'])
    await transcript.step(`${command}, unreachable`, words(`${command} --json ${closed}`));
  await transcript.step('run, unreachable', words(`run orders ${closed} --`, process.execPath, '-e', '0'));
  await transcript.step('usage error: an unknown command', ['no-such-command']);
  await transcript.step('usage error: an unknown flag', words(`get orders --no-such-flag ${closed}`));
  await transcript.step('usage error: run without a command', words(`run orders ${closed}`));
  for (const line of ['--help', '-h', 'help get', 'get --help', 'get -h']) await transcript.step(line, words(line));
  const { version } = JSON.parse(readFileSync(join(workspace.root, 'package.json'), 'utf8')) as { version: string };
  for (const flag of ['--version', '-V']) {
    const run = workspace.start([flag]);
    await transcript.finish(flag, run);
    transcript.note(`${flag}: prints the version of the package`, run.stdout.trim() === version);
  }
}
