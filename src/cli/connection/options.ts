/** The flags of the commands that call a cluster. */
import { resolve } from 'node:path';
import type { Freshness } from '../../base/api.js';
import { DEFAULT_ENDPOINTS, ENDPOINT_FORM, ENDPOINTS_VARIABLE, parseEndpoints } from '../../base/endpoints.js';
import { type ClientFolder, FOLDER_VARIABLE, nameInFolder, readClientFolder } from '../../client/client-folder.js';
import { readVariable, VARIABLES } from '../../client/environment.js';
import { type BearerOptions, bearerProblems } from '../../client/rpc/bearer-source.js';
import { tlsFileProblems, type TlsOptions } from '../../client/rpc/tls-files.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';
import type { Cluster } from './cluster.js';
import { TOKEN_COMMAND, tokenCommand } from './token-command.js';

/** Any one of these enables TLS. */
const TLS_FILES = {
  caFile: { flag: 'ca-file', variable: VARIABLES.caFile, about: 'use TLS and trust the CAs in this file' },
  certFile: { flag: 'cert-file', variable: VARIABLES.certFile, about: 'client certificate to present to the nodes' },
  keyFile: { flag: 'key-file', variable: VARIABLES.keyFile, about: 'private key of the client certificate' },
} as const;

/** The TLS flags as `--help` lists them. */
const TLS_OPTIONS: readonly OptionSpec[] = Object.values(TLS_FILES).map(({ flag, variable, about }) => ({
  flag,
  value: 'FILE',
  about: `${about} (default ${variable})`,
}));

/** Reads {@link TLS_OPTIONS} and validates their files. Returns undefined if none is given. */
function readTls(input: Input, io: Io, folder: ClientFolder): TlsOptions | undefined {
  const pathOf = (option: keyof TlsOptions): string | undefined => {
    const path = input.text(TLS_FILES[option].flag) ?? io.environment[TLS_FILES[option].variable] ?? folder[option];
    return path && resolve(io.folder, path);
  };
  const originOf = (option: keyof TlsOptions): string => {
    const { flag, variable } = TLS_FILES[option];
    if (!input.has(flag) && io.environment[variable] !== undefined) return variable;
    return nameInFolder(folder, option) ?? `--${flag}`;
  };
  const tls = { caFile: pathOf('caFile'), certFile: pathOf('certFile'), keyFile: pathOf('keyFile') };
  if (Object.values(tls).every((path) => path === undefined)) return undefined;
  for (const problem of tlsFileProblems(tls, originOf)) input.addProblem(problem);
  return tls;
}

/** No flag takes the token itself, because `ps` shows every flag. */
const BEARER_FLAG = 'bearer-token-file';
const { bearerTokenFile: FILE_VARIABLE, bearerToken: TOKEN_VARIABLE } = VARIABLES;

/** The bearer flags as `--help` lists them. */
const BEARER_OPTIONS: readonly OptionSpec[] = [
  {
    flag: BEARER_FLAG,
    value: 'FILE',
    about: `file with the bearer token that authenticates you (default ${FILE_VARIABLE}, or the value of ${TOKEN_VARIABLE})`,
  },
  {
    flag: TOKEN_COMMAND.flag,
    value: 'CMD',
    about: `shell command that prints a bearer token, and is run again before that bearer token expires; it has no terminal, and its output is never shown (default ${TOKEN_COMMAND.variable})`,
  },
];

const hasBearerFlag = (input: Input): boolean => BEARER_OPTIONS.some(({ flag }) => input.has(flag));

/** Reads and validates the token. A flag overrides all variables. `plaintext` lists the endpoints without TLS. */
function readBearer(input: Input, io: Io, folder: ClientFolder, plaintext: readonly string[]): BearerOptions {
  const hasFlag = hasBearerFlag(input);
  const variables = hasFlag ? {} : io.environment;
  const path = input.text(BEARER_FLAG) ?? readVariable(variables, FILE_VARIABLE) ?? folder.bearerTokenFile;
  const command = input.text(TOKEN_COMMAND.flag) ?? readVariable(variables, TOKEN_COMMAND.variable);
  if (command?.trim() === '')
    input.addProblem(`--${TOKEN_COMMAND.flag} is empty: give a command that prints a bearer token`);
  const bearer = {
    bearerToken: readVariable(variables, TOKEN_VARIABLE)?.trim(),
    bearerTokenFile: path && resolve(io.folder, path),
    bearerTokenCallback: command === undefined ? undefined : tokenCommand(command, io),
  };
  const names = {
    bearerToken: TOKEN_VARIABLE,
    bearerTokenFile: hasFlag ? `--${BEARER_FLAG}` : (nameInFolder(folder, 'bearerTokenFile') ?? FILE_VARIABLE),
    bearerTokenCallback: hasFlag ? `--${TOKEN_COMMAND.flag}` : TOKEN_COMMAND.variable,
  };
  for (const problem of bearerProblems(bearer, plaintext, (option) => names[option])) input.addProblem(problem);
  return bearer;
}

