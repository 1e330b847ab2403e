/** A real sshd for each host, and the operator's keys and configuration for the real ssh. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Host } from '../host.js';

/** The folder of the real `ssh`, for the front of the path. */
export const REAL_SSH = 'real-ssh';
/** Each connection adds a line with the process ids of ssh and of its parent, and with the host. */
export const CONNECTIONS = 'connections.log';

export class Sshd {
  readonly #openssh: string;

  /** `openssh` is the folder that has `bin/sshd`. Writes the keys into the working directory. */
  constructor(openssh: string) {
    this.#openssh = openssh;
    for (const key of ['host-key', 'user-key'])
      execFileSync(join(openssh, 'bin/ssh-keygen'), ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
    writeFileSync('known-hosts', `* ${readFileSync('host-key.pub', 'utf8')}`);
    // Half of the hosts permit only a user with sudo, and nothing but this file says so.
    const configuration = `Host *1 *3 *5 *7 *9
  User ops
Host *
  IdentityFile ${resolve('user-key')}
  UserKnownHostsFile ${resolve('known-hosts')}
  StrictHostKeyChecking yes
  RequestTTY force
`;
    writeFileSync('ssh-config', configuration);
    writeFileSync(CONNECTIONS, '');
    mkdirSync(REAL_SSH);
    // ssh ignores $HOME, so only a flag keeps it from the configuration of the user who runs the tests.
    const launcher = `#!/bin/bash
[[ $1 = -[OG] ]] || echo "$$ $PPID \${*: -2:1}" >>'${resolve(CONNECTIONS)}'
exec '${openssh}/bin/ssh' -F '${resolve('ssh-config')}' "$@"
`;
    writeFileSync(join(REAL_SSH, 'ssh'), launcher, { mode: 0o755 });
  }

  /** Starts the daemon on a host that has just been switched on. */
  startOn(machine: Host & { readonly address: string }): void {
    const path = `/usr/local/bin:${process.env['PATH'] ?? ''}`;
    if (!readFileSync(machine.path('etc/passwd'), 'utf8').includes('sshd')) addUsers(machine, path);
    // The stand-in for systemctl needs HOST. A banner must not confuse a task.
    const configuration = `HostKey ${resolve('host-key')}
AuthorizedKeysFile ${resolve('user-key.pub')}
SshdSessionPath ${this.#openssh}/libexec/sshd-session
SshdAuthPath ${this.#openssh}/libexec/sshd-auth
StrictModes no
PerSourcePenalties no
PidFile none
Banner /etc/banner
SetEnv HOST=${machine.folder} PATH=${path}
`;
    writeFileSync(machine.path('etc/sshd_config'), configuration);
    const daemon = `${this.#openssh}/bin/sshd -f /etc/sshd_config -E ${machine.path('sshd.log')}`;
    execFileSync('ssh', [`root@${machine.address}`, daemon], { stdio: ['ignore', 'ignore', 'inherit'] });
  }
}

function addUsers(machine: Host, path: string): void {
  appendFileSync(machine.path('etc/passwd'), 'sshd:x:74:74::/var/empty:/bin/false\nops:x:1000:1000::/:/bin/bash\n');
  appendFileSync(machine.path('etc/group'), 'sshd:x:74:\nops:x:1000:\n');
  writeFileSync(machine.path('etc/banner'), 'Authorised users only.\n');
  const sudoers = `Defaults !pam_session, !pam_setcred, !pam_acct_mgmt, !syslog, !fqdn, env_keep=HOST, secure_path="${path}"
ops ALL=(ALL) NOPASSWD: ALL
`;
  writeFileSync(machine.path('etc/sudoers'), sudoers, { mode: 0o440 });
  mkdirSync(machine.path('etc/pam.d'));
  writeFileSync(machine.path('etc/pam.d/other'), 'auth required pam_deny.so\n');
}
