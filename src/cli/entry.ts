/** Connects the command to its process. The build bundles this module with its imports, and `main.ts` starts it. */
import { isatty } from 'node:tty';
import { EXIT } from './io.js';
import { normalised, runProgram } from './program.js';

/** Waits for an empty write, which completes after all earlier ones. Unlike `drain`, it also fires on a closed pipe. */
function drained(): Promise<void> {
  return new Promise((resolve) => {
    process.stdout.write('', () => {
      resolve();
    });
  });
}

function err(text: string): void {
  process.stderr.write(`${text}\n`);
}

/** The end of the input counts as an empty line. */
async function ask(question: string): Promise<string> {
  const { createInterface } = await import('node:readline');
  process.stderr.write(question);
  // The terminal keeps its own line editing, so that Ctrl-C is still a signal.
  const lines = createInterface({ input: process.stdin, terminal: false });
  try {
    const first = await lines[Symbol.asyncIterator]().next();
    return first.done === true ? '' : first.value;
  } finally {
    lines.close();
  }
}

function handleClosedOutput(words: readonly string[]): void {
  // These commands exit when their output pipe is closed, as in `fencepost watch | head`.
  const endsWithReader =
    ['watch', 'list', 'dev', 'start'].includes(words[0] ?? '') ||
    (words[0] === 'elect' && words.some((word) => word === '--listen' || word === '-l'));

  // Every other command finishes its work, so that its exit code is meaningful even if its output is not read.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    if (endsWithReader) process.exit(EXIT.ok);
  });
  // A failure of standard error cannot be reported anywhere, and must not replace the exit code. Nor may it end `run`,
  // which would leave its command without renewals.
  process.stderr.on('error', () => undefined);
}

/** Runs the command line of this process, and sets its exit code. */
export async function main(): Promise<void> {
  const words = await normalised(process.argv.slice(2));
  handleClosedOutput(words);
  process.exitCode = await runProgram(words, {
    out: (text) => {
      process.stdout.write(`${text}\n`);
    },
    drained,
    err,
    ask: isatty(0) ? ask : undefined,
    colour: process.stdout.isTTY && process.env['NO_COLOR'] === undefined,
    folder: process.cwd(),
    environment: process.env,
    // The client loads on demand, so that `--help`, `--version` and usage errors do not wait for it.
    connect: async (endpoints, timeoutMs, tls, bearer, notice = err) =>
      (await import('./connection/connect.js')).connect(endpoints, timeoutMs, tls, bearer, notice),
  });
  // All output has ended by then. A natural exit would first take the heap apart.
  process.once('beforeExit', () => process.exit());
}
