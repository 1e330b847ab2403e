/** Makes each event happen. The test causes the accidents, and the operator does the tasks. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { shellWord } from '../../../../src/base/shell-word.js';
import { until } from '../../../support/until.js';
import { Application, GRANT_FREEZE } from './application.js';
import { Checker, type Site } from './checker.js';
import { ageCertificates, replaceWrongNode, useOlderCopy } from './mishaps.js';
import { type Machine, Network } from './network.js';
import { note } from './note.js';
import { Operator, type Program, SHOP } from './operator.js';
import { Outages } from './outages.js';
import type { Accidents, Event, Losses, Rebuild } from './plan.js';
import { certificateExpiry, credentialsIn } from './probe.js';
import type { Sshd } from './sshd.js';

/** No shell, here or on a host, may read anything into this name. */
const BACKUP = shellWord('it\'s $(exit) \\n "shop" *.backup');
const BACKUPS = 'var/lib/fencepost-backup';
const BACKUPS_KEPT = 2;
const MONTH_US = 30n * 86_400_000_000n;

export interface Programs {
  readonly current: Program;
  readonly lastRelease: Program;
}

/** Hosts that left the cluster in one event, and that may boot together. */
interface OldHosts {
  readonly machines: readonly Machine[];
  /** The members that can tell their nodes to stop. A new CA or incarnation leaves none. */
  informants: readonly Machine[];
  /** The nodes that now run elsewhere. */
  readonly successors: readonly string[];
}

export class Year implements Site {
  readonly network: Network;
  readonly application = new Application();
  readonly members = new Map<string, Machine>();
  readonly operator: Operator;
  readonly #checker = new Checker(this);
  readonly #programs: Programs;
  readonly #oldHosts: OldHosts[] = [];
  readonly #lastBackupsOfIncarnations: string[] = [];
  #sizeBeforeEvent = 0;
  #backups: { readonly machine: Machine; readonly files: string[] } | undefined;

