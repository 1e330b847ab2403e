/** An address to listen on or to connect to, written as `host:port` or `[v6]:port`. */
export interface Address {
  /** A host name or an IP address, without brackets. */
  readonly host: string;
  /** 1–65535, or 0 where the caller allows any free port. */
  readonly port: number;
}

/** Excludes U+FFFD and lone surrogates. They result from invalid UTF-8, and a stored record must not contain them. */
const HOST_PORT = /^(?:\[([0-9A-Fa-f:.%]+)\]|([^\s:[\]\ufffd\p{Surrogate}]+)):(\d{1,5})$/u;

/** Parses `host:port`. Returns undefined if `text` is malformed or the port is not from `minPort` to 65535. */
export function parseAddress(text: string, minPort = 1): Address | undefined {
  const match = HOST_PORT.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host === undefined || port < minPort || port > 65_535 ? undefined : { host, port };
}

/** Whether only this machine can reach `address`. Any host name other than `localhost` counts as reachable. */
export function isLoopback(address: Address): boolean {
  const { host } = address;
  return host === 'localhost' || host === '::1' || /^127\.\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(host);
}
