/** A client process of a chaos run, with library users and plain gRPC callers. It runs until it is stopped. */
import { createRandom, nextUint32 } from '../../../src/base/random.js';
import type * as library from '../../../src/client/index.js';
import { BulkHolder } from './bulk-holder.js';
import { Caller } from './caller.js';
import { readChildConfig, type WorkerConfig } from './child-config.js';
import { EventLog } from './event-log.js';
import type { ClientEvent } from './events.js';
import { hold } from './holder.js';
import { observe } from './observer.js';
import { PlainGrpcChannels } from './plain-grpc.js';

const config = readChildConfig() as WorkerConfig;
const { connect } = (await import(`${config.package}/dist/client/index.js`)) as typeof library;
const client = connect({ endpoints: config.endpoints, holder: config.name, callTimeoutMs: 10_000 });
const channels = new PlainGrpcChannels(config.endpoints);
const eventLog = new EventLog<ClientEvent>(config.eventLog);
const random = createRandom(config.seed);

const end = new AbortController();
const stopped = (): boolean => end.signal.aborted;
// A worker in a container has no IPC channel, so it also listens for SIGTERM.
for (const event of ['message', 'SIGTERM']) {
  process.on(event, () => {
    end.abort();
  });
}
// Exit with the parent, so that no process outlives the run.
process.on('disconnect', () => process.exit());
process.send?.('ready');

const loops: Promise<void>[] = [];
for (let at = 1; at <= config.holders; at++) {
  const own = { name: `${config.name}/holder-${at}`, random: createRandom(nextUint32(random)) };
  loops.push(hold({ ...own, client, eventLog, resource: config.resource, stopped }));
}
for (let at = 1; at <= config.callers + config.sharers; at++) {
  const own = { name: `${config.name}/caller-${at}`, random: createRandom(nextUint32(random)) };
  loops.push(new Caller({ ...own, channels, eventLog, stopped }, at > config.callers ? 'mixed' : 'exclusive').run());
}
const own = { name: `${config.name}/keeper`, random: createRandom(nextUint32(random)) };
loops.push(new BulkHolder({ ...own, channels, eventLog, stopped }).run());
loops.push(observe({ name: `${config.name}/observer`, client, eventLog, stop: end.signal }));
await Promise.all(loops);
await client.close();
channels.close();
process.exit();