  /** With `sshd`, the tasks use ssh. */
  constructor(programs: Programs, sshd: Sshd | undefined) {
    this.#programs = programs;
    this.network = new Network(sshd);
    const outages = sshd && new Outages(this.network, () => Math.max(this.#sizeBeforeEvent, this.members.size));
    this.operator = new Operator(programs.current, (restart) => this.application.receiveFolder(restart), outages);
  }

  async live(event: Event, { typo, outages }: Accidents): Promise<void> {
    const { operator } = this;
    this.#sizeBeforeEvent = this.members.size;
    operator.interruption = event.interruption;
    operator.plannedOutages = outages;
    const [member] = this.members.values();
    // A member's address is wrong only while that member keeps it, and only for another node.
    const hitsMember =
      typo?.hitsMember === true && member !== undefined && keepsHost(event, [...this.members.keys()][0]);
    operator.typo = typo && {
      address: hitsMember ? member.address : this.network.newAddress(),
      // The steps for two nodes on one host would start them on the operator's machine.
      isPasted: typo.isPasted && !hitsMember && ['deploy', 'grow', 'replace'].includes(event.type),
      isDropped: typo.isDropped,
    };
    if (interruptsClients(event)) await this.#happen(event);
    else await this.application.keepLeaseDuring(() => this.#happen(event));
    await this.#checker.whole();
    // Without a schedule, every restore uses this backup from the first day.
    if (event.type === 'deploy') await this.operator.run(`fencepost snapshot save ${BACKUP}`);
    await this.#fireBackupTimer();
  }

  async #happen(event: Event): Promise<void> {
    const { operator, members } = this;
    switch (event.type) {
      case 'deploy':
        if (event.lastRelease) operator.program = this.#programs.lastRelease;
        return operator.task(
          'create --cluster shop --client billing=billing/',
          ...asFlags(this.#onNewHosts(event.nodes)),
        );
      case 'grow':
        return operator.task('add-node', ...this.#onNewHosts(event.nodes));
      case 'shrink':
        return this.#shrink(event.nodes, event.firstIsDown);
      case 'replace':
        return this.#replace(event.losses);
      case 'install old folder':
        return this.#installOldFolder(event.node, event.age);
      case 'boot old hosts':
        return this.#bootOldHosts(event.successorIsDown);
      case 'restart':
        for (const node of members.keys()) {
          await this.#restart(node);
          await operator.run('fencepost health --wait 1m');
        }
        return;
      case 'upgrade':
        return this.#upgrade();
      case 'renew':
        return this.#renew();
      case 'certificates run out':
        await ageCertificates(this, this.#checker, event.expired);
        return event.expired ? operator.task('renew') : this.#seamlessTask('renew');
      case 'use older copy':
        return useOlderCopy(this, this.#checker, event.newerIsLost);
      case 'replace wrong node':
        return replaceWrongNode(this, this.#checker);
      case 'add operator':
        await this.#seamlessTask(`add-operator ${event.name}`);
        await operator.run(`fencepost snapshot save ${event.name}.backup`, event.name);
        return;
      case 'add client':
        await this.#seamlessTask(`add-client ${event.name}=${event.name}/`);
        await operator.run(`fencepost acquire ${event.name}/job`, event.name);
        return;
      case 'revoke':
        this.#dropToken(event.name);
        return this.#seamlessTask(`revoke ${event.name}`);
      case 'rotate token':
        this.#dropToken(event.name);
        return event.leaked
          ? operator.task(`rotate-token ${event.name} --leaked`)
          : this.#seamlessTask(`rotate-token ${event.name}`);
      case 'rotate CA':
        this.#checker.dropped.push({ ca: this.application.credentials.ca });
        this.#isolateOldHosts();
        return this.#seamlessTask('rotate-ca');
      case 'schedule backups':
        return this.#scheduleBackups();
      case 'restore':
      case 'recover':
      case 'bootstrap':
        return this.#rebuild(event);
      case 'dark during rebuild':
        return this.#rebuildInDarkness(event);
      case 'dark during replacement':
        return this.#replaceInDarkness(event.losses);
      case 'dark during leak':
        return this.#rotateInDarkness(event.node, event.name);
      case 'move':
        this.#isolateOldHosts();
        this.#oldHosts.push({ machines: [...members.values()], informants: [], successors: [] });
        this.#endIncarnation();
        return operator.task('move', ...this.#onNewHosts([...members.keys()]));
      case 'readdress':
        this.#endIncarnation();
        this.#isolateOldHosts();
        for (const machine of members.values()) machine.setAddress(this.network.newAddress());
        return operator.task('readdress', ...[...members].map(([node, { address }]) => `${node}=${address}`));
    }
  }

  async #shrink(nodes: readonly string[], firstIsDown: boolean): Promise<void> {
    for (const node of nodes) {
      const machine = this.#hostOf(node);
      if (firstIsDown && node === nodes[0]) {
        machine.powerOff();
        await this.#checker.unhealthy();
      }
      this.members.delete(node);
      await this.operator.task(`remove-node ${node}`);
      assert.ok(!machine.runsNode, `the removed ${node} still runs`);
      this.#oldHosts.push({ machines: [machine], informants: [], successors: [] });
    }
  }

  async #replace(losses: Losses): Promise<void> {
    const successors = await this.#suffer(losses);
    const machines = successors.map((node) => this.#hostOf(node));
    if (machines.length > 0) this.#oldHosts.push({ machines, informants: [...this.members.values()], successors });
    const repaired = this.#repairedAfter(losses);
    const emptied = Object.keys(losses).filter((node) => !successors.includes(node) && !repaired.includes(node));
    if (emptied.length + successors.length === 0) return;
    const reinstalled = emptied.map((node) => `--reinstall ${node}`);
    if (successors.length === 0) await this.operator.task('reinstall', ...emptied);
    else await this.operator.task('replace-host', ...reinstalled, ...this.#onNewHosts(successors));
  }

  async #installOldFolder(node: string, age: number): Promise<void> {
    const { operator } = this;
    const machine = this.#hostOf(node);
    const copies = operator.copiesOf(node);
    await this.#suffer({ [node]: 'reinstalled' });
    const archive = basename(operator.program.archive);
    await operator.run(
      `scp -r ${copies[Math.floor((1 - age) * copies.length)] ?? ''} ${archive} root@${machine.address}:`,
    );
    // The installer and the node are free to reject the folder.
    await operator.try(`ssh root@${machine.address} sh ${node}/install.sh ${archive}`);
    // With repairs, a folder that is still valid makes the node a member again. The rival watches it in either case.
    if (!this.#canRepair(1)) {
      await this.#checker.idle([machine]);
      await this.#checker.unhealthy();
    }
    await operator.task(`reinstall ${node}`);
  }

  async #bootOldHosts(successorIsDown: boolean): Promise<void> {
    for (const { machines, informants, successors } of this.#oldHosts.splice(0)) {
      const boot = async (): Promise<void> => {
        note(`the old hosts ${machines.map(({ address }) => address).join(', ')} boot`);
        await Promise.all(machines.map((machine) => machine.boot()));
        await this.#checker.idle(machines);
      };
      // An old node gets its chance when its successor's connections close.
      const successor = successors.find((node) => this.members.has(node));
      if (successor === undefined) await boot();
      else if (successorIsDown) await this.#restart(successor, boot);
      else {
        await boot();
        await this.#restart(successor);
      }
      const isInformed = informants.some((each) => [...this.members.values()].includes(each));
      if (isInformed && successors.every((node) => this.members.has(node)))
        await until('the replaced nodes to stop for good', () => !machines.some(({ runsNode }) => runsNode));
      for (const machine of machines) machine.powerOff();
      await this.#endRivalAlarms();
    }
  }

  async #rebuildInDarkness({ task, losses, successorsAreDown }: Extract<Event, { task: string }>): Promise<void> {
    const nodes = lostNodes(losses);
    const dark = nodes.map((node) => this.#hostOf(node));
    const successors = [...this.members.values()].filter((machine) => !dark.includes(machine));
    await this.#rebuild({ type: task, losses, floorAhead: false });
    await this.#checker.whole();

    note(`the dark hosts of ${nodes.join(', ')} boot`);
    if (successorsAreDown) {
      for (const machine of successors) await machine.ssh('systemctl stop fencepost');
      await this.#checker.retireAfterRevival(dark, async () => {
        await Promise.all(successors.map((machine) => machine.boot()));
      });
    } else await this.#checker.retireAtBoot(dark);
    const areNamed = async (): Promise<boolean> => {
      const alarms = await this.#checker.rivalAlarms();
      return nodes.every((node) => alarms.some(({ rival }) => rival === node));
    };
    await until(`an alarm about each of ${nodes.join(', ')}`, areNamed, { everyMs: 1000 });
    for (const machine of dark) machine.powerOff();
    await this.#endRivalAlarms();
  }

  async #replaceInDarkness(losses: Losses): Promise<void> {
    const dark = lostNodes(losses).map((node) => this.#hostOf(node));
    await this.#replace(losses);
    await this.#checker.whole();
    note(`the dark host of ${lostNodes(losses).join(', ')} boots`);
    await this.#checker.retireAtBoot(dark);
    for (const machine of dark) machine.powerOff();
  }

  async #rotateInDarkness(node: string, name: string): Promise<void> {
    const machine = this.#hostOf(node);
    const { token } = credentialsIn(`${SHOP}/${name}`);
    this.#dropToken(name);
    note(`the host of ${node} goes dark`);
    machine.powerOff();
    await this.operator.taskWithout(machine.address, `rotate-token ${name} --leaked`);
    note(`the dark host of ${node} boots`);
    await this.#checker.rejectsAtBoot(node, token);
    await this.operator.task('sync');
  }

  /** Such an alarm lasts for ten minutes, and fails `health`. A restart ends it sooner. */
  async #endRivalAlarms(): Promise<void> {
    const alarms = await this.#checker.rivalAlarms();
    for (const node of new Set(alarms.map(({ member }) => member))) await this.#restart(node);
    await this.operator.run('fencepost health --wait 1m');
  }

  async #restart(node: string, meanwhile?: () => Promise<void>): Promise<void> {
    const machine = this.#hostOf(node);
    note(`${node} reboots`);
    await machine.ssh('systemctl stop fencepost');
    await meanwhile?.();
    await this.#checker.unhealthy();
    await machine.boot();
    await this.#checker.serves(machine);
  }

  async #renew(): Promise<void> {
    const expiry = ({ address }: Machine): Promise<number> => certificateExpiry(address, this.application.credentials);
    const before = Math.max(...(await Promise.all([...this.members.values()].map(expiry))));
    await this.#seamlessTask('renew');
    for (const [node, machine] of this.members)
      await until(`a later certificate from ${node}`, async () => (await expiry(machine)) > before, { everyMs: 500 });
  }

