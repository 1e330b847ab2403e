/** A person who lets `fencepost deploy` use ssh, or types the commands that it prints, and knows nothing else. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '../../../../src/base/shell-word.js';
import { Child, type Result } from '../../../support/processes/child.js';
import { note } from './note.js';
import type { Outages } from './outages.js';
import type { Interruption, Outage } from './plan.js';
import { REAL_SSH } from './sshd.js';

/** The directory of the deployment. */
export const SHOP = 'shop';

/** A release of the server. */
export interface Program {
  readonly root: string;
  /** The folder of the command `fencepost`. */
  readonly bin: string;
  readonly archive: string;
  /** The last release is used only with printed steps. */
  readonly isCurrent: boolean;
}

/** A wrong address that the operator types first. */
export interface Typo {
  readonly address: string;
  /** Whether the operator pastes the printed steps until one fails. */
  readonly isPasted: boolean;
  /** Whether the operator also takes the address out of the certificate. */
  readonly isDropped: boolean;
}

/** Longer than any wait that the steps print. */
const COMMAND_LIMIT_MS = 400_000;
/** The exit code of ssh and scp. */
const HOST_IS_DOWN = 255;
const TASK = 'fencepost deploy ';
const NEW_ADDRESS = /(?<=^(?:--node )?n\d+=).*/;

export class Operator {
  program: Program;
  /** What happens during the next task. */
  interruption: Interruption | undefined;
  typo: Typo | undefined;
  /** What strikes the attempts at the next task through ssh. */
  plannedOutages: readonly Outage[] = [];
  /** A host that the operator knows to be down. */
  #darkHost: string | undefined;
  /** A copy of the directory from after each run, oldest first. */
  readonly #copies: string[] = [];
  readonly #giveFolders: (restart: boolean) => Promise<void>;
  readonly #outages: Outages | undefined;

  /** With `outages`, the tasks use ssh. */
  constructor(program: Program, giveFolders: (restart: boolean) => Promise<void>, outages: Outages | undefined) {
    this.program = program;
    this.#giveFolders = giveFolders;
    this.#outages = outages;
  }

  get usesSsh(): boolean {
    return this.#outages !== undefined && this.program.isCurrent;
  }

  /** Returns the command for a task. `words` follow `fencepost deploy`. */
  command(dir: string, words: string, way: 'ssh' | 'printed' = 'printed'): string {
    return `fencepost deploy ${words} --dir ${dir}${way === 'ssh' ? '' : ' --print-steps'}`;
  }

