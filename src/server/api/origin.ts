/**
 * Keeps the pages of other sites from calling the API through a visitor's browser. Such a page could otherwise use the
 * visitor's network position and client certificate.
 */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';

const HOST = /^(?:\[([\da-f:.]+)\]|([\w.-]+?)\.?)(?::\d{1,5})?$/;

/** Returns the reason to reject `request`, or undefined. `hosts` are the node's names, as in the setting `apiHosts`. */
export function crossSiteProblem(request: IncomingMessage, hosts: readonly string[]): string | undefined {
  const host = request.headers.host?.toLowerCase() ?? '';
  if (!isOwnHost(host, request, hosts))
    return `the Host header ${JSON.stringify(host)} does not name this node; use an IP address, or add the name to the node's apiHosts setting`;
  const { origin } = request.headers;
  // A proxy may terminate TLS, so the page's scheme can differ from this port's.
  if (origin === undefined || origin === `http://${host}` || origin === `https://${host}`) return undefined;
  return `the Origin header ${JSON.stringify(origin)} differs from the Host header; pages of other sites may not call this API`;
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
