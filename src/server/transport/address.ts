/** Parses peer addresses, which the configuration writes as `host:port` or `[v6]:port`. */
import { type Address, parseAddress } from '../../base/address.js';

/** Parses a peer address, and throws an Error that quotes an invalid one. Port 0 selects any free port. */
export function parsePeerAddress(address: string): Address {
  const parsed = parseAddress(address, 0);
  if (parsed !== undefined) return parsed;
  throw new Error(
    `peer address "${address}" is not host:port with a port of at most 65535 (write an IPv6 address as [::1]:7201)`,
  );
}
