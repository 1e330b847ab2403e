/** Reads a client's folder, as `fencepost deploy` and `fencepost cert` write it. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ENDPOINT_FORM, parseEndpoints } from '../base/endpoints.js';
import { errorMessage } from '../base/error-message.js';
import type { TlsOptions } from './rpc/tls-files.js';

/** The environment variable that names the folder. */
export const FOLDER_VARIABLE = 'FENCEPOST_CLIENT_DIR';

const FILES = { caFile: 'ca.pem', certFile: 'client.pem', keyFile: 'client-key.pem', bearerTokenFile: 'token' };

/** The settings that an option or another variable gives. The folder need not have their files. */
type Given = Readonly<Record<'endpoints' | 'ca' | 'certificate' | 'token', boolean>>;

/** The settings that a folder adds. The paths are absolute, because a program may change its working directory. */
export interface ClientFolder extends TlsOptions {
  /** Separated by commas. */
  readonly endpoints?: string | undefined;
  readonly bearerTokenFile?: string | undefined;
  readonly problems: readonly string[];
}

/** Reads the folder at `path`, which is relative to `base`. The caller validates the files of the credentials. */
export function readClientFolder(path: string | undefined, base: string, given: Given): ClientFolder {
  if (path === undefined) return { problems: [] };
  // Ignoring an empty path could turn TLS off.
  if (path.trim() === '') return { problems: [`${FOLDER_VARIABLE} is empty: give the path of a folder, or unset it`] };
  const folder = resolve(base, path);
  const named = (problem: string): string => `${FOLDER_VARIABLE} (${folder}) ${problem}`;
  try {
    const read = readFolder(folder, given);
    return { ...read, problems: read.problems.map(named) };
  } catch (error) {
    return { problems: [named(`cannot be read: ${errorMessage(error)}`)] };
  }
}

/** Returns what messages call the file of `option`, or undefined if that option does not come from `folder`. */
export function nameInFolder(folder: ClientFolder, option: string): string | undefined {
  return option in folder ? `${FOLDER_VARIABLE}/${FILES[option as keyof typeof FILES]}` : undefined;
}

function readFolder(folder: string, given: Given): ClientFolder {
  const names = readdirSync(folder);
  const usesToken = !given.token && names.includes(FILES.bearerTokenFile);
  const usesCertificate = !given.certificate && (names.includes(FILES.certFile) || names.includes(FILES.keyFile));
  const { endpoints, problems }: ClientFolder = given.endpoints ? { problems: [] } : readEndpoints(folder, names);
  const hasIdentity = usesToken || usesCertificate || given.token || given.certificate;
  return {
    endpoints,
    ...(!given.ca && { caFile: join(folder, FILES.caFile) }),
    ...(usesCertificate && { certFile: join(folder, FILES.certFile), keyFile: join(folder, FILES.keyFile) }),
    ...(usesToken && { bearerTokenFile: join(folder, FILES.bearerTokenFile) }),
    problems: hasIdentity
      ? problems
      : [...problems, 'has neither "token" nor "client.pem": name the folder of one client'],
  };
}

function readEndpoints(folder: string, names: readonly string[]): ClientFolder {
  if (!names.includes('endpoints'))
    return { problems: ['has no file "endpoints": run `fencepost deploy sync`, and copy the new folder'] };
  // The parser trims each item, which also removes a byte order mark.
  const endpoints = readFileSync(join(folder, 'endpoints'), 'utf8').replaceAll('\n', ',');
  const { addresses, invalid } = parseEndpoints(endpoints);
  const problems = invalid.map(
    (item) => `lists ${JSON.stringify(item)} in "endpoints", which must be ${ENDPOINT_FORM}`,
  );
  if (addresses.length + invalid.length === 0)
    problems.push('lists no node in "endpoints": give one host:port on each line');
  return problems.length === 0 ? { endpoints, problems } : { problems };
}
