/** The arguments that `cert` and `deploy` share. */
import { isIP } from 'node:net';
import { isNodeId } from '../../base/ids.js';
import type { Input } from '../arguments/input.js';

/** The subdirectory that holds the CAs. */
export const CA_DIRECTORY = 'ca';
const HOST_NAME = /^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$/;

/** A node, and the host names and IP addresses that clients use to reach it. */
export interface NodeHosts {
  readonly name: string;
  readonly hosts: readonly string[];
}

export function isHost(text: string): boolean {
  return isIP(text) !== 0 || HOST_NAME.test(text);
}

export function isFolderName(text: string): boolean {
  return isNodeId(text) && !text.startsWith('.');
}

/** Returns the required `--dir`, or the empty string after a problem. */
export function readDirectory(input: Input): string {
  if (!input.has('dir') || input.value('dir') === '') input.addProblem('--dir is missing: give the output directory');
  return input.text('dir') ?? '';
}

/** Parses the value of a `--node`. */
export function readNode(input: Input, text: string): NodeHosts {
  const [, name = text, list] = /^(.*?)=(.*)$/.exec(text) ?? [];
  if (list === undefined) input.addProblem(`a node must be ID=HOST,…, not ${JSON.stringify(text)}`);
  const hosts = list?.split(',').map((host) => host.trim()) ?? [];
  for (const host of hosts)
    if (!isHost(host))
      input.addProblem(
        `the node ${name}: ${JSON.stringify(host)} must be a host name or an IP address, without a port`,
      );
  return { name, hosts };
}

/** Checks that every name can be used as a directory of its own. */
export function checkNames(input: Pick<Input, 'addProblem'>, names: readonly string[]): void {
  for (const [at, name] of names.entries()) {
    if (name === CA_DIRECTORY)
      input.addProblem(`${name} is reserved for the directory of the CAs: choose another name`);
    else if (!isFolderName(name))
      input.addProblem(
        `the name ${JSON.stringify(name)} must be 1–63 characters of [A-Za-z0-9._-] and not start with a dot`,
      );
    else if (names.indexOf(name) !== at) input.addProblem(`${name} is named twice`);
  }
}
