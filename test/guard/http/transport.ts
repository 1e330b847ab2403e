/** Sends each operation of the conformance kit as a fenced HTTP request to a real server. */
import { fencedFetch } from '../../../src/guard/http/index.js';
import { builtModule } from '../killed.js';
import { CRASH_PRELUDE, type Transport } from '../service-store.js';
import type { HttpFramework } from './frameworks.js';

/** A program whose service hangs inside its guarded work, and which sends that service one request. */
const CRASH = `
  import { createServer } from 'node:http';
  import { fencedFetch, nodeFencing } from '${builtModule('guard/http/index.js')}';
  ${CRASH_PRELUDE}
  const fencing = nodeFencing({ domains: () => lease.domain });
  const server = createServer(async (request, response) => {
    const leases = await fencing.admit(request, response);
    await guard.fenced(leases, async (data) => {
      data.put(lease.domain + ' ' + item, value);
      process.stdout.write('checked');
      await new Promise(() => setInterval(() => {}, 1000));
    });
  });
  server.listen(0, '127.0.0.1', () => {
    fencedFetch(lease)('http://127.0.0.1:' + server.address().port, { method: 'POST' });
  });`;

export function httpTransport({ start }: HttpFramework): Transport {
  return {
    crash: CRASH,
    async start(service) {
      const listening = await start(service);
      const { url } = listening;
      return {
        call: (leases, address) => fencedFetch(leases)(url + address, { method: 'POST' }),
        async plainly(address) {
          const response = await fetch(url + address, { method: 'POST' });
          if (!response.ok) throw new Error(await response.text());
        },
        [Symbol.asyncDispose]: () => listening[Symbol.asyncDispose](),
      };
    },
  };
}
