/**
 * Records the file operations of the real store, and starts on each directory that a power loss could have left. The
 * seeds are fixed, but LevelDB's background thread may order its operations differently in each run.
 */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createRandom, nextInt } from '../../../../src/base/random.js';
import { Disk, FATES, type Image, type PowerLoss } from './disk.js';
import { startOn } from './start.js';
import { type State, type TraceEvent, traceWorkload } from './trace.js';

const SEED = 20_270_105;
/** The workload also creates the parent of its data directory. */
const DATA = 'parent/data';
/** LevelDB's diagnostic files. No start depends on them unless they report damage. */
const DIAGNOSTICS = /\/LOG(\.old)?$/;

const replaces = (name: string): string[] => [`sync ${name}.tmp`, `rename ${name}.tmp`, 'sync .'];
const BATCH = 'sync database/*.log';
const NEW_BATCH = 'sync database.new/*.log';
const GENESIS = ['sync .', BATCH, 'sync database', 'sync .', ...replaces('MARK'), ...replaces('IDENTITY')];

/**
 * The syncs and renames that the store asks for in each step. No start can show the lack of some of these syncs: they
 * limit the age of MARK, guard against a kill before the power loss, or serve weaker file systems than that of disk.ts.
 */
const SYNCS = {
  prepare: ['sync ..', 'sync ../..', ...replaces('IDENTITY')],
  'prepare again': ['sync .'],
  'store Genesis': GENESIS,
  open: ['sync .', 'sync MARK'],
  vote: [BATCH],
  append: [BATCH],
  "run MARK's timer": ['sync MARK'],
  'append more': [BATCH],
  truncate: ['sync MARK', BATCH],
  'save a snapshot': [BATCH],
  'append several blocks': [BATCH],
  'append to a new write-ahead log': [BATCH],
  close: ['sync MARK'],
  'tear the write-ahead log': [],
  reopen: ['sync .', 'sync MARK'],
  'save a large snapshot': [BATCH],
  'append before a transfer': [BATCH],
  'stage a chunk': [BATCH],
  'stage the last chunk': [BATCH],
  'install the snapshot': ['sync MARK', BATCH],
  'append after the sweep': [BATCH],
  'begin a rewrite': replaces('IDENTITY'),
  'append before the copy': [BATCH],
  'copy the database': [NEW_BATCH, NEW_BATCH],
  'append after the copy': [BATCH],
  'switch the databases': [
    'sync .',
    NEW_BATCH,
    'sync database.new',
    'rename database',
    'sync .',
    'rename database.new',
    'sync .',
    ...replaces('MARK'),
    'sync MARK',
    ...replaces('REPAIRS'),
  ],
  'vote after the rewrite': [BATCH],
  'close after the rewrite': ['sync MARK'],
  retire: replaces('RETIRED'),
  'set aside': [
    'sync .',
    ...replaces('REPAIRS.next'),
    'sync .',
    ...['IDENTITY', 'MARK', 'RETIRED', 'database'].map((name) => `rename ${name}`),
    'sync set-aside',
    'sync .',
    'rename REPAIRS.next',
    'sync .',
    ...replaces('IDENTITY'),
  ],
  'store Genesis again': GENESIS,
  end: [],
};

describe.skipIf(process.platform !== 'linux')('a power loss (needs strace)', () => {
  let scratch: string;
  let events: readonly TraceEvent[];

  beforeAll(async () => {
    // The model decides what is durable, so real syncs would only cost time.
    scratch = realpathSync(mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'fencepost-power-')));
    mkdirSync(join(scratch, 'traced'));
    events = await traceWorkload(join(scratch, 'traced'), DATA, join(scratch, 'trace'));
  });

  afterAll(() => {
    rmSync(scratch, { recursive: true, force: true });
  });

  it('is modelled from a trace that explains every byte of the real directory', () => {
    const disk = new Disk();
    for (const [at, event] of events.entries()) if (event.type !== 'step') disk.apply(event, at);
    const root = join(scratch, 'traced');
    const real = readdirSync(root, { recursive: true, encoding: 'utf8' }).map((path) => {
      const file = join(root, path);
      return [path, statSync(file).isFile() ? readFileSync(file) : undefined] as const;
    });
    const modelled = disk.imageAfter({ fateOf: () => 'kept', keepsOperation: () => true });
    expect(listingOf(modelled)).toEqual(listingOf(new Map(real)));
  });

  it('can meet a switch of the write-ahead log, also one that leaves an unsynced tail', () => {
    const switches = new Set<string>();
    let last: TraceEvent | undefined;
    let isOpening = false;
    for (const event of events) {
      if (event.type === 'step') isOpening = /open|Genesis|database/.test(event.name);
      else if (!event.path.endsWith('.log')) continue;
      else if (event.type === 'write' || event.type === 'sync') last = event;
      else if (event.type === 'open' && !isOpening) switches.add(`after a ${last?.type}`);
    }
    expect([...switches].sort()).toEqual(['after a sync', 'after a write']);
  });

  it('leaves a directory that starts with every acknowledged write, at any point', async ({ annotate }) => {
    const disk = new Disk();
    const random = createRandom(SEED);
    const outcomes = new Map<string, State | string>();
    let acknowledged: State = { directory: 'empty' };
    let allowed: readonly State[] = [];
    let step = '';
    let points = 0;
    for (const [at, event] of events.entries()) {
      if (event.type === 'step') {
        allowed = [acknowledged, ...event.meanwhile, event.state];
        acknowledged = event.state;
        step = event.name;
      } else disk.apply(event, at);
      if (!isCrashPoint(event, events[at + 1])) continue;
      points++;
      for (const [name, loss] of powerLosses(random)) {
        const image = disk.imageAfter(loss);
        const key = listingOf(image)
          .filter((line) => !DIAGNOSTICS.test(line.split(' ')[0] ?? ''))
          .join();
        const outcome = outcomes.get(key) ?? (await startOnImage(image, join(scratch, 'image')));
        outcomes.set(key, outcome);
        if (allowed.some((state) => isDeepStrictEqual(state, outcome))) continue;
        const point = event.type === 'step' ? 'its start' : `${event.type} ${event.path}`;
        expect.fail(
          [
            `In the step "${step}", after ${point}, with ${name}:`,
            `found ${JSON.stringify(outcome)}`,
            ...allowed.map((state) => `allowed ${JSON.stringify(state)}`),
            ...listingOf(image),
          ].join('\n'),
        );
      }
    }
    expect(step).toBe('end');
    await annotate(`${points} crash points, ${outcomes.size} distinct directories`);
  });

  it('is preceded by the expected syncs in each step', () => {
    expect(syncsByStep(events)).toEqual(SYNCS);
  });
});

