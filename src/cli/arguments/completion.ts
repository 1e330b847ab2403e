/** `fencepost completion`: prints a script that completes commands, subcommands and flags in a shell. */
import { EXIT } from '../io.js';
import type { CommandSpec, OptionSpec } from './command.js';

/** The words of one command. */
export interface Completable {
  readonly name: string;
  readonly subcommands: readonly string[];
  readonly options: readonly OptionSpec[];
}

const SCRIPTS = { bash, zsh, fish } as const;
const SHELLS = ['bash', 'zsh', 'fish'] as const;

/** Returns the command. `list` loads the words of all commands. */
export function completionSpec(list: () => Promise<readonly Completable[]>): CommandSpec {
  return {
    operands: SHELLS.join(' | '),
    subcommands: [
      { name: 'bash', operands: '', about: 'add this line to ~/.bashrc: eval "$(fencepost completion bash)"' },
      {
        name: 'zsh',
        operands: '',
        about: 'add this line to ~/.zshrc, after compinit: eval "$(fencepost completion zsh)"',
      },
      {
        name: 'fish',
        operands: '',
        about: 'run fencepost completion fish > ~/.config/fish/completions/fencepost.fish',
      },
    ],
    options: [],
    exitCodes: 'Exit codes: 0 success; 2 usage error.',
    async run(input, io) {
      const word = input.optionalOperand();
      const shell = SHELLS.find((each) => each === word);
      if (shell === undefined) input.addProblem(`the shell must be one of ${SHELLS.join(', ')}`);
      input.finish();
      if (shell !== undefined) io.out(SCRIPTS[shell](await list()));
      return EXIT.ok;
    },
  };
}

function bash(commands: readonly Completable[]): string {
  const cases = commands.map(
    ({ name, subcommands, options }) =>
      `    ${name}) operands='${subcommands.join(' ')}' flags='${options.map(({ flag }) => `--${flag} `).join('')}--help' ;;`,
  );
  return `_fencepost() {
  local word=\${COMP_WORDS[COMP_CWORD]} names='${commands.map(({ name }) => name).join(' ')}'
  local at name= position=0 operands= flags='--help --version'
  for ((at = 1; at < COMP_CWORD; at++)); do
    [[ \${COMP_WORDS[at]} == -- ]] && return
    if [[ -z $name && " $names " == *" \${COMP_WORDS[at]} "* ]]; then name=\${COMP_WORDS[at]} position=$at; fi
  done
  case $name in
    '') operands=$names ;;
${cases.join('\n')}
  esac
  if [[ $word == -* ]]; then
    COMPREPLY=($(compgen -W "$flags" -- "$word"))
  elif [[ -z $name ]] || ((COMP_CWORD == position + 1)); then
    COMPREPLY=($(compgen -W "$operands" -- "$word"))
  fi
}
complete -o default -F _fencepost fencepost`;
}

function zsh(commands: readonly Completable[]): string {
  return `autoload -U +X bashcompinit && bashcompinit\n${bash(commands)}`;
}

/** The script has its own condition, because fish's helpers take a flag's value or a domain for the command. */
function fish(commands: readonly Completable[]): string {
  const lines = commands.flatMap(({ name, subcommands, options }) => [
    `-n '__fencepost_in none' -f -a ${name}`,
    ...subcommands.map((each) => `-n '__fencepost_in ${name} next' -f -a ${each}`),
    ...options.map(({ flag, value }) => `-n '__fencepost_in ${name}' -l ${flag}${value === undefined ? '' : ' -r'}`),
  ]);
  return `function __fencepost_in -a name position
  set -l words (commandline -opc)
  contains -- -- $words; and return 1
  while set -q words[2]
    set -e words[1]
    if contains -- $words[1] ${commands.map(({ name }) => name).join(' ')}
      test "$position" = next; and set -q words[2]; and return 1
      test $words[1] = $name
      return
    end
  end
  test $name = none
end
${lines.map((line) => `complete -c fencepost ${line}`).join('\n')}`;
}
