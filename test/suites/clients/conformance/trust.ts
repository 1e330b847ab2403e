/** The scenario of a company's own CAs. */
import { randomUUID } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { execute } from '../../../support/processes/child.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { until } from '../../../support/until.js';
import { Adapter } from './adapter.js';
import type { Subject } from './stage.js';

/** A root has two issuing CAs, and one of them signs the node's certificate. */
async function writeChain(cwd: string): Promise<void> {
  const issue = async (name: string, by?: string, extensions = ''): Promise<void> => {
    const signer = by === undefined ? '' : `-CA ${by}.pem -CAkey ${by}.key`;
    const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes ${signer} ${extensions}
      -subj /CN=${name} -keyout ${name}.key -out ${name}.pem`;
    await execute('openssl', words.split(/\s+/), { cwd });
  };
  await issue('root');
  await issue('issuing', 'root');
  await issue('sibling', 'root');
  await issue('node', 'issuing', '-addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1');
  appendFileSync(join(cwd, 'node.pem'), readFileSync(join(cwd, 'issuing.pem')));
}

/** Returns the variables that make the root a default CA of the client's runtime. */
async function trustingRoot({ command: [program] }: Subject, cwd: string): Promise<object> {
  const root = join(cwd, 'root.pem');
  if (program === process.execPath) return { NODE_EXTRA_CA_CERTS: root };
  if (program !== 'java') return { SSL_CERT_FILE: root, GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: undefined };
  const store = join(cwd, 'roots.p12');
  await execute('keytool', ['-importcert', '-noprompt', '-file', root, '-keystore', store, '-storepass', 'secret']);
  return { JDK_JAVA_OPTIONS: `-Djavax.net.ssl.trustStore=${store} -Djavax.net.ssl.trustStorePassword=secret` };
}

/** An issuing CA is enough as the CA file. The runtime's default CAs count only without that file. */
export async function companyCas(subjects: readonly Subject[]): Promise<void> {
  await using cluster = await ProcessCluster.create({ nodes: 1 });
  const node = cluster.node();
  const folder = dirname(node.dataDir);
  await writeChain(folder);
  await cluster.configure(node, { clientCertFile: join(folder, 'node.pem'), clientKeyFile: join(folder, 'node.key') });
  cluster.start(node);
  await until('a leader', () => node.log.includes('raising the cluster version'), { more: () => cluster.logs() });
  await Promise.all(
    subjects.map(async (subject) => {
      const acquireWith = async (variables: object): Promise<string> => {
        await using adapter = await Adapter.start(subject.command, [`https://${node[subject.port]}`], variables);
        const result = await adapter.send('acquire', { domain: randomUUID(), ttlMs: 60_000, waitMs: 0 }).result();
        return result.error ?? 'granted';
      };
      const defaults = await trustingRoot(subject, folder);
      const results = {
        issuing: await acquireWith({ FENCEPOST_CA_FILE: join(folder, 'issuing.pem') }),
        defaults: await acquireWith(defaults),
        sibling: await acquireWith({ ...defaults, FENCEPOST_CA_FILE: join(folder, 'sibling.pem') }),
      };
      const expected = { issuing: 'granted', defaults: 'granted', sibling: 'failed' };
      expect.soft(results, subject.command.at(-1)).toEqual(expected);
    }),
  );
}
