/** Completes the options of `connect` from the environment, and brings the endpoints into the form `host:port`. */
import { DEFAULT_ENDPOINTS, ENDPOINT_FORM, ENDPOINTS_VARIABLE, parseEndpoints } from '../base/endpoints.js';
import { FOLDER_VARIABLE, nameInFolder, readClientFolder } from './client-folder.js';
import { type ConnectOptions, requireObject, throwIfInvalid } from './options.js';
import { bearerProblems, givenBearers } from './rpc/bearer-source.js';
import { tlsFileProblems } from './rpc/tls-files.js';

type Environment = Readonly<Record<string, string | undefined>>;

/** The environment variable of each TLS and token option. */
export const VARIABLES = {
  caFile: 'FENCEPOST_CA_FILE',
  certFile: 'FENCEPOST_CERT_FILE',
  keyFile: 'FENCEPOST_KEY_FILE',
  bearerToken: 'FENCEPOST_BEARER_TOKEN',
  bearerTokenFile: 'FENCEPOST_BEARER_TOKEN_FILE',
} as const;

/** Returns the value of a variable. An empty one counts as unset, because templates and compose files produce them. */
export function readVariable(environment: Environment, name: string): string | undefined {
  const value = environment[name];
  return value?.trim() === '' ? undefined : value;
}

/**
 * Returns the options with which the client is created. The environment counts only without `options.endpoints`,
 * because its credentials belong to the cluster that it names. Throws `InvalidOptionsError` for an invalid variable.
 */
export function resolveOptions(options: ConnectOptions, environment: Environment): ConnectOptions {
  requireObject('connect', options);
  const resolved = options.endpoints === undefined ? fromEnvironment(options, environment) : options;
  const given: unknown = resolved.endpoints;
  if (typeof given !== 'string' && !Array.isArray(given)) return resolved;
  const items: unknown[] = typeof given === 'string' ? [given] : given;
  const parsed = items.map((item) => (typeof item === 'string' ? parseEndpoints(item) : undefined));
  // Invalid items stay in the list, so that one error reports them together with all other problems.
  const endpoints = parsed.flatMap((each, at) => (each ? [...each.addresses, ...each.invalid] : [items[at] as string]));
  const tls = resolved.tls === undefined && parsed.some((each) => each?.secure) ? {} : resolved.tls;
  return { ...resolved, endpoints, tls };
}

function fromEnvironment(options: ConnectOptions, environment: Environment): ConnectOptions {
  const read = (option: keyof typeof VARIABLES): string | undefined => readVariable(environment, VARIABLES[option]);
  const listed = readVariable(environment, ENDPOINTS_VARIABLE);
  // An empty path is an error here, because ignoring it could turn TLS off.
  const caFile = environment[VARIABLES.caFile];
  const certFile = environment[VARIABLES.certFile];
  const keyFile = environment[VARIABLES.keyFile];
  const hasToken = givenBearers(options).length > 0;
  const folder = readClientFolder(environment[FOLDER_VARIABLE], '.', {
    endpoints: listed !== undefined,
    ca: caFile !== undefined,
    certificate: (options.tls?.certFile ?? certFile ?? keyFile) !== undefined,
    token: hasToken || (read('bearerToken') ?? read('bearerTokenFile')) !== undefined,
  });
  const nameOf = (option: string): string =>
    nameInFolder(folder, option) ?? VARIABLES[option as keyof typeof VARIABLES];
  const endpoints = listed ?? folder.endpoints ?? DEFAULT_ENDPOINTS.join(',');
  const problems = parseEndpoints(endpoints).invalid.map(
    (item) => `${ENDPOINTS_VARIABLE}: ${JSON.stringify(item)} must be ${ENDPOINT_FORM}`,
  );
  problems.push(...folder.problems);
  const files = {
    caFile: caFile ?? folder.caFile,
    certFile: certFile ?? folder.certFile,
    keyFile: keyFile ?? folder.keyFile,
  };
  const useFiles = options.tls === undefined && Object.values(files).some((path) => path !== undefined);
  if (useFiles) problems.push(...tlsFileProblems(files, nameOf));
  const bearerTokenFile = read('bearerTokenFile') ?? folder.bearerTokenFile;
  const bearer = hasToken ? {} : { bearerToken: read('bearerToken'), bearerTokenFile };
  problems.push(...bearerProblems(bearer, [], nameOf));
  throwIfInvalid('connect', problems);
  return { ...options, ...bearer, endpoints, tls: useFiles ? files : options.tls };
}
