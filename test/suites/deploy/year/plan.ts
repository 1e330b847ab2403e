/** Draws the events of a year. They depend only on the seed, so a replay has the same ones, with other timing. */
import { nextInt, type Random } from '../../../../src/base/random.js';
import { pickSome } from '../../chaos/fault.js';
import { chance, pick, skewedInt, stream, weighted } from '../../sim/random.js';

const EVENTS = 12;
const DARKNESSES: readonly Darkness['type'][] = ['dark during rebuild', 'dark during replacement', 'dark during leak'];

/** How a node loses its data. After all but `host lost` and `reinstalled`, its service starts on the empty disk. */
export type Loss = 'emptied while stopped' | 'emptied while running' | 'reinstalled' | 'host lost';
export type Losses = Readonly<Record<string, Loss>>;

type PlainTask = 'upgrade' | 'restart' | 'renew' | 'rotate CA' | 'schedule backups' | 'move' | 'readdress';

/** The operator loses the terminal during the event's first task. */
export interface Interruption {
  /** The share of the printed commands that have run by then. At 1, a finished task is repeated. */
  readonly share: number;
  readonly resume: 'same command' | 'same steps';
}

/** What strikes a running `deploy`. */
export interface Outage {
  /** A silent connection stays open, but the host sends nothing. Its command goes on when the attempt has ended. */
  readonly type: 'dropped' | 'silent' | 'host dies' | 'command killed';
  /** Counts from 1. An attempt with fewer connections is not struck. */
  readonly connection: number;
  /** The time from the start of that connection. The outage then strikes the newest one. */
  readonly delayMs: number;
}

/** What goes wrong in the first task of an event. */
export interface Accidents {
  /** Applies to a task with a new address. `Typo` describes the last two fields. */
  readonly typo: { readonly hitsMember: boolean; readonly isPasted: boolean; readonly isDropped: boolean } | undefined;
  /** Each strikes one attempt through ssh. */
  readonly outages: readonly Outage[];
}

type Mishap =
  | { readonly type: 'use older copy'; readonly newerIsLost: boolean }
  | { readonly type: 'certificates run out'; readonly expired: boolean }
  | { readonly type: 'replace wrong node' };

/** A task succeeds while hosts are dark. They then boot with their old disks, folders and enabled services. */
type Darkness =
  | {
      readonly type: 'dark during rebuild';
      readonly task: Rebuild['type'];
      readonly losses: Losses;
      /** Whether the dark hosts first find no new node, and thus revive their own cluster. */
      readonly successorsAreDown: boolean;
    }
  | { readonly type: 'dark during replacement'; readonly losses: Losses }
  /** `name` is the principal whose bearer token has leaked. */
  | { readonly type: 'dark during leak'; readonly node: string; readonly name: string };

export interface Rebuild {
  readonly type: 'restore' | 'recover' | 'bootstrap';
  readonly losses: Losses;
  readonly floorAhead: boolean;
}

export type Event = (Occurrence | Mishap | Darkness) & { readonly interruption?: Interruption };

type Occurrence =
  | { readonly type: PlainTask }
  | { readonly type: 'boot old hosts'; readonly successorIsDown: boolean }
  | { readonly type: 'deploy'; readonly nodes: readonly string[]; readonly lastRelease: boolean }
  | { readonly type: 'grow'; readonly nodes: readonly string[] }
  | { readonly type: 'shrink'; readonly nodes: readonly string[]; readonly firstIsDown: boolean }
  | { readonly type: 'replace'; readonly losses: Losses }
  /** `age` is 1 for the node's first folder, and near 0 for its latest. */
  | { readonly type: 'install old folder'; readonly node: string; readonly age: number }
  | { readonly type: 'rotate token'; readonly name: string; readonly leaked: boolean }
  | { readonly type: 'add operator' | 'add client' | 'revoke'; readonly name: string }
  | Rebuild;

type Type = Occurrence['type'];

/** The events that are most likely to expose what an event has left behind. */
const SEQUELS: Partial<Record<Type, readonly Type[]>> = {
  grow: ['replace', 'install old folder', 'recover'],
  shrink: ['boot old hosts', 'grow', 'restore'],
  replace: ['boot old hosts'],
  upgrade: ['replace', 'install old folder', 'bootstrap'],
  'rotate CA': ['replace', 'grow'],
  'rotate token': ['install old folder'],
  'add operator': ['revoke'],
  'add client': ['revoke'],
  'schedule backups': ['rotate CA', 'move', 'restore'],
  restore: ['boot old hosts', 'restore', 'replace'],
  recover: ['boot old hosts', 'recover', 'replace'],
  bootstrap: ['boot old hosts', 'restore', 'install old folder'],
  move: ['boot old hosts', 'replace', 'readdress'],
  readdress: ['replace', 'recover'],
};

