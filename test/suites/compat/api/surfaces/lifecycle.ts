/** The commands that change members or run nodes: `member`, `dev`, and the exit codes of `start`. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { metricFacts } from '../facts.js';
import { nodeSettings, request, startNode, untilStatus, writeConfig } from '../harness/node.js';
import { errorFacts, Rpc } from '../harness/rpc.js';
import { Transcript, words } from '../harness/transcript.js';
import { jsonLines, LIMIT_MS, Workspace } from '../harness/workspace.js';

export async function observeLifecycle(root: string): Promise<string[]> {
  const facts: string[] = [];
  for (const scenario of [changeMembers, startExitCodes, dev])
    await Workspace.use(root, async (workspace) => {
      const transcript = new Transcript(workspace);
      await scenario(workspace, transcript);
      facts.push(...transcript.facts);
    });
  // This reason is a message, whose wording may change.
  return facts.filter((fact) => !fact.startsWith('member can-stop: $.reason ='));
}

/** The second node votes only at the end, so no election on a busy machine can change what the earlier steps print. */
async function changeMembers(workspace: Workspace, transcript: Transcript): Promise<void> {
  const first = await nodeSettings(workspace, 'n1');
  const second = { ...(await nodeSettings(workspace, 'n2')), form: false };
  await startNode(workspace, first);
  const lost = await startNode(workspace, second);
  const cluster = ['--json', '--endpoints', first.clientAddress, '--timeout-ms', String(LIMIT_MS)];

  const notReady = await request(second, '/readyz');
  transcript.facts.push(
    `GET /readyz before joining: ${notReady.status} ${/^\w+:/.exec(await notReady.text())?.[0] ?? ''}`,
  );
  const rpc = new Rpc(workspace, second.clientAddress);
  await lost.until('the client port', async () => (await rpc.errorOf('GetStatus', {})) === undefined);
  transcript.facts.push(...errorFacts('a node that has not joined', await rpc.errorOf('Get', { domain: 'a' })));

  await transcript.step('member add', words(`member add n2 ${second.peerAddress}`, ...cluster));
  const metrics = metricFacts(await (await request(first, '/metrics')).text());
  transcript.facts.push(...metrics.filter((fact) => fact.includes('_member_')));
  await transcript.step('transfer-leadership to a learner', words('transfer-leadership n2', ...cluster));
  await transcript.step('member can-stop', words('member can-stop n2', ...cluster));
  await transcript.step('member set-address', words(`member set-address n2 ${second.peerAddress}`, ...cluster));

  lost.signal('SIGKILL');
  await lost.exited;
  rmSync(second.dataDir, { recursive: true });
  await startNode(workspace, second);
  await transcript.step('member replace', words('member replace n2', ...cluster));
  await transcript.step('member replace at an address', words(`member replace n2 ${second.peerAddress}`, ...cluster));
  await transcript.step('member promote', words('member promote n2', ...cluster));
  await transcript.step('member remove', words('member remove --force n2', ...cluster));
  await transcript.step('transfer-leadership without a node', words('transfer-leadership', ...cluster));
}

async function startExitCodes(workspace: Workspace, transcript: Transcript): Promise<void> {
  const settings = await nodeSettings(workspace);
  const start = ['start', '--config', writeConfig(settings)];
  const stopped = await startNode(workspace, settings);
  stopped.signal('SIGTERM');
  await transcript.finish('start, stopped by SIGTERM', stopped);
  await transcript.step('start on the directory of another cluster', [...start, '--cluster', 'another']);
  await transcript.step('start with a usage error', [...start, '--tick-ms', 'never']);

  // No input provokes an internal error, so a preloaded module throws one into the running node.
  const preload = join(workspace.folder, 'bug.mjs');
  writeFileSync(preload, "process.on('SIGUSR2', () => { throw new Error('a simulated bug'); });");
  const buggy = workspace.start(start, { env: { NODE_OPTIONS: `--import=${pathToFileURL(preload).href}` } });
  await untilStatus(buggy, settings, '/readyz', 200);
  buggy.signal('SIGUSR2');
  await transcript.finish('start, after an internal error', buggy);

  const diskless = await startNode(workspace, settings);
  rmSync(settings.dataDir, { recursive: true, maxRetries: 10 });
  const rpc = new Rpc(workspace, settings.clientAddress);
  await rpc.errorOf('Acquire', { domain: 'a', requestId: randomUUID(), holder: 'ann' });
  await transcript.finish('start, after its data directory was deleted', diskless);
}

/** The first two forms find a configuration file, because `dev` would otherwise take the default ports of this machine. */
async function dev(workspace: Workspace, transcript: Transcript): Promise<void> {
  const settings = await nodeSettings(workspace);
  const configs = join(workspace.folder, 'config');
  mkdirSync(configs);
  writeConfig(settings, join(configs, 'n1.json'));
  for (const [name, flags] of [
    ['dev with a configuration folder', ['--config-dir', configs]],
    ['dev with the folder of an earlier run', ['--nodes', '1', '--data-dir', workspace.folder]],
  ] as const) {
    const run = workspace.start(['dev', ...flags]);
    await untilStatus(run, settings, '/readyz', 200);
    run.signal('SIGINT');
    await transcript.finish(name, run);
  }
  const controlled = workspace.start(words('dev --control --nodes 1'));
  await transcript.finish('dev --control without input', controlled);
  transcript.documents('dev --control', jsonLines(controlled.stdout));
}