/** Skips the events that change nothing, and a write that the next event continues. A torn write covers that case. */
function isCrashPoint(event: TraceEvent, next: TraceEvent | undefined): boolean {
  if (event.type === 'step') return true;
  if (DIAGNOSTICS.test(event.path)) return false;
  if (event.type === 'open') return event.flags.includes('O_CREAT');
  if (event.type !== 'write' || event.position !== undefined) return true;
  return next?.type !== 'write' || next.path !== event.path;
}

/** Yields the power losses to try at one point, each with its description. */
function* powerLosses(random: ReturnType<typeof createRandom>): Iterable<readonly [string, PowerLoss]> {
  for (const fate of FATES) yield [`data: ${fate}, names: kept`, { fateOf: () => fate, keepsOperation: () => true }];
  for (const fate of FATES) yield [`data: ${fate}, names: lost`, { fateOf: () => fate, keepsOperation: () => false }];
  for (const [mark, others] of [
    ['lost', 'kept'],
    ['kept', 'lost'],
  ] as const) {
    const fateOf = (path: string) => (basename(path) === 'MARK' ? mark : others);
    yield [`MARK: ${mark}, other data: ${others}`, { fateOf, keepsOperation: () => true }];
  }
  const fateOf = () => FATES[nextInt(random, 0, FATES.length - 1)] ?? 'lost';
  yield ['random losses', { fateOf, keepsOperation: () => nextInt(random, 0, 2) > 0 }];
}

const digests = new WeakMap<Buffer, string>();

/** Returns a line for each path, with the size and a digest of its contents. */
function listingOf(image: Image): string[] {
  const lines = [...image].map(([path, bytes]) => {
    if (bytes === undefined) return path;
    const digest = digests.get(bytes) ?? createHash('sha1').update(bytes).digest('hex');
    digests.set(bytes, digest);
    return `${path} ${bytes.length} ${digest}`;
  });
  return lines.sort();
}

/** Returns the state that a start finds, or its error. */
async function startOnImage(image: Image, root: string): Promise<State | string> {
  rmSync(root, { recursive: true, force: true });
  mkdirSync(root);
  for (const [path, bytes] of image) {
    if (bytes === undefined) mkdirSync(join(root, path));
    else writeFileSync(join(root, path), bytes);
  }
  return await startOn(join(root, DATA)).catch(String);
}

/** Leaves out what LevelDB does of its own accord: all within a database except for the syncs of its write-ahead log. */
function syncsByStep(events: readonly TraceEvent[]): Record<string, string[]> {
  const steps: Record<string, string[]> = {};
  const openedByNode = new Map<number, boolean>();
  let current: string[] = [];
  for (const event of events) {
    if (event.type === 'step') steps[event.name] = current = [];
    // Both Node and LevelDB sync a database's directory, but only Node opens it with this flag.
    if (event.type === 'open') openedByNode.set(event.fd, event.flags.includes('O_CLOEXEC'));
    if (event.type !== 'sync' && event.type !== 'rename') continue;
    const path = relative(DATA, event.path).replace(/\d+\.log$/, '*.log') || '.';
    const isOurs = event.type === 'sync' ? path.endsWith('.log') || openedByNode.get(event.fd) : !path.includes('/');
    if (isOurs === true) current.push(`${event.type} ${path}`);
  }
  return steps;
}
