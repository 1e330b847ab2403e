/**
 * Keeps the pages of other sites from calling the API through a visitor's browser. Such a page could otherwise use the
 * visitor's network position and client certificate.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';

const HOST = /^(?:\[([\da-f:.]+)\]|([\w.-]+?)\.?)(?::\d{1,5})?$/;

/** Returns what is wrong with the Host header, or undefined. `hosts` are the node's names, as in `apiHosts`. */
export function hostProblem(request: IncomingMessage, hosts: readonly string[]): string | undefined {
  const host = hostOf(request);
  return isOwnHost(host, request, hosts) ? undefined : unknownName('Host', host);
}

/** Returns what is wrong with the Origin header, or undefined. */
export function originProblem(request: IncomingMessage, hosts: readonly string[]): string | undefined {
  const { origin, 'sec-fetch-site': site } = request.headers;
  const host = hostOf(request);
  // A proxy may terminate TLS, so the page's scheme can differ from this port's.
  if (origin === undefined || origin === `http://${host}` || origin === `https://${host}`) return undefined;
  // No page can set this header, so a proxy has changed Host. The check for DNS rebinding then needs the name in Origin.
  if (site === 'same-origin')
    return isOwnHost(origin.replace(/^https?:\/\//, ''), request, hosts) ? undefined : unknownName('Origin', origin);
  return `the Origin header ${JSON.stringify(origin)} differs from the Host header ${JSON.stringify(host)}; pages of other sites may not call this API, and a proxy must forward Host with its port (nginx: proxy_set_header Host $http_host)`;
}

function hostOf({ headers }: IncomingMessage): string {
  return headers.host?.toLowerCase() ?? '';
}

function unknownName(header: string, value: string): string {
  return `the ${header} header ${JSON.stringify(value)} does not name this node; use an IP address, or add the name to the node's apiHosts setting`;
}

/** A site can point its own DNS name at this node (DNS rebinding), and then passes the Origin check. */
function isOwnHost(header: string, { socket }: IncomingMessage, hosts: readonly string[]): boolean {
  const match = HOST.exec(header);
  const name = match?.[1] ?? match?.[2];
  if (name === undefined) return false;
  if (isIP(name) !== 0 || name === 'localhost') return true;
  if (hosts.some((each) => each === name || (each.startsWith('*.') && name.endsWith(each.slice(1))))) return true;
  return socket instanceof TLSSocket && socket.getX509Certificate()?.checkHost(name) !== undefined;
}