/** What the earlier events allow. */
interface State {
  nodes: readonly string[];
  /** The number of names that have been used. */
  names: number;
  principals: readonly string[];
  lastRelease: boolean;
  hasOldHosts: boolean;
  hasBackups: boolean;
}

export function drawYear(seed: number): Event[] {
  const random = stream(seed, 'year');
  const nodes = chance(random, 400) ? ['n1'] : ['n1', 'n2', 'n3'];
  const lastRelease = chance(random, 300);
  const state: State = {
    nodes,
    names: nodes.length,
    principals: [],
    lastRelease,
    hasOldHosts: false,
    hasBackups: false,
  };
  let last: Occurrence = { type: 'deploy', nodes, lastRelease };
  const events: Event[] = [last];
  // With streams of their own, the mishaps and the dark hosts leave the other events of a seed as they are.
  const luck = stream(seed, 'mishaps');
  const mishaps = drawMishaps(luck);
  const dusk = stream(seed, 'dark hosts');
  const darknesses = pickSome(dusk, DARKNESSES, DARKNESSES.length);
  for (let left = EVENTS; left > 0; left--) {
    const sequels: readonly Type[] = SEQUELS[last.type] ?? [];
    const choices = weights(state).map(([type, weight]) => [type, weight * (sequels.includes(type) ? 4 : 1)] as const);
    last = draw(weighted(random, choices), state, random);
    // The last release's own faults need no finding.
    const isInterrupted = !state.lastRelease && chance(luck, 350);
    events.push(isInterrupted ? { ...last, interruption: drawInterruption(last, luck) } : last);
    if (!state.lastRelease && chance(luck, (1000 * mishaps.length) / left)) events.push(...mishaps.splice(0, 1));
    const canGoDark = !state.lastRelease && state.nodes.length > 1;
    if (canGoDark && chance(dusk, (1000 * darknesses.length) / left))
      events.push(...darknesses.splice(0, 1).map((type) => drawDarkness(type, state.nodes, dusk)));
  }
  return events;
}

function drawDarkness(type: Darkness['type'], nodes: readonly string[], random: Random): Darkness {
  if (type === 'dark during replacement') return { type, losses: { [pick(random, nodes)]: 'host lost' } };
  if (type === 'dark during leak') return { type, node: pick(random, nodes), name: pick(random, ['billing', 'admin']) };
  const task = pick<Rebuild['type']>(random, ['restore', 'recover', 'bootstrap']);
  const majority = pickSome(random, nodes, Math.floor(nodes.length / 2) + 1);
  const losses: Record<string, Loss> = {};
  for (const node of nodes) {
    if (majority.includes(node)) losses[node] = 'host lost';
    else if (task === 'bootstrap') losses[node] = 'emptied while stopped';
  }
  return { type, task, losses, successorsAreDown: chance(random, 400) };
}

/** `at` is the event's place in the year. */
export function drawAccidents(seed: number, at: number): Accidents {
  const random = stream(seed, `accidents ${at}`);
  const typo = { hitsMember: chance(random, 500), isPasted: chance(random, 500), isDropped: chance(random, 300) };
  const drawOutage = (): Outage => ({
    type: pick(random, ['dropped', 'dropped', 'dropped', 'host dies', 'host dies', 'command killed', 'silent']),
    connection: nextInt(random, 1, 14),
    delayMs: skewedInt(random, 30, 2_000),
  });
  return {
    typo: chance(random, 600) ? typo : undefined,
    outages: Array.from({ length: pick(random, [0, 1, 1, 2]) }, drawOutage),
  };
}

function drawMishaps(random: Random): Mishap[] {
  const mishaps: Mishap[] = [
    { type: 'use older copy', newerIsLost: chance(random, 500) },
    { type: 'certificates run out', expired: chance(random, 500) },
    { type: 'replace wrong node' },
  ];
  return pickSome(random, mishaps, 2);
}

