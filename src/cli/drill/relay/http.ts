/** Relays a worker's calls of the HTTP API to one node. */
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import { type Listener, type Message, tapOf } from './tap.js';

/** A failed connection to the node ends the worker's, which is how the worker learns of a killed node. */
export function httpRelay(endpoint: string, listener: Listener): Server {
  // A paused worker must not find its connections timed out.
  return createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, (asked, response) => {
    forwardCall(asked, response, endpoint, listener);
  });
}

function forwardCall(asked: IncomingMessage, worker: ServerResponse, endpoint: string, listener: Listener): void {
  const { url: path, method, headers } = asked;
  const tap = tapOf(pathOf(asked), listener);
  // The global agent may use a proxy.
  const call = request(`http://${endpoint}`, { path, method, headers, agent: false }, (response) => {
    const { statusCode = 0 } = response;
    const write = (chunk: Buffer): void => {
      listener.deliver(() => worker.write(chunk));
    };
    worker.writeHead(statusCode, response.headers);
    // A watch may have no event for a long time.
    if (tap === undefined) worker.flushHeaders();
    if (tap === undefined || statusCode !== 200) response.on('data', write);
    else
      readBody(response, (message) => {
        tap.response(message);
        write(message.bytes);
      });
    response.on('error', () => worker.destroy());
    response.on('end', () => {
      listener.deliver(() => worker.end());
    });
  });
  if (tap !== undefined) readBody(asked, tap.request);
  asked.pipe(call).on('error', () => worker.destroy());
  worker.on('close', () => call.destroy());
}

function readBody(message: IncomingMessage, take: (message: Message) => void): void {
  const { 'content-type': type = '', 'content-encoding': encoding } = message.headers;
  const chunks: Buffer[] = [];
  message.on('data', (chunk: Buffer) => chunks.push(chunk));
  message.on('end', () => {
    take({ bytes: Buffer.concat(chunks), json: /json/i.test(type), compressed: encoding === 'gzip' });
  });
}

function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?')[0] ?? '';
}
