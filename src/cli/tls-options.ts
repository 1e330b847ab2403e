/** The TLS flags of the commands that call a cluster. Any one of them enables TLS. */
import { resolve } from 'node:path';
import { VARIABLES } from '../client/environment.js';
import { tlsFileProblems, type TlsOptions } from '../client/rpc/tls-files.js';
import type { OptionSpec } from './command.js';
import type { Input } from './input.js';
import type { Io } from './io.js';

const FILES = {
  caFile: { flag: 'ca-file', variable: VARIABLES.caFile, about: 'use TLS and trust the CAs in this file' },
  certFile: { flag: 'cert-file', variable: VARIABLES.certFile, about: 'client certificate to present to the nodes' },
  keyFile: { flag: 'key-file', variable: VARIABLES.keyFile, about: 'private key of the client certificate' },
} as const;

/** The TLS flags as `--help` lists them. */
export const TLS_OPTIONS: readonly OptionSpec[] = Object.values(FILES).map(({ flag, variable, about }) => ({
  flag,
  value: 'FILE',
  about: `${about} (default ${variable})`,
}));

/** Reads {@link TLS_OPTIONS} and validates their files. Returns undefined if none is given. */
export function readTls(input: Input, io: Io): TlsOptions | undefined {
  const pathOf = (option: keyof TlsOptions): string | undefined => {
    const path = input.text(FILES[option].flag) ?? io.environment[FILES[option].variable];
    return path && resolve(io.folder, path);
  };
  const originOf = (option: keyof TlsOptions): string => {
    const { flag, variable } = FILES[option];
    return !input.has(flag) && io.environment[variable] !== undefined ? variable : `--${flag}`;
  };
  const tls = { caFile: pathOf('caFile'), certFile: pathOf('certFile'), keyFile: pathOf('keyFile') };
  if (Object.values(tls).every((path) => path === undefined)) return undefined;
  for (const problem of tlsFileProblems(tls, originOf)) input.addProblem(problem);
  return tls;
}