function drawInterruption({ type }: Occurrence, random: Random): Interruption {
  // A repeated `recover` tells the operator to finish the earlier steps.
  const resume = type === 'recover' || chance(random, 250) ? 'same steps' : 'same command';
  return { share: pick(random, [0, 0.4, 0.55, 0.7, 0.85, 1]), resume };
}

function weights({
  nodes,
  principals,
  lastRelease,
  hasOldHosts,
  hasBackups,
}: State): [Exclude<Type, 'deploy'>, number][] {
  const hasPeers = nodes.length > 1;
  const grow = hasPeers ? Number(nodes.length < 5) * 2 : 20;
  // The last release only leaves a cluster and a directory for the upgrade.
  if (lastRelease)
    return [
      ['grow', grow],
      ['upgrade', 6],
    ];
  return [
    ['grow', grow],
    ['shrink', hasPeers ? nodes.length - 2 : 0],
    ['replace', hasPeers ? 5 : 0],
    ['install old folder', hasPeers ? 2 : 0],
    ['boot old hosts', hasOldHosts ? 10 : 0],
    ['restart', 1],
    ['renew', 1],
    ['upgrade', 0.5],
    ['rotate token', 2],
    ['add operator', 1],
    ['add client', 0.5],
    ['revoke', principals.length * 3],
    ['rotate CA', 2],
    ['schedule backups', hasBackups ? 0 : 3],
    ['restore', 1.5],
    ['recover', hasPeers ? 1.5 : 0],
    ['bootstrap', 1],
    ['move', 1],
    ['readdress', 1],
  ];
}

/** Draws the details of an event, and applies it to `state`. */
function draw(type: Exclude<Type, 'deploy'>, state: State, random: Random): Occurrence {
  const { nodes } = state;
  const minority = Math.floor((nodes.length - 1) / 2);
  // The oldest nodes have the oldest settings, so they are the usual victims.
  const victims = (count: number): string[] =>
    chance(random, 500) ? nodes.slice(0, count) : pickSome(random, nodes, count);
  const lose = (count: number): Losses => {
    const drawLoss = (): Loss =>
      pick(random, ['emptied while stopped', 'emptied while running', 'reinstalled', 'host lost', 'host lost']);
    // Only nodes that all start on empty disks can bootstrap by mistake.
    const common =
      count > 1 && chance(random, 500)
        ? pick<Loss>(random, ['emptied while stopped', 'emptied while running'])
        : undefined;
    const losses = Object.fromEntries(victims(count).map((node) => [node, common ?? drawLoss()]));
    state.hasOldHosts ||= minority > 0 && Object.values(losses).includes('host lost');
    return losses;
  };
  switch (type) {
    case 'grow': {
      const length = nodes.length === 1 ? 2 : pick(random, [1, 5 - nodes.length]);
      const added = Array.from({ length }, () => `n${++state.names}`);
      state.nodes = [...nodes, ...added];
      return { type, nodes: added };
    }
    case 'shrink': {
      const removed = victims(nodes.length === 4 ? 1 : 2);
      state.nodes = nodes.filter((node) => !removed.includes(node));
      state.hasOldHosts = true;
      return { type, nodes: removed, firstIsDown: chance(random, 500) };
    }
    case 'replace':
      return { type, losses: lose(pick(random, [1, minority])) };
    case 'install old folder':
      return { type, node: pick(random, victims(1)), age: pick(random, [1, 1, 0.6, 0.3]) };
    case 'rotate token':
      return { type, name: pick(random, ['billing', 'billing', 'admin']), leaked: chance(random, 400) };
    case 'add operator':
    case 'add client': {
      const name = `user${++state.names}`;
      state.principals = [...state.principals, name];
      return { type, name };
    }
    case 'revoke': {
      const name = pick(random, state.principals);
      state.principals = state.principals.filter((each) => each !== name);
      return { type, name };
    }
    case 'restore':
    case 'recover':
    case 'bootstrap': {
      const all = type === 'bootstrap' || (type === 'restore' && chance(random, 500));
      return { type, losses: lose(all ? nodes.length : minority + 1), floorAhead: chance(random, 300) };
    }
    case 'upgrade':
      state.lastRelease = false;
      return { type };
    case 'schedule backups':
      state.hasBackups = true;
      return { type };
    case 'move':
      state.hasOldHosts = true;
      return { type };
    case 'boot old hosts':
      state.hasOldHosts = false;
      return { type, successorIsDown: chance(random, 500) };
    case 'restart':
    case 'renew':
    case 'rotate CA':
    case 'readdress':
      return { type };
  }
}
