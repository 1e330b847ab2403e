import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import type { TestProject } from 'vitest/node';
import { sweep } from '../container/sweep.js';

declare module 'vitest' {
  interface ProvidedContext {
    containerRun: string;
  }
}

/**
 * Names this run, and removes what bears its name when the runner ends, also after Ctrl-C or a worker's death. This
 * stands in for the reaper of testcontainers, whose image would have to be pulled.
 */
export default function setup(project: TestProject): void {
  const run = `fencepost-test-${randomBytes(4).toString('hex')}`;
  project.provide('containerRun', run);
  // In front of the runner's own listener, which ends the process.
  process.prependOnceListener('exit', () => {
    sweep(run);
    spawnSync('docker', ['image', 'rm', run]);
  });
}
