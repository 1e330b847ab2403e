/**
 * Tries the addresses of the HTTP API, on which the dashboard depends. It tries only addresses that the
 * caller was given, because a node need not have this port, and a proxy or a container may publish it under another.
 */
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import { parseAddress } from '../../base/address.js';
import { ENDPOINT_FORM, ENDPOINTS_VARIABLE, parseEndpoints } from '../../base/endpoints.js';
import { FOLDER_VARIABLE } from '../../client/client-folder.js';
import { readVariable } from '../../client/environment.js';
import { readNow } from '../../server/config/polled-files.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';

const VARIABLE = 'FENCEPOST_API_ENDPOINTS';
const FILE = 'api-endpoints';
const DEFAULT_PORT = 7_401;
/** Outlasts one lost SYN, which TCP repeats after a second. */
const CONNECT_MS = 2_000;

/** The flag that names the addresses. */
export const API_ENDPOINTS_OPTION: OptionSpec = {
  flag: 'api-endpoints',
  value: 'HOST:PORT,…',
  about: `addresses of the HTTP API to test; each one that accepts no connection causes a warning. Unless you give --endpoints, the default is ${VARIABLE}, or else the addresses in the folder ${FOLDER_VARIABLE}`,
};

/** Reads {@link API_ENDPOINTS_OPTION}. Only the flag is validated, because the other sources are meant for other programs. */
export function readApiEndpoints(input: Input, io: Io): readonly string[] {
  const { flag } = API_ENDPOINTS_OPTION;
  const typed = input.text(flag);
  // With --endpoints, the environment may describe another cluster.
  if (typed === undefined) return input.has('endpoints') ? [] : parseEndpoints(inherited(io), DEFAULT_PORT).addresses;
  const { addresses, invalid } = parseEndpoints(typed, DEFAULT_PORT);
  for (const item of invalid) input.addProblem(`--${flag}: ${JSON.stringify(item)} must be ${ENDPOINT_FORM}`);
  return addresses;
}

function inherited({ environment, folder }: Io): string {
  const listed = readVariable(environment, VARIABLE);
  if (listed !== undefined) return listed;
  const clientFolder = readVariable(environment, FOLDER_VARIABLE);
  const overridesFolder = readVariable(environment, ENDPOINTS_VARIABLE) !== undefined;
  if (clientFolder === undefined || overridesFolder) return '';
  const file = readNow({ name: FILE, path: join(resolve(folder, clientFolder), FILE) });
  return 'bytes' in file ? file.bytes.toString().replaceAll('\n', ',') : '';
}

/** Returns a warning for each address that accepts no TCP connection. All are tried at once. */
export async function apiPortWarnings(addresses: readonly string[]): Promise<string[]> {
  const warnings = await Promise.all(
    addresses.map(async (address) => {
      const failure = await connectFailure(address);
      if (failure === undefined) return [];
      return `the HTTP API at ${address}, which the dashboard needs, is unreachable from this host (${failure}); check the node's apiAddress and the firewall`;
    }),
  );
  return warnings.flat();
}

function connectFailure(address: string): Promise<string | undefined> {
  const { host, port = DEFAULT_PORT } = parseAddress(address) ?? {};
  return new Promise((settle) => {
    const socket = connect({ host, port, timeout: CONNECT_MS });
    const end = (failure?: string): void => {
      socket.destroy();
      settle(failure);
    };
    socket.on('connect', () => {
      end();
    });
    socket.on('timeout', () => {
      end(`no connection within ${CONNECT_MS} ms`);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      end(error.code ?? error.message);
    });
  });
}
