/** The wording that all printed steps share. */
import { join } from 'node:path';
import { shellWord } from '../../../base/shell-word.js';

/** Returns the path of a file in the directory, as a word for the shell. */
export type Path = (name: string) => string;

/** `dir` is the directory as the operator typed it. */
export function pathIn(dir: string): Path {
  return (name) => pathWord(join(dir, name));
}

/** Joins commands, so that a failure stops the next one even if the operator pastes a whole step. */
export function chain(...commands: readonly (string | undefined)[]): string {
  return commands.filter((command) => command !== undefined).join(' && ');
}

export function namesOf(named: readonly { readonly name: string }[]): string {
  return [...new Set(named.map(({ name }) => name))].join(', ');
}

/** A command would take a leading dash for a flag, and scp a colon for the end of a host's name. */
export function pathWord(path: string): string {
  return shellWord(/^-|^[^/]*:/.test(path) ? `./${path}` : path);
}
