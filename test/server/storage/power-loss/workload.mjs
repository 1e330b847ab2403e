/**
 * Takes a data directory through its whole life. Before each step, it prints a line of JSON with the step's name and the
 * state that the step will leave (see `Step` in trace.ts). Each line also acknowledges the step before it.
 *
 *     node workload.mjs <data directory>
 */
import { appendFileSync, readdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { digestHex } from '../../../../dist/base/digest.js';
import { STATE_LIMITS } from '../../../../dist/base/limits.js';
import { prepareDirectory } from '../../../../dist/server/storage/directory.js';
import { storeGenesis } from '../../../../dist/server/storage/initialize.js';
import loadLevel from '../../../../dist/server/storage/leveldb/load-level.cjs';
import { MARK_SYNC_MS } from '../../../../dist/server/storage/mark.js';
import { openStore } from '../../../../dist/server/storage/open.js';
import { nodeStorage } from '../../../../dist/server/storage/ports.js';
import { beginReplacement } from '../../../../dist/server/storage/replace.js';
import { retireDirectory } from '../../../../dist/server/storage/retired.js';
import { TableSum } from '../../../../dist/server/storage/table-sum.js';
import { encodeStateRecord } from '../../../../dist/wire/record/state.js';

const [path = ''] = process.argv.slice(2);
const OWNER = { cluster: 'test', node: 'a' };
const [FIRST, SECOND] = ['1', '2'].map((digit) => ({ node: 'a', directory: digit.repeat(32) }));
const PEER = { node: 'b', directory: 'b'.repeat(32) };
const GENESIS = {
  incarnation: '00112233445566778899aabbccddeeff',
  cluster: OWNER.cluster,
  numbering: { base: 1_796_000_000_000_000, start: 0 },
  startTerm: 0,
  freezeMs: 0,
  limits: STATE_LIMITS,
  members: [FIRST, PEER],
  stateDigest: '',
};
const NEED = { cause: 'damaged', detail: 'a test' };

// LevelDB begins a new write-ahead log after 4 MiB by default. Its minimum keeps the directories small enough to open
// many hundreds of them.
const level = loadLevel().prototype;
const openLevel = level._open;
level._open = function (options, ...rest) {
  return openLevel.call(this, { ...options, writeBufferSize: 64 * 1024 }, ...rest);
};

/** What the member holds once the current step is acknowledged. */
let member;
let store;
let state = { directory: 'empty' };
let seq = 0;
let acknowledge;
let markTimer;
let markSync = Promise.resolve();
/** Each of these runs once, at a fixed point of a rewrite. */
const interludes = new Map();

/** The real ports. The additions only choose the moments of MARK's timer and of the writes during a rewrite. */
const ports = {
  newDirectoryId: () => FIRST.directory,
  after(ms, run) {
    if (ms !== MARK_SYNC_MS) return nodeStorage.after(ms, run);
    markTimer = run;
    return () => (markTimer = undefined);
  },
  databases: {
    ...nodeStorage.databases,
    create: (location) => interlude('create').then(() => nodeStorage.databases.create(location)),
  },
  files: {
    ...nodeStorage.files,
    syncDirectory: (name) => interlude('syncDirectory').then(() => nodeStorage.files.syncDirectory(name)),
    async openInPlace(name) {
      const file = await nodeStorage.files.openInPlace(name);
      return { ...file, sync: () => (markSync = file.sync()) };
    },
  },
};

async function interlude(point) {
  const run = interludes.get(point);
  interludes.delete(point);
  await run?.();
}

/** Announces a step. A power loss during it may also leave one of the states `meanwhile`. */
function step(name, changes = {}, meanwhile = []) {
  state = { ...state, member: member && describe(member), ...changes };
  writeSync(1, `${JSON.stringify({ name, state, meanwhile })}\n`);
}

/** Returns the same text as `describeMember` in start.ts. */
function describe({ hard, applied, entries, records }) {
  const log = entries.map(({ index, term, payload }) => `${index}/${term}/${payload.length}`);
  const tokens = records.reduce((sum, { lease }) => sum + lease.token, 0);
  return `term ${hard.term}, vote ${hard.vote?.node}, snapshot ${applied} (${records.length}/${tokens}), log ${log.join(' ')}`;
}

function submit(name, start) {
  step(name);
  return new Promise((resolve) => {
    acknowledge = resolve;
    start();
  });
}

async function genesis(name, self) {
  member = { hard: { term: 0, vote: undefined }, applied: 0, compacted: 0, entries: [], records: [] };
  step(name, { directory: `member ${self.directory}` });
  await storeGenesis(path, GENESIS, self, ports);
}

async function open(name) {
  step(name);
  store = await openStore(path, OWNER, ports);
  const done = () => acknowledge();
  const failed = (error) => {
    throw new Error(`the step has failed: ${error}`);
  };
  const report = ({ error }) => (error === undefined ? done() : failed(error));
  store.listen({ written: done, snapshotWritten: done, staged: done, report, failed });
}

function close(name) {
  step(name);
  return store.close();
}

/** Appends one entry for each of `sizes`. */
function write(name, sizes, { hard = member.hard, truncateFrom, install } = {}) {
  const kept = member.entries.filter(({ index }) => index < (truncateFrom ?? Infinity));
  const entries = sizes.map((size, offset) => {
    const index = member.compacted + kept.length + offset + 1;
    return { index, term: hard.term, kind: 'command', payload: new Uint8Array(size).fill(index) };
  });
  member = { ...member, hard, entries: [...kept, ...entries] };
  return submit(name, () => store.write({ seq: ++seq, hard, truncateFrom, entries, install }));
}

function leases(count, prefix) {
  return Array.from({ length: count }, (_, number) => {
    const domain = `${prefix}${number}`;
    const token = seq * 1_000 + number + 1;
    const requestId = `00000000-0000-4000-8000-${String(token).padStart(12, '0')}`;
    const times = { ttlMs: 15_000, coolDownMs: 0, grantedAtUnixMs: 1_796_000_000_000 };
    const lease = { domain, token, requestId, holder: 'h', metadata: [], owner: '', principal: 'p', version: 0 };
    return { type: 'domain', domain, lease: { ...lease, ...times } };
  });
}

const metaAt = (index) => ({ ...store.loaded.snapshot, index, term: member.hard.term });

/** Saves a snapshot at the end of the log, and compacts the whole log. */
function save(name, put) {
  const applied = member.compacted + member.entries.length;
  member = { ...member, applied, compacted: applied, entries: [], records: [...member.records, ...put] };
  const changes = { summary: store.loaded.summary, put, remove: [] };
  return submit(name, () => store.saveSnapshot({ meta: metaAt(applied), changes, keepFrom: applied + 1 }));
}

async function receiveSnapshot(index, records) {
  const sum = new TableSum();
  for (const { key, value } of records.map(encodeStateRecord)) sum.put(key, value);
  const meta = metaAt(index);
  const common = { term: member.hard.term, request: 1, meta, summary: store.loaded.summary };
  const total = { count: sum.count, digest: digestHex(sum.sum) };
  await submit('stage a chunk', () => store.stage({ ...common, sequence: 0, records: records.slice(0, 2) }));
  await submit('stage the last chunk', () => store.stage({ ...common, sequence: 1, records: records.slice(2), total }));
  member = { ...member, applied: index, compacted: index, entries: [], records };
  await write('install the snapshot', [], { install: meta });
}

function rewrite() {
  const { records, entries, compacted } = member;
  const repairs = [{ atUnixMs: 1, method: 'rewrite', ...NEED }];
  step('begin a rewrite');
  return new Promise((resolve) => {
    interludes.set('create', async () => {
      await write('append before the copy', [700]);
      step('copy the database');
      interludes.set('syncDirectory', async () => {
        await write('append after the copy', [700]);
        resolve(submit('switch the databases', () => undefined));
      });
    });
    store.rewrite({ summary: store.loaded.summary, records, compactionIndex: compacted, entries, repairs });
  });
}

step('prepare', { directory: `new ${FIRST.directory}` });
await prepareDirectory(path, OWNER, ports);
step('prepare again');
await prepareDirectory(path, OWNER, ports);
await genesis('store Genesis', FIRST);
await open('open');
await write('vote', [], { hard: { term: 1, vote: PEER } });
await write('append', [600, 600, 600]);
step("run MARK's timer");
markTimer();
await markSync;
await write('append more', [900, 900]);
await write('truncate', [40], { hard: { term: 2, vote: undefined }, truncateFrom: 3 });
await save('save a snapshot', leases(3, 'a'));
await write('append several blocks', [100_000]);
await write('append to a new write-ahead log', [1_500]);
await close('close');

// An earlier power loss has left a torn tail, so that the next one can interrupt its removal.
step('tear the write-ahead log');
const logs = readdirSync(join(path, 'database')).filter((name) => name.endsWith('.log'));
appendFileSync(join(path, 'database', logs.sort().at(-1)), Buffer.alloc(600, 1));
await open('reopen');

// The deletion of these keys overflows a write-ahead log, so LevelDB leaves that log with an unsynced tail.
await save('save a large snapshot', leases(320, 'long'.repeat(50)));
await write('append before a transfer', [50, 50]);
await receiveSnapshot(20, leases(4, 'b'));
await write('append after the sweep', [800]);
await rewrite();
await write('vote after the rewrite', [30], { hard: { term: 3, vote: FIRST } });
await close('close after the rewrite');

step('retire', { directory: `retired ${FIRST.directory}` });
await retireDirectory(path, { reason: 'a test', need: NEED });
const setAside = describe(member);
member = undefined;
step('set aside', { directory: `new ${SECOND.directory}`, setAside }, [
  { directory: 'unfinished repair', setAside },
  { directory: 'empty', setAside },
]);
await beginReplacement(path, OWNER, { ...NEED, directory: SECOND.directory, hasOldFiles: true }, 2, ports);
await genesis('store Genesis again', SECOND);
step('end');
