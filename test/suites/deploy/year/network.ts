/** Hosts with network namespaces of their own, on a bridge in this process's namespace, which has no other link. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { networkInterfaces } from 'node:os';
import { basename, resolve } from 'node:path';
import { execute } from '../../../support/processes/child.js';
import { Host } from '../host.js';
import type { Sshd } from './sshd.js';

const NETWORK = '192.0.2.';

/** Runs `ip` commands, in the network namespace at `path` or else in that of this process. */
function ip(commands: readonly string[], path = '/proc/self/ns/net'): void {
  execFileSync('nsenter', [`--net=${path}`, 'ip', '-batch', '-'], { input: commands.join('\n') });
}

export class Network {
  readonly machines: Machine[] = [];
  readonly #sshd: Sshd | undefined;
  #addresses = 0;

  /** With `sshd`, every host also accepts real logins. */
  constructor(sshd: Sshd | undefined) {
    this.#sshd = sshd;
    if (Object.keys(networkInterfaces()).length > 0) throw new Error('a year must run in a new network namespace');
    // A bridge without a MAC address of its own takes that of a port, and changes it when ports are added.
    ip([
      'link set lo up',
      'link add name lan address 02:00:00:00:00:01 up type bridge',
      `address add ${NETWORK}254/24 dev lan`,
    ]);
  }

  newAddress(): string {
    return `${NETWORK}${++this.#addresses}`;
  }

  newMachine(): Machine {
    const machine = new Machine(`host${this.machines.length + 1}`, this.newAddress(), this.#sshd);
    this.machines.push(machine);
    return machine;
  }
}

/** A host on the network. A link in the working directory leads from its address to its folder. */
export class Machine extends Host {
  address = '';
  readonly #sshd: Sshd | undefined;

  constructor(name: string, address: string, sshd: Sshd | undefined) {
    super(resolve(name));
    this.#sshd = sshd;
    writeFileSync(this.path('net'), '');
    execFileSync('unshare', [`--net=${this.path('net')}`, 'true']);
    ip([`link add name ${name} up master lan type veth peer name eth0 netns ${this.path('net')}`]);
    ip(['link set lo up', 'link set eth0 up'], this.path('net'));
    this.setAddress(address);
    sshd?.startOn(this);
  }

  /** How often its node has exited. systemd may have restarted it since. */
  get exits(): number {
    return this.log.split('systemd: fencepost.service exited').length - 1;
  }

  /** How often its node has written its data again from memory. */
  get rewrites(): number {
    return this.log.match(/"method":"rewrite".*"data directory repaired"/g)?.length ?? 0;
  }

  /** Whether its node has given up its data directory, and systemd has given up the node. */
  get hasRetired(): boolean {
    return existsSync(this.path('var/lib/fencepost/RETIRED')) && !this.runsNode;
  }

  /** The command line of its running node. */
  get commandLine(): string {
    return readFileSync(`/proc/${readFileSync(this.path('run/fencepost.service.pid'), 'utf8').trim()}/cmdline`, 'utf8');
  }

  setAddress(address: string): void {
    ip(['address flush dev eth0', `address add ${address}/24 dev eth0`], this.path('net'));
    if (this.address !== '') rmSync(this.address);
    symlinkSync(this.folder, address);
    this.address = address;
  }

  async ssh(command: string): Promise<void> {
    await execute('ssh', [`root@${this.address}`, command]);
  }

  /** The link goes down first, so that no peer learns that its connections have ended. */
  override powerOff(): void {
    ip([`link set ${basename(this.folder)} down`]);
    this.signalAll('SIGKILL');
    super.powerOff();
  }

  /** Signals the host's processes, or only those whose command line starts with `prefix`. */
  signalAll(signal: NodeJS.Signals, prefix = ''): void {
    const namespace = `net:[${statSync(this.path('net')).ino}]`;
    for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
      try {
        const isHere = readlinkSync(`/proc/${pid}/ns/net`) === namespace;
        if (isHere && readFileSync(`/proc/${pid}/cmdline`, 'utf8').startsWith(prefix))
          process.kill(Number(pid), signal);
      } catch {
        // The process has ended.
      }
    }
  }

  /** Switches the host on, and starts the enabled services that do not run. */
  async boot(): Promise<void> {
    ip([`link set ${basename(this.folder)} up`]);
    const wasOff = mkdirSync(this.path('run'), { recursive: true }) !== undefined;
    if (wasOff) this.#sshd?.startOn(this);
    await this.ssh('systemctl default');
  }

  /** Deletes the node's files, but not their directory. */
  emptyDisk(): void {
    for (const name of readdirSync(this.path('var/lib/fencepost')))
      rmSync(this.path(`var/lib/fencepost/${name}`), { recursive: true, force: true });
  }
}
