/** Hosts with a real systemd and Debian's sshd, on networks that have no route to this machine. */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type Result } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import { until } from '../../../support/until.js';

/** The root file system of a new host, which `.ci/install` builds. */
export const IMAGE = process.env['FENCEPOST_HOST_IMAGE'];

const BOOT = join(ROOT, 'test/suites/deploy/cloud/boot.sh');
const PATH = '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** These would need a mirror, a console or a disk. */
const MASKED = [
  'apt-daily.timer',
  'apt-daily-upgrade.timer',
  'console-getty.service',
  'e2scrub_reap.service',
  'e2scrub_all.timer',
  'fstrim.timer',
];
const ADD_USER = `useradd --create-home --shell /bin/bash ops
echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops
install -d -o ops /home/ops/.ssh
install -o ops -m 600 /share/key.pub /home/ops/.ssh/authorized_keys
install -o ops -m 600 /share/key /home/ops/.ssh/id_ed25519`;

const run = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', env: { PATH } }).trim();

export class Lab implements AsyncDisposable {
  /** The name of the cgroup, and of the network namespace that has the bridges. */
  readonly name = `fencepost-test-${randomBytes(4).toString('hex')}`;
  readonly cgroup = join(run('findmnt', '-nft', 'cgroup2', '-o', 'TARGET'), this.name);
  readonly folder: string;
  /** Every host sees this folder as /share. */
  readonly share: string;
  readonly #hosts: CloudHost[] = [];
  readonly #bridges = new Set<string>();

  constructor(folder: string) {
    this.folder = folder;
    this.share = join(folder, 'share');
    mkdirSync(this.share);
    chmodSync(this.share, 0o777);
    for (const key of ['key', 'host-key'])
      run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(this.share, key));
    run('ip', 'netns', 'add', this.name);
  }

  /** Boots a new host. Addresses that differ only in their last number share a network. */
  async add(name: string, ...addresses: string[]): Promise<CloudHost> {
    const host = new CloudHost(this, name);
    this.#hosts.push(host);
    run('ip', 'netns', 'add', host.network);
    run('ip', '-n', host.network, 'link', 'set', 'lo', 'up');
    for (const [at, address] of addresses.entries()) {
      const bridge = `br${address.replace(/\.\d+$/, '')}`;
      if (!this.#bridges.has(bridge)) run('ip', '-n', this.name, 'link', 'add', bridge, 'up', 'type', 'bridge');
      this.#bridges.add(bridge);
      const link = `link add ${name}${at} up master ${bridge} type veth peer name eth${at} netns ${host.network}`;
      run('ip', '-n', this.name, ...link.split(' '));
      run('ip', '-n', host.network, 'address', 'add', `${address}/24`, 'dev', `eth${at}`);
      run('ip', '-n', host.network, 'link', 'set', `eth${at}`, 'up');
    }
    await host.reinstall();
    return host;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.#hosts) await host.powerOff();
    for (const network of [...this.#hosts.map((host) => host.network), this.name])
      run('ip', 'netns', 'delete', network);
    removeCgroup(this.cgroup);
  }
}

export class CloudHost {
  readonly network: string;
  readonly #lab: Lab;
  readonly #name: string;
  readonly #folder: string;
  readonly #cgroup: string;
  #launcher: Child | undefined;

  constructor(lab: Lab, name: string) {
    this.#lab = lab;
    this.#name = name;
    this.network = `${lab.name}-${name}`;
    this.#folder = join(lab.folder, name);
    this.#cgroup = join(lab.cgroup, name);
  }

  /** Erases the disk, and boots an operating system with the user `ops`, who may use sudo. The host key stays. */
  async reinstall(): Promise<void> {
    await this.powerOff();
    rmSync(this.#folder, { recursive: true, force: true });
    for (const each of ['disk/etc/ssh', 'disk/etc/systemd/system', 'work', 'root'])
      mkdirSync(join(this.#folder, each), { recursive: true });
    const etc = (file: string): string => join(this.#folder, 'disk/etc', file);
    const files = {
      hostname: this.#name,
      hosts: `127.0.0.1 localhost ${this.#name}\n`,
      'resolv.conf': '',
      'machine-id': '',
    };
    for (const [file, text] of Object.entries(files)) writeFileSync(etc(file), text);
    for (const unit of MASKED) symlinkSync('/dev/null', etc(`systemd/system/${unit}`));
    for (const end of ['', '.pub'])
      cpSync(join(this.#lab.share, `host-key${end}`), etc(`ssh/ssh_host_ed25519_key${end}`));
    await this.boot();
    await this.root(ADD_USER);
  }

  async boot(): Promise<void> {
    mkdirSync(this.#cgroup, { recursive: true });
    const namespaces = [
      'nsenter',
      `--net=/run/netns/${this.network}`,
      'unshare',
      '--mount',
      '--cgroup',
      '--pid',
      '--fork',
      '--mount-proc',
      '--kill-child',
    ];
    const boot = ['sh', BOOT, this.#folder, IMAGE ?? '', this.#lab.share];
    const enter = ['-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', this.#cgroup];
    const launcher = (this.#launcher = new Child('sh', [...enter, ...namespaces, ...boot], { env: { PATH } }));
    const isUp = async (): Promise<boolean> =>
      this.#systemd() !== undefined &&
      (await this.#enter('sh', '-c', 'systemctl is-active --quiet ssh').result()).code === 0;
    await until(`${this.#name} to boot`, isUp, { everyMs: 200, more: () => launcher.output });
  }

  /** Kills every process of the host at once. */
  async powerOff(): Promise<void> {
    if (this.#launcher === undefined) return;
    await this.#launcher.kill();
    this.#launcher = undefined;
    await until(`${this.#name} to be off`, () =>
      readFileSync(join(this.#cgroup, 'cgroup.events'), 'utf8').includes('populated 0'),
    );
    removeCgroup(this.#cgroup);
  }

  /** Runs a script as root, as on the console, and returns its output. */
  async root(script: string): Promise<string> {
    return (await this.#enter('sh', '-ec', script).success()).stdout.trim();
  }

  /** Runs a script as `ops`, in /share. */
  asUser(script: string): Promise<Result> {
    const user = ['setpriv', '--reuid=ops', '--regid=ops', '--init-groups', 'env', 'HOME=/home/ops'];
    return this.#enter(...user, 'bash', '-ec', `cd /share\n${script}`).result();
  }

  /** Applies firewall rules. */
  filter(rules: string): void {
    run('nsenter', `--net=/run/netns/${this.network}`, 'nft', rules);
  }

  #enter(...command: string[]): Child {
    const namespaces = ['--mount', '--uts', '--ipc', '--net', '--pid', '--root', '--wd'];
    return new Child('nsenter', ['--target', this.#systemd() ?? '', ...namespaces, ...command], { env: { PATH } });
  }

  /** The id of the host's process 1. systemd puts itself into this cgroup. */
  #systemd(): string | undefined {
    const file = join(this.#cgroup, 'payload/init.scope/cgroup.procs');
    const ids = existsSync(file) ? (readFileSync(file, 'utf8').match(/\d+/g) ?? []) : [];
    // Its children are there too, just after they were forked.
    return ids.find((id) => spawnSync('grep', ['-qP', '^NSpid:.*\\t1$', `/proc/${id}/status`]).status === 0);
  }
}

function removeCgroup(path: string): void {
  if (existsSync(path)) spawnSync('find', [path, '-depth', '-type', 'd', '-delete']);
}
