/**
 * Accepts what the argument parser does not: flags before the command, `run` or `lock` without `--`, as `flock` and
 * `etcdctl lock` do, and `--flag=false`.
 */
import type { OptionSpec } from './command.js';
import type { RawArgs } from './input.js';

/** Returns the flags of the command `name`, or undefined if there is no such command. */
export type OptionsOf = (name: string) => Promise<readonly OptionSpec[] | undefined>;

/** Moves the command in front of any flags that precede it. A flag's value is never taken for the command. */
export async function withCommandFirst(args: readonly string[], optionsOf: OptionsOf): Promise<readonly string[]> {
  const [first = ''] = args;
  if (!first.startsWith('-') || first === '-V' || first === '--version') return args;
  for (const [at, word] of args.entries()) {
    if (word === '--') break;
    const options = await optionsOf(word);
    if (options !== undefined && areFlags(args.slice(0, at), options)) return [word, ...args.toSpliced(at, 1)];
  }
  return args;
}

/** Whether `words` are flags with their values. An unknown flag may have a value; the command reports that flag. */
function areFlags(words: readonly string[], options: readonly OptionSpec[]): boolean {
  let value: 'none' | 'required' | 'possible' = 'none';
  for (const word of words) {
    if (word.startsWith('-')) {
      const option = options.find(({ flag }) => word === `--${flag}`);
      if (option === undefined) value = word.includes('=') ? 'none' : 'possible';
      else value = option.value === undefined ? 'none' : 'required';
    } else if (value === 'none') return false;
    else value = 'none';
  }
  return value !== 'required';
}

/**
 * Inserts `--` before the second operand, so that all later flags belong to the command. `args` starts with `run` or
 * `lock`. The arguments stay as they are if they contain `--`, or if an unknown flag hides where the command starts.
 */
export function withDashes(args: readonly string[], options: readonly OptionSpec[]): readonly string[] {
  if (args.includes('--')) return args;
  let operands = 0;
  let valueMayFollow = false;
  for (const [at, word] of args.entries()) {
    if (at === 0) continue;
    if (word.startsWith('-') && word !== '-') {
      const option = options.find(({ flag }) => `--${flag}` === word.split('=')[0]);
      if (option === undefined) return args;
      valueMayFollow = option.value !== undefined && !word.includes('=');
    } else if (valueMayFollow) valueMayFollow = false;
    else if (++operands === 2) return args.toSpliced(at, 0, '--');
  }
  return args;
}

/** Reads `--flag=value` for the flags with `attachedValue`. The parser takes such a word for an unknown flag. */
export function withAttachedValues(args: RawArgs, options: readonly OptionSpec[]): RawArgs {
  const values = { ...args.options };
  const repeated = new Set(args.repeated);
  const rest: string[] = [];
  for (const [at, word] of args.rest.entries()) {
    const option = options.find(({ flag, attachedValue }) => attachedValue === true && word.startsWith(`--${flag}=`));
    if (option === undefined || at >= args.rest.length - args.literal) {
      rest.push(word);
      continue;
    }
    if (values[option.flag] !== undefined) repeated.add(option.flag);
    values[option.flag] = word.slice(word.indexOf('=') + 1);
  }
  return { ...args, rest, options: values, repeated: [...repeated] };
}
