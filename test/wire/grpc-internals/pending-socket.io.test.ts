import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/index.js';

/** Linux drops each SYN for a listener whose queue is full, as a host without power does. */
async function portThatDropsPackets(): Promise<number> {
  const code = `const server = require('net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    require('worker_threads').parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  })`;
  const worker = new Worker(code, { eval: true });
  onTestFinished(async () => {
    await worker.terminate();
  });
  const [port] = (await once(worker, 'message')) as [number];
  await Promise.all([dial(port), dial(port)].map((socket) => once(socket, 'connect')));
  return port;
}

function dial(port: number): Socket {
  const socket = createConnection(port, '127.0.0.1');
  onTestFinished(() => void socket.destroy());
  return socket;
}

it.runIf(process.platform === 'linux')("a close ends the client's pending TCP connects, and no others", async () => {
  const port = await portThatDropsPackets();
  const sockets: Socket[] = [];
  const note = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);
  subscribe('net.client.socket', note);
  onTestFinished(() => void unsubscribe('net.client.socket', note));
  const client = connect({ endpoints: `127.0.0.1:${port}`, callTimeoutMs: 1_500 });
  const failed = expect(client.get('a')).rejects.toThrow('TCP connect');
  const foreign = dial(port);
  await failed;
  await client.close();
  expect(sockets.filter(({ destroyed }) => !destroyed).map((socket) => socket === foreign)).toEqual([true]);
});
