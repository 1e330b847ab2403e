/** The exit codes and JSON documents of commands that do not succeed, and the flags that need no cluster. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddress } from '../../../../../src/testing/processes/ports.js';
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
    const killed = words('run c', ...cluster, '--', process.execPath, '-e', 'process.kill(process.pid, 9)');
    await transcript.step('run of a command that gets SIGKILL', killed);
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

async function withoutCluster(workspace: Workspace, transcript: Transcript): Promise<void> {
  const closed = `--endpoints ${await freeAddress()} --timeout-ms 200`;
  for (const command of ['status', 'acquire orders', 'get orders', 'watch', 'limits', 'member list'])
    await transcript.step(`${command}, unreachable`, words(`${command} --json ${closed}`));
  await transcript.step('usage error: an unknown command', ['no-such-command']);
  await transcript.step('usage error: an unknown flag', words(`get orders --no-such-flag ${closed}`));
  await transcript.step('usage error: run without a command', words(`run orders ${closed}`));
  for (const line of ['--help', '-h', 'help get', 'get --help', 'get -h']) await transcript.step(line, words(line));
  const { version } = JSON.parse(readFileSync(join(workspace.root, 'package.json'), 'utf8')) as { version: string };
  for (const flag of ['--version', '-V']) {
    const run = await workspace.call([flag]);
    transcript.record(flag, run);
    transcript.note(`${flag}: prints the version of the package`, run.stdout.trim() === version);
  }
}
