/** The bearer token of the commands that call a cluster. No flag takes the token, because `ps` shows every flag. */
import { resolve } from 'node:path';
import { readVariable, VARIABLES } from '../client/environment.js';
import { type BearerOptions, bearerProblems } from '../client/rpc/bearer-source.js';
import type { OptionSpec } from './command.js';
import type { Input } from './input.js';
import type { Io } from './io.js';

const FLAG = 'bearer-token-file';
const { bearerTokenFile: FILE_VARIABLE, bearerToken: TOKEN_VARIABLE } = VARIABLES;

/** The flag as `--help` lists it. */
export const BEARER_OPTION: OptionSpec = {
  flag: FLAG,
  value: 'FILE',
  about: `file with the bearer token to present (default ${FILE_VARIABLE}, or the token in ${TOKEN_VARIABLE})`,
};

/** Reads and validates the token. The flag overrides both variables. `plaintext` lists the endpoints without TLS. */
export function readBearer(input: Input, io: Io, plaintext: readonly string[]): BearerOptions {
  const flag = input.text(FLAG);
  const path = flag ?? readVariable(io.environment, FILE_VARIABLE);
  const bearer = {
    bearerToken: flag === undefined ? readVariable(io.environment, TOKEN_VARIABLE)?.trim() : undefined,
    bearerTokenFile: path && resolve(io.folder, path),
  };
  const names = { bearerToken: TOKEN_VARIABLE, bearerTokenFile: flag === undefined ? FILE_VARIABLE : `--${FLAG}` };
  for (const problem of bearerProblems(bearer, plaintext, (option) => names[option])) input.addProblem(problem);
  return bearer;
}
