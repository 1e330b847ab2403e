/** Bearer tokens, locks, elections, semaphores, backups, `move` and `init`. The node has an access file. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddress } from '../../../../../src/testing/processes/ports.js';
import { metricFacts } from '../facts.js';
import { nodeSettings, request, startNode } from '../harness/node.js';
import { Transcript, words } from '../harness/transcript.js';
import { jsonLines, LIMIT_MS, type Run, Workspace } from '../harness/workspace.js';

export function observeOperations(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const transcript = new Transcript(workspace);
    const step = (name: string, line: string) => transcript.step(name, words(line));
    await step('version', 'version');
    for (const shell of ['bash', 'zsh', 'fish']) await step(`completion ${shell}`, `completion ${shell}`);
    await step('token create', 'token create app --json --holder jobs/ --reader orders/');
    await step('token create with an expiry', 'token create saver --json --backup --expires-in-ms 900000');
    await step('token create into a file', 'token create ops --json --operator --out ops.token');
    const secret = readFileSync(join(workspace.folder, 'ops.token'), 'utf8').trim();
    const tokenHashes = [`sha256:${createHash('sha256').update(secret).digest('hex')}`];
    const settings = { ...(await nodeSettings(workspace)), accessFile: join(workspace.folder, 'access.json') };
    writeFileSync(settings.accessFile, JSON.stringify({ principals: [{ name: 'ops', tokenHashes, operator: true }] }));
    const node = await startNode(workspace, settings);
    const anonymous = `--endpoints ${settings.clientAddress} --timeout ${LIMIT_MS}ms`;
    const cluster = `${anonymous} --bearer-token-file ops.token`;

    await step('health', `health --json ${cluster}`);
    await step('health with API endpoints', `health --json --api-endpoints ${await freeAddress()} ${cluster}`);
    await step('get without a token', `get --json a ${anonymous}`);
    for (const env of [{ FENCEPOST_BEARER_TOKEN: secret }, { FENCEPOST_BEARER_TOKEN_FILE: 'ops.token' }])
      await transcript.step(`get with ${Object.keys(env).join()}`, words(`get a ${anonymous}`), { env });
    const tokenCommand = words(`health --json --wait 1m ${anonymous} --bearer-token-command`, 'cat ops.token');
    await transcript.step('health --wait with a token command', tokenCommand);
    const metrics = metricFacts(await (await request(settings, '/metrics')).text());
    transcript.facts.push(...metrics.filter((fact) => fact.includes('_access_')));
    await holdLeases(workspace, transcript, cluster);

    for (const line of ['grow gpu 4', 'shrink --yes gpu 3', 'list g', 'delete --yes gpu', 'grow other 2'])
      await step(`semaphore ${line}`, `semaphore ${line} --json ${cluster}`);

    // The first save waits until the node's snapshot has the semaphores. With --local, the second one would not.
    await step('snapshot save --keep', `snapshot save --json hourly.backup --keep 2 ${cluster}`);
    await step('snapshot save', `snapshot save --json --local a.backup ${cluster}`);
    await step('snapshot inspect', 'snapshot inspect --json a.backup');
    await step('snapshot inspect of another file', 'snapshot inspect --json access.json');
    await step('snapshot restore', 'snapshot restore --json a.backup --data-dir restored --floor 5 --hold 1s');
    node.signal('SIGTERM');
    await node.exited;
    const recover = 'recover --json --save b.backup --data-dir recovered --floor 5 --hold-ms 1000 --from';
    await transcript.step('recover', words(recover, settings.dataDir));
    await step('fence migrate --grant', 'fence migrate --json --print --grant app --at postgres');
    const move = 'move --json --data-dir moved --members n1=127.0.0.1:7209 --from';
    const stopped = await nodeSettings(workspace);
    const member = await startNode(workspace, stopped);
    member.signal('SIGTERM');
    await member.exited;
    await transcript.step('move', words(move, stopped.dataDir));
    await step('init', 'init --dir shop --cluster shop --node n1=127.0.0.1 --client billing=billing/');
    for (const path of readdirSync(join(workspace.folder, 'shop'), { recursive: true, encoding: 'utf8' }))
      transcript.facts.push(`init: writes ${path}`);
    await workspace.succeed(words('init --dir lost --cluster compat --node n1=127.0.0.1'));
    await step('init --restore', 'init --dir lost --restore a.backup --grant-freeze 1m');
    return transcript.facts;
  });
}

/** Leaves the idle semaphore `gpu` behind. */
async function holdLeases(workspace: Workspace, transcript: Transcript, cluster: string): Promise<void> {
  const start = (line: string, ...more: string[]): Run => workspace.start(words(`${line} ${cluster}`, ...more));
  const step = (name: string, line: string) => transcript.step(name, words(`${line} ${cluster}`));
  const printing = async (line: string): Promise<Run> => {
    const run = start(line);
    await run.until('a lease', () => jsonLines(run.stdout).length > 0);
    return run;
  };
  const lease = '--ttl 15m --cool-down 1s --holder ann --meta team=red';

  const acquire = start(`acquire --token-only --encode café --wait 1s --min-hold-ms 1000 ${lease}`);
  await transcript.finish('acquire --token-only', acquire);
  transcript.note('acquire --token-only: prints only the token', /^\d+\n$/.test(acquire.stdout));
  await step('get --encode', 'get --json --encode café');

  const script = 'console.log(process.env.FENCING_ISSUER); process.exitCode = 7';
  const job = start(`lock nightly --min-hold 15m --kill-after 1s ${lease}`, '--', process.execPath, '-e', script);
  await transcript.finish('lock with a command that exits with 7', job);
  transcript.note('lock: FENCING_ISSUER is the issuer', job.stdout === 'fencepost:compat\n');
  await transcript.finish('acquire during a minimum hold', start('acquire --json nightly'));
  for (const name of ['end-cool-down', 'end-cool-down of an open domain'])
    await step(name, 'end-cool-down --json nightly --note early');
  await step('acquire --shared', 'acquire --json --shared catalog --ttl 15m --holder ann');

  const labels = '--ttl 15m --meta member=a --meta shards=2';
  await workspace.succeed(words(`acquire billing/shards --slots 2 ${labels} ${cluster}`));
  await step('group', 'group --json billing');

  const lock = await printing(`lock --json gpu --slots 2 --wait forever --crash-grace 10m ${lease}`);
  await step('get of a semaphore', 'get --json billing/shards');
  const leader = await printing(`elect --json scheduler here ${lease}`);
  const listener = await printing('elect --json --listen scheduler');
  for (const [name, run] of Object.entries({ lock, 'elect --listen': listener, elect: leader })) {
    run.signal('SIGINT');
    await transcript.finish(name, run);
  }
}
