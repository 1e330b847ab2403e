/** `buf curl`: a stock client that knows the service by reflection alone. */
import { resolve } from 'node:path';
import { Child, type Result } from '../../support/processes/child.js';

export const ROOT = resolve(import.meta.dirname, '../../..');
const BUF = resolve(ROOT, 'node_modules/.bin/buf');

/** Runs buf in the repository. */
export function buf(...args: string[]): Promise<Result> {
  return new Child(BUF, args, { cwd: ROOT }).result();
}

/** `buf curl` with reflection from `address`; `path` is `package.Service/Method`, or '' to list. */
export function curl(address: string, path: string, ...args: string[]): Promise<Result> {
  // The schema must come from the server, never from the files beside it.
  const reflection = ['--reflect', '--reflect-protocol', 'grpc-v1'];
  return buf(
    'curl',
    '--protocol',
    'grpc',
    '--http2-prior-knowledge',
    ...reflection,
    ...args,
    `http://${address}/${path}`,
  );
}

/** Returns the response of one call. Throws with buf's error output if the call fails. */
export async function curlCall(address: string, path: string, request: object): Promise<unknown> {
  const { code, stdout, stderr } = await curl(address, path, '-d', JSON.stringify(request));
  if (code !== 0) throw new Error(`buf curl ended with ${code}: ${stderr}`);
  return JSON.parse(stdout);
}
