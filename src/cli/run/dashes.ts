/** Accepts `run <domain> <command>` and the same for `lock` without `--`, as `flock` and `etcdctl lock` do. */
import type { OptionSpec } from '../command.js';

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
