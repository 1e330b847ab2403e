/** `fencepost fence` against a real PostgreSQL server. */
import { freeAddress } from '../../../../../src/testing/processes/ports.js';
import { makeCertificates, nodeSettings, startNode, tlsFlags } from '../harness/node.js';
import { Transcript, words } from '../harness/transcript.js';
import { LIMIT_MS, Workspace } from '../harness/workspace.js';
import { withPostgres } from './sql.js';

export function observeFence(root: string): Promise<string[]> {
  return withPostgres((server) =>
    Workspace.use(root, async (workspace) => {
      const transcript = new Transcript(workspace);
      const { host, port, user, database } = server.connection;
      const url = `postgres://${user}@${host}:${port}/${database}`;
      const at = `--at ${url} --timeout-ms ${LIMIT_MS}`;
      // The command loads the driver from its working directory, and this repository has `pg`.
      const step = (name: string, line: string, ...more: string[]) =>
        transcript.step(`fence ${name}`, words(`fence ${line} --json`, ...more), { cwd: import.meta.dirname });
      const certificates = await makeCertificates(workspace);
      const settings = { ...(await nodeSettings(workspace)), ...certificates.node };
      const token = `${Date.now() - 86_400_000}000`;
      await startNode(workspace, settings);

      await step('doctor without a schema', `doctor ${at}`);
      await step('migrate', `migrate ${at}`);
      await step('migrate again', `migrate ${at}`);
      await server.pool().query(`select fencing.advance('orders', ${token}, 'fencepost:compat', 'first')`);
      await step('doctor', `doctor ${at} --endpoints ${settings.clientAddress}`, ...tlsFlags(certificates.client));
      await server.pool().query(`
        create table stock (quantity integer);
        select fencing.protect('stock', domain => 'orders', mode => 'observe');
        insert into stock values (1)`);
      await step('show', `show ${at}`);
      await step('show of a domain without a fence', `show other ${at}`);
      await step('reset', `reset orders ${token} --note mistake --incarnation second ${at}`);
      await step('reset of a domain without a fence', `reset other ${token} --note mistake ${at}`);
      await server.pool().query('create table prices (cents integer); create table orders (id text)');
      await step('migrate --protect', `migrate --protect prices=catalog --protect-column orders=id ${at}`);
      const only = '--only-columns prices=cents --only-operations prices=update';
      await step('migrate --only-columns', `migrate --protect prices=catalog ${only} ${at}`);
      await server.pool().query(`select fencing.advance('jobs/1', ${token}, 'fencepost:compat', 'first')`);
      await step('allow-issuer', `allow-issuer jobs/ staging --note copy ${at}`);
      await step('prune', `prune jobs/ --older-than-ms 0 --note old ${at}`);

      // The table `orders` rejects this write unless the connection has the lease of the domain `eu`.
      const write = `const client = new (require('pg').Client)('${url}');
        client.connect().then(() => client.query("insert into orders values ('eu')")).then(() => client.end())`;
      const run = `run eu --ttl 15m --fence ${url} --endpoints ${settings.clientAddress} --timeout-ms ${LIMIT_MS}`;
      const line = words(run, ...tlsFlags(certificates.client), '--', process.execPath, '-e', write);
      await transcript.finish('run --fence', workspace.start(line, { cwd: import.meta.dirname }));

      const closed = await freeAddress();
      await step('show, unreachable', `show --at postgres://${user}@${closed}/${database}`);
      await step('migrate --print for sqlite', 'migrate --print --at sqlite:fences.db');
      for (const scheme of ['postgresql', 'mysql', 'mariadb', 'redis', 'rediss'])
        await step(`migrate --print for ${scheme}`, `migrate --print --at ${scheme}://${closed}/0`);
      // The notes on a healthy server depend on its version.
      return transcript.facts.filter((fact) => !fact.startsWith('fence doctor: $.findings[]'));
    }),
  );
}
