import type { Io } from '../io.js';
import { durationFlagOf } from './durations.js';
import type { Input } from './input.js';

/** A flag of a command. */
export interface OptionSpec {
  /** The name without the leading dashes. */
  readonly flag: string;
  /** The letter of the short form, for a flag without a value. */
  readonly short?: string;
  /** The placeholder for the value in `--help`, such as `MS`. Undefined for a flag without a value. */
  readonly value?: string;
  /** Whether a flag without `value` may still have one after `=`. It never takes the next word, which may be an operand. */
  readonly attachedValue?: boolean;
  readonly about: string;
  /** Whether the flag may be repeated. */
  readonly repeatable?: boolean;
  /** Whether `--help` omits the flag, because it lists another spelling. */
  readonly hidden?: boolean;
}

/** The help text of a subcommand. The command itself reads the subcommand's name as its first operand. */
export interface SubcommandSpec {
  readonly name: string;
  /** The operands after the name. */
  readonly operands: string;
  readonly about: string;
  /** Whether its help lists this flag of the command. Default: it lists all. */
  readonly takes?: (flag: string) => boolean;
}

/** A command's help text and implementation. */
export interface CommandSpec {
  /** The operands in the usage line, such as `<domain> <token>`. */
  readonly operands: string;
  readonly subcommands?: readonly SubcommandSpec[];
  readonly options: readonly OptionSpec[];
  /** Text that `--help` prints after the flags. */
  readonly notes?: string;
  /** Replaces the default description of the exit codes. Must begin with `Exit codes:`. */
  readonly exitCodes?: string;
  /** Returns the exit code. Throws a usage error or a `FencepostError`, which `runProgram` prints. */
  run(input: Input, io: Io): Promise<number>;
}

/** Adds the spelling with a unit after each flag that takes milliseconds. Help lists only the added spelling. */
export function withDurationFlags(options: readonly OptionSpec[]): readonly OptionSpec[] {
  return options.flatMap((option) => {
    const flag = durationFlagOf(option.flag);
    if (flag === undefined || options.some((other) => other.flag === flag)) return [option];
    return [
      { ...option, hidden: true },
      { ...option, flag, value: 'DURATION' },
    ];
  });
}
