/** `fencepost completion`: prints a script that completes commands, subcommands and flags in a shell. */
import type { CommandSpec, OptionSpec } from './command.js';
import { EXIT } from './io.js';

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
      input.finish('completion');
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

function fish(commands: readonly Completable[]): string {
  const lines = commands.flatMap(({ name, subcommands, options }) => {
    const within = `-n '__fish_seen_subcommand_from ${name}'`;
    return [
      `-n __fish_use_subcommand -f -a ${name}`,
      ...subcommands.map((each) => `${within} -a ${each}`),
      ...options.map(({ flag, value }) => `${within} -l ${flag}${value === undefined ? '' : ' -r'}`),
    ];
  });
  return lines.map((line) => `complete -c fencepost ${line}`).join('\n');
}
