/** Tests the logins of `deploy` with the real OpenSSH. Each login starts an sshd on a pipe, and all targets are on loopback. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'vitest';
import { Remote } from '../../../src/cli/deploy/ssh/remote.js';
import type { Io } from '../../../src/cli/io.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { execute } from '../../support/processes/child.js';

const OPENSSH = process.env['FENCEPOST_OPENSSH_BIN'] ?? '';

/** Returns the settings of a host on a new port, which responds with `greeting`. */
async function listener(context: TestContext, greeting = ''): Promise<string> {
  const respond = (socket: Socket): void => {
    socket.on('error', () => undefined).resume();
    if (greeting !== '') socket.end(greeting);
  };
  const server = createServer(respond).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.onTestFinished(() => void server.close());
  return `HostName 127.0.0.1\nPort ${(server.address() as AddressInfo).port}`;
}

/** `configuration` may use the host `live`, which accepts a login. */
async function remoteWith(context: TestContext, configuration: string): Promise<Remote> {
  const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;
  context.skip(OPENSSH === '' || !canMount, 'needs root, unshare, and OpenSSH 10 in FENCEPOST_OPENSSH_BIN');
  const folder = temporaryFolder(context.onTestFinished);
  const path = (name: string): string => join(folder, name);
  await execute(join(OPENSSH, 'ssh-keygen'), ['-q', '-t', 'ed25519', '-N', '', '-f', path('key')]);
  // Like the hosts of the other tests, this one has its own users and its own home directory.
  mkdirSync(path('etc'));
  writeFileSync(path('etc/passwd'), `root:x:0:0::${folder}:/bin/sh\nsshd:x:74:74::/var/empty:/bin/false\n`);
  writeFileSync(path('etc/sshd_config'), `HostKey ${path('key')}\nAuthorizedKeysFile key.pub\nStrictModes no\n`);
  const sshd = `mount --bind ${path('etc')} /etc && exec ${OPENSSH}/sshd -i -f /etc/sshd_config -E ${path('log')}`;
  const common = `Host live
ProxyCommand unshare --mount sh -c '${sshd}'
Host *
BatchMode yes
IdentityAgent none
IdentityFile ${path('key')}
UserKnownHostsFile ${path('known-hosts')}
StrictHostKeyChecking accept-new
LogLevel QUIET`;
  writeFileSync(path('config'), `${configuration}\n${common}\n`);
  writeFileSync(path('ssh'), `#!/bin/sh\nexec ${OPENSSH}/ssh -F ${path('config')} "$@"\n`, { mode: 0o755 });
  const environment: Io['environment'] = { PATH: `${folder}:/usr/bin:/bin` };
  const remote = new Remote({ folder, environment } as Io, 'root');
  context.onTestFinished(() => {
    remote.close();
  });
  return remote;
}

test("the settings for the user's own sessions do not reach a script", async (context) => {
  const usedPort = /\d+$/.exec(await listener(context))?.[0] ?? '';
  const settings = `Host live
RemoteCommand tmux attach
SessionType none
StdinNull yes
ForkAfterAuthentication yes
ExitOnForwardFailure yes
LocalForward 127.0.0.1:${usedPort} 127.0.0.1:${usedPort}`;
  const remote = await remoteWith(context, settings);
  const lines: string[] = [];
  const { code } = await remote.run('live', 'cat', { input: 'hello\n', onOutput: (line) => lines.push(line) });
  context.expect([code, lines]).toEqual([0, ['hello']]);
});

test.concurrent.for([
  { host: 'silent', route: '', isDown: true },
  { host: 'silent', route: 'ProxyJump root@live:22', isDown: true },
  { host: 'responding', route: 'ProxyJump live', isDown: false },
  { host: 'silent', route: 'ProxyJump silent', isDown: false },
  { host: 'silent', route: 'ProxyJump live,silent', isDown: false },
  { host: 'silent', route: 'ProxyCommand ssh -W %h:%p silent', isDown: false },
])('a $host host with the route $route is down: $isDown', { timeout: 90_000 }, async (row, context) => {
  const target = await listener(context, row.host === 'silent' ? '' : 'SSH-2.0-closing\r\n');
  const remote = await remoteWith(
    context,
    `Host web\n${target}\n${row.route}\nHost silent\n${await listener(context)}`,
  );
  const failure = await remote.run('web', 'true');
  context.expect(await remote.isDown('web', failure), failure.errors).toBe(row.isDown);
});