  async #upgrade(): Promise<void> {
    const { current } = this.#programs;
    this.operator.program = current;
    await this.#seamlessTask('upgrade');
    for (const [node, machine] of this.members)
      assert.ok(machine.commandLine.includes(current.root), `${node} still runs ${machine.commandLine}`);
  }

  async #scheduleBackups(): Promise<void> {
    const machine = this.network.newMachine();
    await this.#seamlessTask(`schedule-backups ${machine.address} --keep ${BACKUPS_KEPT}`);
    machine.powerOff();
    await machine.boot();
    this.#backups = { machine, files: [] };
  }

  /** A rebuild or a move starts another incarnation. The schedule keeps the last backup of each. */
  #endIncarnation(): void {
    this.#lastBackupsOfIncarnations.push(...(this.#backups?.files.slice(-1) ?? []));
  }

  /** The schedule must outlive every later task. */
  async #fireBackupTimer(): Promise<void> {
    if (this.#backups === undefined) return;
    const { machine, files } = this.#backups;
    await machine.ssh('systemctl is-active --quiet fencepost-backup.timer && systemctl start fencepost-backup');
    const present = readdirSync(machine.path(BACKUPS)).sort();
    const added = present.filter((file) => !files.includes(file));
    assert.ok(added.length > 0, 'the scheduled backup wrote no file');
    files.push(...added);
    const latest = files.slice(-BACKUPS_KEPT);
    assert.deepEqual(
      present,
      files.filter((file) => latest.includes(file) || this.#lastBackupsOfIncarnations.includes(file)),
    );
    await this.operator.run(`scp root@${machine.address}:/${BACKUPS}/${added.at(-1) ?? ''} ${BACKUP}`);
  }

  async #rebuild({ type, losses, floorAhead }: Rebuild): Promise<void> {
    const lost = await this.#suffer(losses);
    this.#isolateOldHosts();
    // A later event may leave no new node at an old address, and only such a node can stop a majority of the old cluster.
    const successors = lost.slice(0, Math.floor((this.members.size - 1) / 2));
    if (successors.length > 0)
      this.#oldHosts.push({ machines: successors.map((node) => this.#hostOf(node)), informants: [], successors });
    const survivor = [...this.members.keys()].find((node) => !(node in losses)) ?? '';
    const task = { restore: `restore ${BACKUP}`, recover: `recover ${survivor}`, bootstrap: 'bootstrap' }[type];
    // An operator who distrusts the old clocks gives a floor. Later tasks must stay above it without being told.
    const floors = floorAhead ? [`--floor ${this.application.fence + MONTH_US}`] : [];
    this.#checker.dropLeases();
    this.#endIncarnation();
    await this.operator.task(task, `--grant-freeze ${GRANT_FREEZE}`, ...floors, ...asFlags(this.#onNewHosts(lost)));
  }

  /** Causes the losses, and checks the time before the operator acts. Returns the nodes that need a new host. */
  async #suffer(losses: Losses): Promise<string[]> {
    const remaining: Machine[] = [];
    const emptied: Promise<void>[] = [];
    for (const [node, loss] of Object.entries(losses)) {
      const machine = this.#hostOf(node);
      note(`${node} at ${machine.address}: ${loss}`);
      if (loss === 'emptied while running') emptied.push(this.#emptyWhileRunning(node, machine));
      else machine.powerOff();
      if (loss === 'host lost') continue;
      if (loss === 'reinstalled') machine.reinstall();
      if (loss === 'emptied while stopped') machine.emptyDisk();
      remaining.push(machine);
    }
    await Promise.all(emptied);
    await Promise.all(remaining.map((machine) => machine.boot()));
    const repaired = this.#repairedAfter(losses).map((node) => this.#hostOf(node));
    for (const machine of repaired) await this.#checker.serves(machine);
    await this.#checker.idle(remaining.filter((machine) => !repaired.includes(machine)));
    if (repaired.length < Object.keys(losses).length) await this.#checker.unhealthy();
    return lostNodes(losses);
  }

  /** The node must write its data again, or exit as the last release does. The year's plan needs the data to stay lost. */
  async #emptyWhileRunning(node: string, machine: Machine): Promise<void> {
    const { exits, rewrites } = machine;
    machine.emptyDisk();
    const hasNoticed = (): boolean => machine.exits > exits || machine.rewrites > rewrites;
    await until(`the rewrite or the exit of the emptied ${node}`, hasNoticed, { everyMs: 200 });
    if (machine.rewrites === rewrites) return;
    machine.powerOff();
    machine.emptyDisk();
  }

  /** Returns the nodes that must repair themselves, without a command. */
  #repairedAfter(losses: Losses): string[] {
    const nodes = Object.keys(losses);
    if (!this.#canRepair(nodes.length)) return [];
    return nodes.filter((node) => losses[node] !== 'host lost' && losses[node] !== 'reinstalled');
  }

  #canRepair(lost: number): boolean {
    return lost < this.members.size / 2;
  }

  #seamlessTask(...words: string[]): Promise<void> {
    return this.#checker.admittedDuring(() => this.operator.task(...words));
  }

  #dropToken(name: string): void {
    this.#checker.dropped.push({ token: credentialsIn(`${SHOP}/${name}`).token });
  }

  #isolateOldHosts(): void {
    for (const each of this.#oldHosts) each.informants = [];
  }

  /** Gives each node an empty host, and returns the flags that say so. */
  #onNewHosts(nodes: readonly string[]): string[] {
    for (const node of nodes) this.members.set(node, this.network.newMachine());
    return nodes.map((node) => `${node}=${this.#hostOf(node).address}`);
  }

  #hostOf(node: string): Machine {
    return this.members.get(node) ?? assert.fail(`${node} is not a member`);
  }
}

function lostNodes(losses: Losses): string[] {
  return Object.keys(losses).filter((node) => losses[node] === 'host lost');
}

function keepsHost(event: Event, node = ''): boolean {
  return event.type === 'grow' || ('losses' in event && !(node in event.losses));
}

function interruptsClients(event: Event): boolean {
  if (event.type === 'rotate token') return event.leaked && event.name === 'billing';
  if (event.type === 'certificates run out') return event.expired;
  if (event.type === 'dark during leak') return event.name === 'billing';
  if (event.type === 'dark during rebuild') return true;
  return ['deploy', 'use older copy', 'restore', 'recover', 'bootstrap', 'move', 'readdress'].includes(event.type);
}

/** Most tasks take their nodes as operands, but a first deployment and a rebuild take them as flags. */
function asFlags(nodes: readonly string[]): string[] {
  return nodes.map((node) => `--node ${node}`);
}
