/** Peer addresses as the configuration writes them: `host:port`, or `[v6]:port`. */
import { type Address, parseAddress } from '../base/address.js';

/** The parts of a peer address; throws an Error that quotes it when it is none. Port 0 takes a free one. */
export function placeOf(address: string): Address {
  const place = parseAddress(address, 0);
  if (place !== undefined) return place;
  throw new Error(
    `peer address "${address}" is not host:port with a port of at most 65535 (write an IPv6 address as [::1]:7201)`,
  );
}
