/** Completes command lines in a real zsh and a real fish. `test/cli/arguments/interactive.io.test.ts` covers bash. */
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { run } from '../../cli/kit.js';
import { temporaryFolder } from '../../support/cleanup.js';

/** What is typed before the Tab key, and the only word that can complete it. An empty word means no completion. */
const CASES = [
  ['ele', 'elect'],
  ['--json member prom', 'promote'],
  ['--endpoints h:1 acq', 'acquire'],
  ['elect a --lis', '--listen'],
  ['get elect --lis', ''],
  ['member remove prom', ''],
  ['run a -- ls --hol', ''],
] as const;

/** zsh completes only in its line editor, so a second zsh types into a pseudo-terminal. Ctrl-T reports the line. */
const ZSH = String.raw`
zmodload zsh/zpty
zpty shell zsh -f -i
zpty -w shell 'autoload -U compinit; compinit -u -D; eval "$(<script)"; bindkey -e'
zpty -w shell 'report() { print -r -- $BUFFER >>lines; BUFFER=; }; zle -N report; bindkey "^T" report; PS1=$((6*7))ready'
zpty -r shell output '*42ready*'
for typed; do zpty -w -n shell "fencepost $typed"$'\t\C-t'; done
zpty -w shell exit
while zpty -r shell output; do :; done
cat lines`;

const isMissing = (shell: string): boolean => spawnSync(shell, ['--version']).status !== 0;

/** Returns a function that runs `shell` in an empty home folder, which has the completion in the file `script`. */
async function prepare(shell: string): Promise<(...args: string[]) => string> {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, 'script'), (await run(`completion ${shell}`)).out);
  const env = { PATH: process.env['PATH'], HOME: cwd, TERM: 'xterm' };
  return (...args) => execFileSync(shell, args, { cwd, env, encoding: 'utf8', timeout: 60_000 }).trimEnd();
}

it.skipIf(isMissing('zsh'))('zsh completes commands, subcommands and flags (needs zsh)', async () => {
  const zsh = await prepare('zsh');
  const lines = zsh('-f', '-c', ZSH, 'zsh', ...CASES.map(([typed]) => typed)).split('\n');
  expect(lines.map((line) => line.trimEnd())).toEqual(
    CASES.map(([typed, word]) => `fencepost ${word === '' ? typed : typed.replace(/\S+$/, word)}`),
  );
});

it.skipIf(isMissing('fish'))('fish completes commands, subcommands and flags (needs fish)', async () => {
  const fish = await prepare('fish');
  const offered = CASES.map(([typed]) => fish('-c', `source script; complete -C 'fencepost ${typed}'`));
  expect(offered).toEqual(CASES.map(([, word]) => word));
});
