/** Resolves the host names of peers with a mock name server that the test controls. */
import dns, { type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { connectivityState } from '@grpc/grpc-js';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import type { NodeId } from '../../../src/base/ids.js';
import { Connection } from '../../../src/server/transport/connection.js';
import { probe } from '../../../src/server/transport/probe.js';
import { until } from '../../support/until.js';

const HERE = [{ address: '127.0.0.1', family: 4 }];

afterEach(() => {
  vi.restoreAllMocks();
});

function nameServer(answer: () => Promise<LookupAddress[]>) {
  return vi.spyOn(dns.promises, 'lookup').mockImplementation(answer as never);
}

function dial(peerAddress: string): Connection {
  const connection = new Connection({ node: 'n2' as NodeId, peerAddress }, undefined);
  connection.client.getChannel().getConnectivityState(true);
  onTestFinished(() => {
    connection.close();
  });
  return connection;
}

async function listener() {
  const seen = { address: '', connects: 0 };
  const server = createServer(() => seen.connects++).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.close();
  });
  await once(server, 'listening');
  seen.address = `localhost:${(server.address() as AddressInfo).port}`;
  return seen;
}

it('concurrent dials of a name share the lookup in flight, and a later dial resolves the name again', async () => {
  const peer = await listener();
  let answer: (found: LookupAddress[]) => void = () => undefined;
  const found = new Promise<LookupAddress[]>((resolve) => (answer = resolve));
  const lookup = nameServer(() => found);
  for (let dials = 0; dials < 3; dials++) dial(peer.address);
  expect(await new Promise((done) => probe(peer.address, done))).toBe('other');
  expect(lookup).toHaveBeenCalledTimes(1);
  expect(peer.connects).toBe(0);
  answer(HERE);
  await until('all three to connect', () => peer.connects === 3);
  dial(peer.address);
  await until('the fourth to connect', () => peer.connects === 4);
  expect(lookup).toHaveBeenCalledTimes(2);
});

it('an unknown name fails the dial, is not probed as refused, and resolves once it exists', async () => {
  const peer = await listener();
  nameServer(() => Promise.reject(new Error('getaddrinfo ENOTFOUND')));
  const channel = dial(peer.address).client.getChannel();
  await until('a failure', () => channel.getConnectivityState(false) === connectivityState.TRANSIENT_FAILURE);
  expect(await new Promise((done) => probe(peer.address, done))).toBe('other');
  nameServer(() => Promise.resolve(HERE));
  dial(peer.address);
  await until('a connect', () => peer.connects > 0);
});
