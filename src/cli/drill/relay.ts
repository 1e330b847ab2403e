/**
 * Tells which copy of the worker holds a lease. Holder names cannot, because all copies may use the same one. Each copy
 * therefore reaches the nodes through TCP relays of its own, which look for grants in the responses.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';

/** A lease in the response to an Acquire. */
export interface Grant {
  readonly domain: string;
  readonly token: bigint;
}

const VARINT = String.raw`[\x80-\xff]{0,9}[\x00-\x7f]`;
const REQUEST_ID = '[0-9a-fA-F-]{36}';
/**
 * The fields `request_id`, `granted.domain` and `granted.token` of an `AcquireResponse`. No other message has them in a
 * row. Nodes neither compress nor mask responses, so these two forms cover gRPC, HTTP and WebSockets.
 */
const BINARY_GRANT = String.raw`\x12\x24${REQUEST_ID}\x1a${VARINT}\x0a${VARINT}([!-~]+)\x10(${VARINT})`;
const JSON_GRANT = String.raw`"requestId":"${REQUEST_ID}","granted":\{"domain":"([^"]+)","token":"(\d+)"`;
const GRANT = new RegExp(`${BINARY_GRANT}|${JSON_GRANT}`, 'g');
/** More than the length of any match. */
const OVERLAP_BYTES = 1_024;

/**
 * Returns a function that takes the successive chunks from a node. It misses a grant that spans two HTTP/2 frames, which
 * only keeps the drill from choosing that lease.
 */
export function grantScanner(found: (grant: Grant) => void): (chunk: Buffer) => void {
  let rest = '';
  return (chunk) => {
    const text = rest + chunk.toString('latin1');
    let scanned = 0;
    for (const match of text.matchAll(GRANT)) {
      const [whole, domain, varint = '', jsonDomain = '', digits = ''] = match;
      found(domain === undefined ? { domain: jsonDomain, token: BigInt(digits) } : { domain, token: valueOf(varint) });
      scanned = match.index + whole.length;
    }
    rest = text.slice(scanned).slice(-OVERLAP_BYTES);
  };
}

function valueOf(varint: string): bigint {
  return Buffer.from(varint, 'latin1').reduceRight((value, byte) => (value << 7n) | BigInt(byte & 0x7f), 0n);
}

/** Relays a free port to `endpoint` until `signal` aborts, and returns its address. `found` precedes the forwarding. */
export async function startRelay(
  endpoint: string,
  found: (grant: Grant) => void,
  signal: AbortSignal,
): Promise<string> {
  const { hostname: host, port } = new URL(`tcp://${endpoint}`);
  const options = { noDelay: true, allowHalfOpen: true };
  const server = createServer(options, (worker) => {
    const node = connect({ host, port: Number(port), ...options }).on('data', grantScanner(found));
    // An error destroys both sockets, which is how the worker learns of a killed node.
    pipeline(worker.unref(), node.unref(), () => undefined);
    pipeline(node, worker, () => undefined);
  });
  await once(server.listen({ host, port: 0, signal }), 'listening');
  return `${host}:${(server.address() as AddressInfo).port}`;
}
