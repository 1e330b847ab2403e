/**
 * The process of the fenced resource: an HTTP server with LevelDB behind the production guard. It records every
 * committed write, in commit order.
 *
 *     POST /open     {domain, token, cluster, incarnation}
 *     POST /write    the same
 */
import { createServer } from 'node:http';
import { Level } from 'level';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import type { FencedLease } from '../../../src/guard/core/types.js';
import type * as guard from '../../../src/guard/leveldb.js';
import { readChildConfig, type ResourceConfig } from './child-config.js';
import { now } from './clock.js';
import { EventLog } from './event-log.js';
import type { Applied } from './events.js';

const config = readChildConfig() as ResourceConfig;
const { levelFence } = (await import(`${config.package}/dist/guard/leveldb.js`)) as typeof guard;
const db = new Level(config.directory);
await db.open();
const fence = levelFence(db);
const eventLog = new EventLog<Applied>(config.eventLog);

async function handle(path: string, body: Record<'domain' | 'token' | 'cluster' | 'incarnation', string>) {
  const lease: FencedLease = { ...body, token: BigInt(body.token) };
  const { domain } = lease;
  const outcome =
    path === '/open'
      ? await outcomeOf(fence.fenced(lease, () => undefined))
      : await outcomeOf(
          fence.fenced(lease, async (data) => {
            data.put(domain, String(Number((await data.get(domain)) ?? 0) + 1));
          }),
        );
  if (outcome.status === 'applied') eventLog.append({ type: 'applied', at: now(), domain, token: Number(lease.token) });
  return { status: outcome.status };
}

const server = createServer((request, response) => {
  const serve = async (): Promise<void> => {
    let text = '';
    for await (const chunk of request) text += String(chunk);
    response.end(JSON.stringify(await handle(request.url ?? '', JSON.parse(text) as Parameters<typeof handle>[1])));
  };
  serve().catch((error: unknown) => {
    response.writeHead(500).end(String(error));
  });
});
server.listen(config.port, config.host, () => process.send?.('ready'));
// Exit with the parent, so that no process outlives the run.
process.on('disconnect', () => process.exit());
