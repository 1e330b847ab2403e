import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, type TestContext } from 'vitest';
import { EXIT } from '../../../src/server/node/process/main.js';
import { Child } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { probe, untilReadyz } from '../../support/processes/http.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { until } from '../../support/until.js';
import { tool } from './tool.js';

const FILE = 'cluster/systemd/fencepost.service';
const UNIT = readFileSync(FILE, 'utf8');
/** Prints the datagrams that arrive at a Unix socket. Node cannot open such a socket. */
const RECEIVER = `use IO::Socket::UNIX; $| = 1;
my $socket = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $ARGV[0]) or die $!;
print "$_\\n" while sysread $socket, $_, 4096;`;

const folder = temporaryFolder(afterAll);

/** Runs `systemd-analyze verify`. It requires an installed command, so `true` replaces `fencepost`. */
function verify(context: TestContext, unit: string) {
  const copy = join(folder, 'fencepost.service');
  writeFileSync(copy, unit.replace('ExecStart=fencepost ', 'ExecStart=true '));
  return tool(context, 'systemd-analyze', 'systemd')(['verify', '--recursive-errors=no', copy]);
}

describe(FILE, () => {
  it('passes systemd-analyze verify without a warning, unlike a copy with a misspelt key', (context) => {
    expect(verify(context, UNIT)).toEqual({ status: 0, said: '' });
    expect(verify(context, UNIT.replace('ProtectHome', 'ProtectHouse')).said).toContain('ProtectHouse');
  });

  it('has an exposure of at most 2 out of 10 in systemd-analyze security', (context) => {
    const analyze = tool(context, 'systemd-analyze', 'systemd');
    const { status, said } = analyze(['security', '--offline=true', '--threshold=20', FILE]);
    expect(status, said).toBe(0);
  });

  it('accepts notifications from child processes, and does not restart after exits that need an operator', () => {
    const lines = ['Type=notify', 'NotifyAccess=all', `RestartPreventExitStatus=${EXIT.refused} ${EXIT.usage}`];
    expect(UNIT.split('\n')).toEqual(expect.arrayContaining(lines));
  });
});

describe('a node with NOTIFY_SOCKET', () => {
  it('sends READY=1 once it listens, without waiting for a quorum', async (context) => {
    tool(context, 'systemd-notify', 'systemd');
    tool(context, 'perl', 'perl-base');
    const socket = join(folder, 'notify');
    await using receiver = new Child('perl', ['-e', RECEIVER, socket]);
    await until('the socket', () => existsSync(socket));
    await using cluster = await ProcessCluster.create({ environment: { n1: { NOTIFY_SOCKET: socket } } });
    const node = cluster.node();
    cluster.start(node);
    await until('READY=1', () => receiver.stdout.includes('READY=1\n'), { limitMs: 50_000, more: () => node.log });
    expect(await probe(node, '/readyz')).toMatch(/^503 starting: /);
  });

  it('logs advice when systemd-notify is missing, and still becomes ready', async () => {
    const environment = { n1: { NOTIFY_SOCKET: join(folder, 'unused'), PATH: folder } };
    await using cluster = await ProcessCluster.started({ nodes: 1, environment });
    const node = await cluster.untilLeader();
    await until('the advice', () => node.log.includes('put systemd-notify on the PATH'), { limitMs: 50_000 });
    await untilReadyz(node);
  });
});
