/** Parses the client addresses of nodes as people type them. The client and the command line share these rules. */
import { parseAddress } from './address.js';

/** The client addresses of the nodes that `npm start` and `fencepost dev` run. */
export const DEFAULT_ENDPOINTS: readonly string[] = ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103'];
/** The environment variable that lists the endpoints. */
export const ENDPOINTS_VARIABLE = 'FENCEPOST_ENDPOINTS';
/** How an endpoint is written, for error messages. */
export const ENDPOINT_FORM = 'host:port, a host or a URL without a path (IPv6 in brackets, port 1 to 65535)';

const DEFAULT_PORT = 7_101;
const HTTPS_PORT = 443;
const ENDPOINT = /^(?:(https?|grpcs?):\/\/)?(\[[^\]]*\]|[^:/@?#,]*)(?::(\d+))?\/?$/i;

/** A list of endpoints. */
export interface ParsedEndpoints {
  /** The valid items as `host:port`, without duplicates. */
  readonly addresses: readonly string[];
  /** The invalid items, without any user name or password. */
  readonly invalid: readonly string[];
  /** Whether an item has the scheme `https` or `grpcs`. All endpoints then use TLS. */
  readonly secure: boolean;
}

/** Parses endpoints that are separated by commas. Empty items are ignored. */
export function parseEndpoints(text: string, defaultPort = DEFAULT_PORT): ParsedEndpoints {
  const addresses = new Set<string>();
  const invalid: string[] = [];
  let secure = false;
  for (const item of text.split(',').map((part) => part.trim())) {
    if (item === '') continue;
    const [, typedScheme = '', host = '', port] = ENDPOINT.exec(item) ?? [];
    const scheme = typedScheme.toLowerCase();
    const address = `${host === '' ? '127.0.0.1' : host}:${port ?? (scheme === 'https' ? HTTPS_PORT : defaultPort)}`;
    // A lone number is more likely a port than a host.
    if ((port === undefined && /^\d*$/.test(host)) || parseAddress(address) === undefined)
      invalid.push(item.replace(/[^/]*@/, '…@'));
    else addresses.add(address);
    secure ||= scheme.endsWith('s');
  }
  return { addresses: [...addresses], invalid, secure };
}
