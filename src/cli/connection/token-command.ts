/** Gets bearer tokens from a shell command. No message quotes the command or its output, because both can hold secrets. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { BearerTokenCallback } from '../../client/rpc/bearer-source.js';
import type { Io } from '../io.js';

/** The flag and the variable that give the command. */
export const TOKEN_COMMAND = { flag: 'bearer-token-command', variable: 'FENCEPOST_BEARER_TOKEN_COMMAND' } as const;

const MAX_OUTPUT_BYTES = 65_536;
const HAS_GROUPS = process.platform !== 'win32';

/** Returns a callback that runs `command`. */
export function tokenCommand(command: string, io: Io): BearerTokenCallback {
  return (signal) =>
    new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const child = spawn(command, {
        shell: true,
        cwd: io.folder,
        // A command that calls `fencepost` would otherwise start itself without end.
        env: { ...io.environment, [TOKEN_COMMAND.variable]: undefined },
        stdio: ['ignore', 'pipe', 'ignore'],
        // A process group lets one signal end a whole pipeline.
        detached: HAS_GROUPS,
      });
      child.on('error', reject);
      const stop = (): void => {
        kill(child);
      };
      signal.addEventListener('abort', stop);
      let output = '';
      child.stdout.setEncoding('latin1').on('data', (text: string) => {
        output += text;
        if (output.length <= MAX_OUTPUT_BYTES) return;
        stop();
        reject(new Error(`the token command printed more than ${MAX_OUTPUT_BYTES} bytes; print only the token`));
      });
      child.on('close', (code, killedBy) => {
        signal.removeEventListener('abort', stop);
        const ending = killedBy ?? `exit code ${String(code)}`;
        if (code === 0) resolve(output);
        else reject(new Error(`the token command ended with ${ending}; run it yourself to see its output`));
      });
    });
}

function kill(child: ChildProcess): void {
  child.stdout?.destroy();
  child.unref();
  try {
    if (child.pid !== undefined) process.kill(HAS_GROUPS ? -child.pid : child.pid, 'SIGKILL');
  } catch {
    // The command has just exited, or runs as another user.
  }
}
