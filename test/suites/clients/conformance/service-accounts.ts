/** Clients with the tokens of a real Kubernetes API server. The nodes run in this process, which moves their clock. */
import { createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeJwt, decodeProtectedHeader, SignJWT } from 'jose';
import { expect, onTestFinished, vi } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import { type AccessCluster, ADMIN, startCluster } from '../../../server/credentials/access/kit.js';
import { ControlPlane } from '../../../support/third-party/control-plane.js';
import { fencepost } from '../../../support/processes/package.js';
import { Adapter } from './adapter.js';
import { longCalls } from './long-calls.js';
import type { Subject } from './stage.js';

/** A node may hold a renewal for six seconds while it reads the issuer's keys. The lease must outlast that. */
const TTL_MS = 18_000;
/** The shortest lifetime that the API server grants. */
const LIFETIME_SECONDS = 600;
const PRINCIPAL = 'jwt:k8s:system:serviceaccount:default:default';

/** Each worker keeps a lease, a wait, an election and a watch while three of its tokens expire. */
export async function serviceAccounts(subjects: readonly Subject[]): Promise<void> {
  await using plane = await ControlPlane.start();
  const { cluster, editIssuer } = await startTrusting(plane);
  const nodes = [cluster.follower, cluster.other, cluster.leader];
  const tokenOf = (turn: number) =>
    plane.token('default', { audiences: ['fencepost'], expirationSeconds: turn * 2 * LIFETIME_SECONDS });
  const tokens = await Promise.all([tokenOf(1), tokenOf(2), tokenOf(3)]);
  const file = join(cluster.folder, 'token');
  writeFileSync(file, tokens[0]);

  await using observer = connect({ endpoints: [cluster.leader.address], bearerToken: ADMIN.token });
  const workers = await Promise.all(
    subjects.map(async ({ command, port }, at) => {
      const endpoints = nodes.map(({ config }) => config[port]);
      const adapter = await Adapter.start(command, endpoints, { FENCEPOST_BEARER_TOKEN_FILE: file });
      onTestFinished(() => adapter[Symbol.asyncDispose]());
      const domain = `conformance/worker-${at}`;
      return { adapter, domain, calls: await longCalls(adapter, observer), lease: await adapter.hold(domain, TTL_MS) };
    }),
  );

  const now = Date.now;
  let aheadMs = 0;
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + aheadMs);
  onTestFinished(() => {
    clock.mockRestore();
  });
  const rotate = async (token: string): Promise<void> => {
    writeFileSync(`${file}.new`, token);
    renameSync(`${file}.new`, file);
    aheadMs += 2 * LIFETIME_SECONDS * 1_000;
    await Promise.all(workers.map(({ adapter, lease }) => adapter.untilRenewed(lease, TTL_MS)));
  };
  // The nodes end every stream with KEYS_UNAVAILABLE.
  await editIssuer({ jwksUrl: `https://127.0.0.1:${plane.port}/openid/v1/jwks?edited` });
  await using unrotated = connect({ endpoints: [cluster.leader.address], bearerToken: tokens[0] });
  const quiet = unrotated.observe('conformance/quiet/');
  await quiet.next();
  await Promise.all([expect(quiet.next()).rejects.toThrow('expired at'), rotate(tokens[1])]);
  await plane.stopApiServer();
  await rotate(tokens[2]);
  await plane.startApiServer();
  const current = await tokenOf(4);
  expect(decodeProtectedHeader(current).kid).not.toBe(decodeProtectedHeader(tokens[0]).kid);
  await rotate(current);

  for (const { adapter, domain, calls, lease } of workers) {
    await calls.finish();
    expect([adapter.reportedLoss(lease), (await observer.get(domain)).lease?.token]).toEqual([false, lease.token]);
  }
  const flags = ['--endpoints', cluster.follower.address, '--bearer-token-file', file];
  await fencepost(['acquire', 'conformance/cli', ...flags]).success();
  await expectDenials(plane, cluster, current, tokens[0]);
  const logs = JSON.stringify(nodes.map(({ lines }) => lines));
  expect(logs).toContain(PRINCIPAL);
  for (const part of [...tokens, current].flatMap((token) => token.split('.'))) expect(logs).not.toContain(part);
}

async function startTrusting(plane: ControlPlane) {
  const cluster = await startCluster([], []);
  onTestFinished(() => cluster.stop());
  const [mounted, issuer] = [await plane.mount('default'), `https://127.0.0.1:${plane.port}`];
  const keys = { jwksUrl: `${issuer}/openid/v1/jwks`, caFile: `${mounted}/ca.crt`, tokenFile: `${mounted}/token` };
  const entry = { name: 'k8s', issuer, audience: 'fencepost', ...keys };
  const principals = [{ subject: PRINCIPAL, holder: ['conformance/'] }];
  const editIssuer = (edit: object) =>
    Promise.all(
      [cluster.leader, cluster.follower, cluster.other].map((node) => node.load(principals, [{ ...entry, ...edit }])),
    );
  await editIssuer({});
  return { cluster, editIssuer };
}

async function expectDenials(plane: ControlPlane, { leader }: AccessCluster, valid: string, expired: string) {
  const signed = (key: KeyObject | Buffer, alg = 'RS256', claims = {}) =>
    new SignJWT({ ...decodeJwt(valid), ...claims })
      .setProtectedHeader({ ...decodeProtectedHeader(valid), alg })
      .sign(key);
  const publicKey = Buffer.from(createPublicKey(plane.signingKey).export({ type: 'spki', format: 'pem' }));
  for (const [bearerToken, message] of [
    [await plane.token('default', { expirationSeconds: 86_400 }), 'is not for the audience "fencepost"'],
    [await signed(plane.signingKey, 'RS256', { iss: 'other' }), 'the issuer "other"'],
    [await signed(publicKey, 'HS256'), 'has an algorithm other than'],
    [await signed(generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey), 'is not signed by a current key'],
    [expired, 'expired at'],
  ] as const) {
    await using client = connect({ endpoints: [leader.address], bearerToken });
    const denial = { code: 'UNAUTHENTICATED', message: expect.stringContaining(message) as string };
    await expect(client.acquire('conformance/denied')).rejects.toMatchObject(denial);
  }
}
