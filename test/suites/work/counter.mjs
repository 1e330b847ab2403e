/**
 * A node loads this file before its own code. It stops the node's clocks, and counts the calls of the node's functions.
 * The parent sends `second` to let one second pass, and `counts` to get the counts since its last request.
 */
import { createHook } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import { open } from 'node:fs/promises';
import { Session } from 'node:inspector/promises';
import { syncBuiltinESMExports } from 'node:module';
import { mock } from 'node:test';
import { promisify } from 'node:util';

const PRODUCT = new URL('../../../dist/', import.meta.url).href;
/** These resources do no I/O, or belong to {@link untilIdle}. */
const NOT_IO = ['PROMISE', 'Immediate', 'TickObject', 'Microtask', 'RANDOMBYTESREQUEST'];

const startUnixMs = Date.now();
mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'], now: startUnixMs });
performance.now = () => Date.now() - startUnixMs;
syncBuiltinESMExports();

const ioResources = new Set();
let ioCallbacks = 0;
createHook({
  init(id, type) {
    if (!NOT_IO.includes(type)) ioResources.add(id);
  },
  before(id) {
    if (ioResources.has(id)) ioCallbacks++;
  },
}).enable();

/** The thread pool has a single thread, so a job of it completes after all earlier ones. */
async function untilIdle() {
  for (let seen; seen !== ioCallbacks;) {
    seen = ioCallbacks;
    await new Promise(setImmediate);
    await promisify(randomBytes)(1);
    await new Promise(setImmediate);
  }
}

let syncs = 0;
const anyFile = await open(process.execPath);
const FileHandle = Object.getPrototypeOf(anyFile);
await anyFile.close();
for (const name of ['sync', 'datasync']) {
  const original = FileHandle[name];
  FileHandle[name] = function countedSync() {
    syncs++;
    return original.call(this);
  };
}

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true });

async function takeCounts() {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const calls = {};
  for (const { functions } of result.filter(({ url }) => url.startsWith(PRODUCT)))
    for (const { functionName, ranges } of functions)
      calls[functionName] = (calls[functionName] ?? 0) + ranges[0].count;
  const counts = { calls, syncs };
  syncs = 0;
  return counts;
}

async function respond(request) {
  await untilIdle();
  if (request === 'counts') return takeCounts();
  mock.timers.tick(1_000);
  await untilIdle();
  return {};
}

process.on('message', (request) => void respond(request).then((response) => process.send(response)));
process.send({});