/** Reads the settings that no flag and no other variable gives from the client's folder. */
function readFolder(input: Input, io: Io, hasEndpoints: boolean): ClientFolder {
  const has = (option: keyof TlsOptions): boolean =>
    input.has(TLS_FILES[option].flag) || io.environment[TLS_FILES[option].variable] !== undefined;
  const folder = readClientFolder(io.environment[FOLDER_VARIABLE], io.folder, {
    endpoints: hasEndpoints,
    ca: has('caFile'),
    certificate: has('certFile') || has('keyFile'),
    token:
      hasBearerFlag(input) ||
      [FILE_VARIABLE, TOKEN_VARIABLE, TOKEN_COMMAND.variable].some((name) => readVariable(io.environment, name)),
  });
  for (const problem of folder.problems) input.addProblem(problem);
  return folder;
}

const DEFAULT_TIMEOUT_MS = 10_000;
const MAX_TIMEOUT_MS = 3_600_000;

/** The flag for machine-readable output. */
export const JSON_OPTION: OptionSpec = { flag: 'json', about: 'print the result as JSON, with tokens as strings' };

/** The options of every command that talks to a cluster. */
export const CLUSTER_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'endpoints',
    value: 'HOST:PORT,…',
    about: `client addresses of the nodes (default ${ENDPOINTS_VARIABLE}, else the addresses in the folder that ${FOLDER_VARIABLE} names, else ${DEFAULT_ENDPOINTS.join(',')})`,
  },
  {
    flag: 'timeout-ms',
    value: 'MS',
    about: `give up on a call after this long (default ${DEFAULT_TIMEOUT_MS / 1_000}s)`,
  },
  ...TLS_OPTIONS,
  ...BEARER_OPTIONS,
  JSON_OPTION,
];

/** The settings for connecting to a cluster. */
export interface ConnectionSettings {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly tls: TlsOptions | undefined;
  readonly bearer: BearerOptions;
  /** The flags that give another `fencepost` process these settings, in the same folder and environment. */
  readonly flags: readonly string[];
}

/** Reads {@link CLUSTER_OPTIONS}. Call `input.finish` before passing the result to {@link withCluster}. */
export function readEndpoints(input: Input, io: Io): ConnectionSettings {
  const flag = input.text('endpoints');
  const listed = flag ?? readVariable(io.environment, ENDPOINTS_VARIABLE);
  const folder = readFolder(input, io, listed !== undefined);
  const text = listed ?? folder.endpoints ?? DEFAULT_ENDPOINTS.join(',');
  const { addresses: endpoints, invalid, secure } = parseEndpoints(text);
  const origin = flag === undefined ? ENDPOINTS_VARIABLE : '--endpoints';
  for (const item of endpoints.length + invalid.length === 0 ? [text] : invalid)
    input.addProblem(`${origin}: ${JSON.stringify(item)} must be ${ENDPOINT_FORM}`);
  const timeoutMs = input.integer('timeout-ms', 1, MAX_TIMEOUT_MS) ?? DEFAULT_TIMEOUT_MS;
  const tls = readTls(input, io, folder) ?? (secure ? {} : undefined);
  const flags = CLUSTER_OPTIONS.flatMap(({ flag: name }) => {
    const value = input.value(name);
    return typeof value === 'string' ? [`--${name}=${value}`] : [];
  });
  return {
    endpoints,
    timeoutMs,
    tls,
    flags,
    bearer: readBearer(input, io, folder, tls === undefined ? endpoints : []),
  };
}

/** Calls `use` with a connection to the cluster, and always closes the connection. */
export async function withCluster<T>(
  io: Io,
  connection: ConnectionSettings,
  use: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const cluster = await io.connect(connection.endpoints, connection.timeoutMs, connection.tls, connection.bearer);
  try {
    return await use(cluster);
  } finally {
    cluster.close();
  }
}

/** Reads {@link CLUSTER_OPTIONS} as a command's last arguments, finishes `input`, and calls `use` with a connection. */
export function runOnCluster<T>(input: Input, io: Io, use: (cluster: Cluster) => Promise<T>): Promise<T> {
  const connection = readEndpoints(input, io);
  input.finish();
  return withCluster(io, connection, use);
}

/** The flag that lets a read skip the leader. */
export const LOCAL_OPTION: OptionSpec = {
  flag: 'local',
  about: "read the responding node's own state, which may be out of date; without access rules, this needs no leader",
};

/** Reads {@link LOCAL_OPTION}. */
export function readFreshness(input: Input): Freshness {
  return input.has('local') ? 'local' : 'linearizable';
}
