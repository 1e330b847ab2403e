/** Single calls to one node's HTTP API. A client would hide a bad node, because it retries on another. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';

const API_PORT = 7401;
const TIMEOUT_MS = 3000;

export interface Credentials {
  readonly token: string;
  readonly ca: string;
}

/** `code` is that of an error from the API, the socket or TLS. */
export interface Response {
  readonly code?: string | undefined;
  readonly granted?: { readonly token: string };
  readonly current?: object;
  readonly ended?: object;
}

export function credentialsIn(folder: string): Credentials {
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  return { token: read('token').trim(), ca: read('ca.pem') };
}

/** Each call has a new connection, so that it sees the node's present certificate. */
export function call(host: string, { token, ca }: Credentials, method: string, body: object): Promise<Response> {
  const url = `https://${host}:${API_PORT}/fencepost.v1.LeaseService/${method}`;
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return new Promise<string>((resolve, reject) => {
    request(url, { method: 'POST', ca, headers, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }, (response) => {
      resolve(text(response));
    })
      .on('error', reject)
      .end(JSON.stringify(body));
  }).then(
    (json) => JSON.parse(json) as Response,
    (error: unknown) => ({ code: (error as NodeJS.ErrnoException).code }),
  );
}

/** Returns when the certificate that a node presents expires, in Unix milliseconds. */
export async function certificateExpiry(host: string, { ca }: Credentials): Promise<number> {
  const socket = connect({ host, port: API_PORT, ca });
  await once(socket, 'secureConnect');
  const expiry = Date.parse(socket.getPeerCertificate().valid_to);
  socket.destroy();
  return expiry;
}

/** Whether the node rejected the token, or the caller rejected the node's CA. */
export function isRejection({ code = '' }: Response): boolean {
  return /^unauthenticated$|^UNABLE_TO_|^CERT_|SELF_SIGNED/.test(code);
}