  /** Does a whole task. */
  async task(...words: string[]): Promise<void> {
    const { typo } = this;
    const at = words.findLastIndex((word) => NEW_ADDRESS.test(word));
    const corrections: string[] = [];
    if (typo !== undefined && at >= 0 && this.program.isCurrent) {
      this.typo = undefined;
      const mistyped = words.with(at, words[at]?.replace(NEW_ADDRESS, typo.address) ?? '');
      if (this.usesSsh) await this.expectRefusal(SHOP, mistyped.join(' '), typo.address);
      else corrections.push(...(await this.#mistype(mistyped, typo)));
    }
    const command = this.command(SHOP, [...words, ...corrections].join(' '), this.usesSsh ? 'ssh' : 'printed');
    if (this.usesSsh) note(`TASK ${await this.#throughSsh(command)} commands: ${command}`);
    else note(`TASK ${await this.#byPrintedSteps(command)} printed commands: ${command}`);
  }

  /** Does a task while `host` is down. Of the printed steps, the operator leaves out those that need it. */
  async taskWithout(host: string, ...words: string[]): Promise<void> {
    this.#darkHost = host;
    await this.task(...words);
    this.#darkHost = undefined;
  }

  /** Checks that a task through ssh is refused with `reason` in its error, and records nothing. */
  async expectRefusal(dir: string, words: string, reason: string): Promise<void> {
    const record = (): string | false =>
      existsSync(`${dir}/cluster.json`) && readFileSync(`${dir}/cluster.json`, 'utf8');
    const before = record();
    const { code, stdout } = await this.try(`PATH=${REAL_SSH}:$PATH ${this.command(dir, words, 'ssh')} --yes 2>&1`);
    const [, error = ''] = stdout.split('This run has changed nothing');
    assert.ok(code !== 0 && error.includes(reason), `the task was not refused because of ${reason}`);
    assert.equal(record(), before);
  }

  /** Returns the number of commands, without those that an outage has cut short. */
  async #throughSsh(task: string): Promise<number> {
    const outages = [...this.plannedOutages];
    this.plannedOutages = [];
    const attempt = (): Promise<Result> => this.try(`PATH=${REAL_SSH}:$PATH ${task} --yes`);
    let result: Result | undefined;
    let returnedHost: string | undefined;
    for (const outage of outages) {
      const { value, struckHost } = (await this.#outages?.during(outage, attempt)) ?? assert.fail('no outages');
      if (struckHost !== undefined && value.code !== 0) continue;
      result = value;
      returnedHost = struckHost;
      break;
    }
    const printed = outputOf(task, result ?? (await attempt()));
    this.#keepCopy();
    const chores = (printed.split('Left for you:')[1] ?? '').split('\n');
    if (returnedHost !== undefined && this.#outages?.isRunning(returnedHost) === true)
      await this.#catchUp(returnedHost, chores);
    for (const chore of chores.filter((each) => each.startsWith('Give each client')))
      await this.#giveFolders(chore.includes('restart'));
    const [, next] = /^Once every client has them, run: (.*)/m.exec(printed) ?? [];
    return next === undefined ? 1 : 1 + (await this.#throughSsh(next));
  }

  /** A task can succeed without a host that is down. It then says what to run when that host has returned. */
  async #catchUp(host: string, chores: readonly string[]): Promise<void> {
    for (const chore of chores.filter((each) => each.startsWith(`${host} `))) {
      const [, task] = /, run: (.*)/.exec(chore) ?? [];
      if (task !== undefined) await this.#throughSsh(task);
      const [, command] = /, run there as root: (.*)/.exec(chore) ?? [];
      if (command !== undefined) await this.run(`ssh root@${host} ${shellWord(command)}`);
    }
  }

  /** Returns the flags that the corrected command needs besides the right address. */
  async #mistype(words: readonly string[], { address, isPasted, isDropped }: Typo): Promise<string[]> {
    await using shell = this.#shell();
    const printed = await this.#runTask(shell, this.command(SHOP, words.join(' ')));
    for (const { title, command } of isPasted ? actionsIn(printed) : []) {
      const { code } = await type(shell, command || ':');
      if (code !== 0 && !mayFail(title, code)) break;
    }
    // Without the flag, the corrected command would ask for it in these cases.
    const deploysOneNode = /deploy \w+\.\n/.test(printed);
    return isDropped || deploysOneNode || words.includes('move') ? [`--mistyped ${address}`] : [];
  }

  /** Runs a task's command in a new shell, and follows its steps. Returns their number. */
  async #byPrintedSteps(task: string): Promise<number> {
    await using shell = this.#shell();
    let printed = await this.#runTask(shell, task);
    const { interruption } = this;
    this.interruption = undefined;
    if (interruption !== undefined) {
      await this.#followPart(printed, interruption.share);
      if (interruption.resume === 'same command') {
        const [heading] = printed.split('\n');
        printed = await this.#runTask(shell, task);
        assert.equal(printed.split('\n')[0], heading);
      }
    }
    return await this.#follow(shell, actionsIn(printed));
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

  async #runTask(shell: Child, task: string): Promise<string> {
    const printed = outputOf(task, await type(shell, task));
    this.#keepCopy();
    return printed;
  }

  #keepCopy(): void {
    const copy = `copies/${this.#copies.length}`;
    cpSync(SHOP, copy, { recursive: true });
    this.#copies.push(copy);
  }

  /** Stops before a later run, which is another task. */
  async #followPart(printed: string, share: number): Promise<void> {
    const own = actionsIn(printed).filter(({ command }) => !command.startsWith(TASK));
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
      if (this.#darkHost !== undefined && needsHost(command, this.#darkHost)) continue;
      count++;
      if (command.startsWith(TASK)) count += await this.#follow(shell, actionsIn(await this.#runTask(shell, command)));
      else {
        const result = await type(shell, command);
        if (!mayFail(title, result.code)) outputOf(command, result);
      }
    }
    return count;
  }
}

function needsHost(command: string, host: string): boolean {
  return command.startsWith('fencepost health') || command.split(/[\s@:]/).includes(host);
}

function mayFail(title: string, code: Result['code']): boolean {
  return title.startsWith('Stop') || (/^(Check|Erase)/.test(title) && code === HOST_IS_DOWN);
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
