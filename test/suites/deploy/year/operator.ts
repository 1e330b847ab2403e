/** A person who types the commands that `fencepost init` prints, and knows nothing else. */
import assert from 'node:assert/strict';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type Result } from '../../../support/processes/child.js';
import type { Interruption } from './plan.js';

/** The directory of `init`. */
export const SHOP = 'shop';

/** A release of the server. */
export interface Program {
  readonly root: string;
  /** The folder of the command `fencepost`. */
  readonly bin: string;
  readonly archive: string;
}

/** Longer than any wait that the steps print. */
const COMMAND_LIMIT_MS = 180_000;
/** The exit code of ssh and scp. */
const HOST_IS_DOWN = 255;

/** Adds a line to the transcript, with the time in the form of the nodes' logs. */
export function note(text: string): void {
  console.log(`${new Date().toISOString().slice(11)} ${text}`);
}

export class Operator {
  program: Program;
  /** What happens during the next task. */
  interruption: Interruption | undefined;
  /** A copy of the directory from after each run of `init`, oldest first. */
  readonly #copies: string[] = [];
  readonly #giveFolders: (restart: boolean) => Promise<void>;

  constructor(program: Program, giveFolders: (restart: boolean) => Promise<void>) {
    this.program = program;
    this.#giveFolders = giveFolders;
  }

  /** Runs `init` in a new shell, and follows its steps. */
  async task(...flags: string[]): Promise<void> {
    const init = ['fencepost init --dir', SHOP, ...flags].join(' ');
    await using shell = this.#shell();
    let printed = await this.#init(shell, init);
    const { interruption } = this;
    this.interruption = undefined;
    if (interruption !== undefined) {
      await this.#followPart(printed, interruption.share);
      if (interruption.resume === 'same command') {
        const [heading] = printed.split('\n');
        printed = await this.#init(shell, init);
        assert.equal(printed.split('\n')[0], heading);
      }
    }
    const commands = await this.#follow(shell, actionsIn(printed));
    note(`TASK ${commands} printed commands: init ${flags.join(' ')}`);
  }

  /** Runs a command with the credentials of a client's folder. */
  async try(command: string, client = 'admin'): Promise<Result> {
    await using shell = this.#shell();
    return await type(shell, `export FENCEPOST_CLIENT_DIR=${SHOP}/${client} && ${command}`);
  }

  /** Like {@link try}, for a command that must succeed. Returns its output. */
  async run(command: string, client?: string): Promise<string> {
    return outputOf(command, await this.try(command, client));
  }

  /** Returns every version of a node's folder, oldest first. */
  copiesOf(node: string): string[] {
    return this.#copies.map((copy) => join(copy, node)).filter(existsSync);
  }

  #shell(): Child {
    const env = { ...process.env, PATH: `${this.program.bin}:${process.env['PATH'] ?? ''}` };
    return new Child('sh', [], { stdio: 'pipe', env });
  }

  async #init(shell: Child, init: string): Promise<string> {
    const printed = outputOf(init, await type(shell, init));
    const copy = `copies/${this.#copies.length}`;
    cpSync(SHOP, copy, { recursive: true });
    this.#copies.push(copy);
    return printed;
  }

  /** Stops before a later run of `init`, which is another task. */
  async #followPart(printed: string, share: number): Promise<void> {
    const own = actionsIn(printed).filter(({ command }) => !command.startsWith('fencepost init '));
    await using shell = this.#shell();
    await this.#follow(shell, own.slice(0, Math.round(share * own.length)));
    note('the terminal is lost');
  }

  /** Returns the number of commands. */
  async #follow(shell: Child, actions: readonly Action[]): Promise<number> {
    let count = 0;
    for (const { title, command } of actions) {
      if (command === '') {
        await this.#giveFolders(title.includes('restart'));
        continue;
      }
      count++;
      if (command.startsWith('fencepost init '))
        count += await this.#follow(shell, actionsIn(await this.#init(shell, command)));
      else {
        const result = await type(shell, command);
        const mayFail = title.startsWith('Stop') || (title.startsWith('Check') && result.code === HOST_IS_DOWN);
        if (!mayFail) outputOf(command, result);
      }
    }
    return count;
  }
}

/** One command of a step. It is empty for a step that gives the clients their folders. */
interface Action {
  readonly title: string;
  readonly command: string;
}

export function actionsIn(printed: string): Action[] {
  const steps = [...printed.matchAll(/^\d+\. (.*)((?:\n {5}.*)*)/gm)];
  return steps.flatMap(([, title = '', lines = '']) => {
    const commands = title.startsWith('Give each client') ? [''] : (lines.match(/\S.*/g) ?? []);
    return commands.map((command) => ({ title, command }));
  });
}

async function type(shell: Child, command: string): Promise<Result> {
  note(`$ ${command}`);
  shell.stdout = shell.stderr = shell.output = '';
  shell.process.stdin?.write(`{ ${command}\n} </dev/null; echo "[exit $?]"\n`);
  const [, stdout = '', code] = await shell.untilOutput(/^(.*)\[exit (\d+)\]\n$/s, {
    limitMs: COMMAND_LIMIT_MS,
    everyMs: 25,
  });
  process.stdout.write(shell.output.replace('[exit 0]\n', ''));
  return { code: Number(code), stdout, stderr: shell.stderr };
}

function outputOf(command: string, { code, stdout }: Result): string {
  if (code !== 0) throw new Error(`exit code ${code} from: ${command}`);
  return stdout;
}
