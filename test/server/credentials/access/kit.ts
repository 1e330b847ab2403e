/** Three nodes with real disks and sockets in the test's process, each with an access file of its own. */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { type CertificateSpec, issue } from '../../../../src/cli/cert/authority.js';
import { connect } from '../../../../src/client/index.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { NodeAccess } from '../../../../src/server/credentials/access/node-access.js';
import type { NodeConfig, StartConfig } from '../../../../src/server/config/types.js';
import { createLog, type Log, type LogFields } from '../../../../src/server/log/log.js';
import { Node } from '../../../../src/server/node/node.js';
import { freeAddress } from '../../../../src/testing/processes/ports.js';
import {
  asClient,
  asMember,
  type Files,
  filesIn,
  SERVER,
  TEST_CA,
  writeCertificateFiles,
} from '../../../support/certificates.js';
import { until } from '../../../support/until.js';
import { configOf } from '../../config/kit.js';

/** The operator that sets up the cluster. Every access file lists it. */
export const ADMIN = newBearerToken();

/** Opens the access control of a node without a cluster. Its rules are those of its file, and count as current. */
export function openAccess(config: NodeConfig, log: Log) {
  const access = new NodeAccess(config, log);
  access.attach({ isCurrent: () => true, isFinal: () => true, offer: () => undefined });
  return { access, file: access.file ?? expect.unreachable() };
}

/** One node of an {@link AccessCluster}. */
export class AccessNode {
  readonly config: StartConfig;
  readonly lines: LogFields[] = [];
  #stop: () => Promise<unknown> = () => Promise.resolve();

  constructor(config: StartConfig) {
    this.config = config;
  }

  get address(): string {
    return this.config.clientAddress;
  }

  async start(): Promise<void> {
    const write = (text: string): void => {
      for (const line of text.trim().split('\n')) this.lines.push(JSON.parse(line) as LogFields);
    };
    let ends: (ending: unknown) => void = () => undefined;
    const ended = new Promise((resolve) => (ends = resolve));
    const node = new Node(this.config, 'test', createLog('info', {}, { write }), ends);
    this.#stop = () => {
      node.stop();
      return ended;
    };
    await node.start();
  }

  stop(): Promise<unknown> {
    return this.#stop();
  }

  /** Writes the node's access file, and returns its digest. */
  write(principals: readonly object[], issuers?: readonly object[]): string {
    const admin = { name: 'admin', tokenHashes: [ADMIN.hash], operator: true };
    const text = JSON.stringify({ principals: [admin, ...principals], issuers });
    writeFileSync(this.config.accessFile, text);
    return createHash('sha256').update(text).digest('hex');
  }

  /** The digest of the cluster's rules, as this node has last logged it. */
  get enforced(): unknown {
    return this.lines.findLast(({ message }) => message === "the cluster's access rules changed")?.['digest'];
  }

  /** The digest of the node's own file. */
  get offered(): unknown {
    return this.lines.findLast((line) => 'sha256' in line)?.['digest'];
  }

  /** Writes the node's access file, and waits until the node has read it. */
  async load(principals: readonly object[], issuers?: readonly object[]): Promise<void> {
    const digest = this.write(principals, issuers);
    await until('the reload', () => this.lines.findLast((line) => 'sha256' in line)?.['sha256'] === digest);
  }
}

/** A running cluster. `other` has another access file than `leader` and `follower`, or none. */
export interface AccessCluster {
  readonly folder: string;
  readonly leader: AccessNode;
  readonly follower: AccessNode;
  readonly other: AccessNode;
  /** Gives `leader` and `follower` a new file, and waits until both enforce it. */
  change(principals: readonly object[], issuers?: readonly object[]): Promise<void>;
  /** Issues the certificate of the client `CN=name`. */
  certificate(name: string): Promise<Files>;
  stop(): Promise<void>;
}

/** Starts a cluster on loopback. With `tls`, both ports use mutual TLS. */
export async function startCluster(
  principals: readonly object[],
  otherPrincipals: readonly object[] | undefined,
  tls = false,
  settings: Partial<StartConfig> = {},
): Promise<AccessCluster> {
  const folder = mkdtempSync(join(tmpdir(), 'fencepost-access-'));
  const filesOf = async (name: string, spec: CertificateSpec): Promise<Files> => {
    mkdirSync(join(folder, name), { recursive: true });
    return writeCertificateFiles(await issue(TEST_CA, spec), TEST_CA.cert, filesIn(join(folder, name)));
  };
  const settingsOf = async (port: string, name: string, spec: CertificateSpec): Promise<object> => {
    const { certFile, keyFile, caFile } = await filesOf(`${port}-${name}`, spec);
    return { [`${port}CertFile`]: certFile, [`${port}KeyFile`]: keyFile, [`${port}CaFile`]: caFile };
  };
  const address = async (): Promise<string> => await freeAddress();
  const members = await Promise.all(
    ['n1', 'n2', 'n3'].map(async (name) => ({ nodeId: name as NodeId, peerAddress: await address() })),
  );
  const nodes = await Promise.all(
    members.map(async ({ nodeId, peerAddress }) => {
      const listed = nodeId === 'n3' ? otherPrincipals : principals;
      const node = new AccessNode({
        ...configOf(nodeId, join(folder, nodeId), peerAddress, await address()),
        ...(tls && (await settingsOf('client', nodeId, SERVER))),
        ...(tls && (await settingsOf('peer', nodeId, asMember(nodeId)))),
        members,
        httpAddress: await address(),
        apiAddress: await address(),
        accessFile: listed === undefined ? '' : join(folder, `${nodeId}.json`),
        // A stall of the test's process must not change the leader.
        electionMinMs: 1_300,
        electionMaxMs: 2_000,
        ...settings,
      });
      if (listed !== undefined) node.write(listed);
      return node;
    }),
  );
  await Promise.all(nodes.map((node) => node.start()));
  const [leader, follower, other] = nodes as [AccessNode, AccessNode, AccessNode];
  const allServe = (): boolean => nodes.every(({ lines }) => lines.some(({ message }) => message === 'serving'));
  const logs = (): string =>
    nodes.flatMap(({ config, lines }) => lines.map((line) => `${config.nodeId} ${JSON.stringify(line)}`)).join('\n');
  await until('a leader', allServe, { more: logs });
  const certificate = (name: string): Promise<Files> => filesOf(`user-${name}`, asClient(name));
  const credentials = { bearerToken: ADMIN.token, tls: tls ? await certificate('unlisted') : undefined };
  await using admin = connect({ endpoints: [leader.address], callTimeoutMs: 60_000, ...credentials });
  await admin.transferLeadership('n1');
  return {
    folder,
    leader,
    follower,
    other,
    certificate,
    change: async (...contents) => {
      await Promise.all([leader.load(...contents), follower.load(...contents)]);
      await until('the adoption', () => [leader, follower].every(({ enforced, offered }) => enforced === offered));
    },
    stop: async () => {
      await Promise.all(nodes.map((node) => node.stop()));
      rmSync(folder, { recursive: true });
    },
  };
}
