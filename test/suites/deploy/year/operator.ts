/** A person who types the commands that `fencepost init` prints, and knows nothing else. */
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type Result } from '../../../support/processes/child.js';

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

/** Adds a line to the transcript, with the time in the form of the nodes' logs. */
export function note(text: string): void {
  console.log(`${new Date().toISOString().slice(11)} ${text}`);
}

export class Operator {
  program: Program;
  /** A copy of the directory from after each run of `init`, oldest first. */
  readonly #copies: string[] = [];
  readonly #giveFolders: (restart: boolean) => Promise<void>;

  constructor(program: Program, giveFolders: (restart: boolean) => Promise<void>) {
    this.program = program;
    this.#giveFolders = giveFolders;
  }

  /** Runs `init` in a new shell, and follows its steps. */
  async task(...flags: string[]): Promise<void> {
    await using shell = this.#shell();
    const commands = await this.#follow(shell, ['fencepost init --dir', SHOP, ...flags].join(' '));
    note(`TASK ${commands} printed commands: init ${flags.join(' ')}`);
  }

  /** Runs a command with the credentials of a client's folder. */
  async try(command: string, client = 'admin'): Promise<Result> {
    await using shell = this.#shell();
    return await type(shell, `. ${SHOP}/${client}/env && ${command}`);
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

  async #follow(shell: Child, init: string): Promise<number> {
    const printed = outputOf(init, await type(shell, init));
    const copy = `copies/${this.#copies.length}`;
    cpSync(SHOP, copy, { recursive: true });
    this.#copies.push(copy);
    let count = 0;
    for (const [, title = '', lines = ''] of printed.matchAll(/^\d+\. (.*(?:\n(?! {5}|\d+\. ).+)*)((?:\n {5}.*)*)/gm)) {
      // Under these titles, 0.4.0 indents lines that are no commands for the operator.
      if (title.startsWith('Open the dashboard')) continue;
      if (/^Give (each|every) client/.test(title)) {
        await this.#giveFolders(/restart|file env/i.test(title));
        continue;
      }
      for (const command of lines.match(/\S.*/g) ?? []) {
        count++;
        if (command.startsWith('fencepost init ')) count += await this.#follow(shell, command);
        else {
          const result = await type(shell, command);
          // 0.4.0 shows the status without waiting for a leader.
          if (!title.startsWith('Stop') && command !== 'fencepost status') outputOf(command, result);
        }
      }
    }
    return count;
  }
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
