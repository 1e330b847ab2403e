import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import type { TestProject } from 'vitest/node';
import { sweep } from '../suites/deploy/docker/sweep.js';

declare module 'vitest' {
  interface ProvidedContext {
    containerRun: string;
  }
}

/**
 * Gives this test run a name, and removes the Docker resources with that name when the runner exits, also after Ctrl-C
 * or a worker's crash. This replaces the reaper of testcontainers, whose image would have to be pulled.
 */
export default function setup(project: TestProject): void {
  const run = `fencepost-test-${randomBytes(4).toString('hex')}`;
  project.provide('containerRun', run);
  // This listener must run before the runner's own, which ends the process.
  process.prependOnceListener('exit', () => {
    sweep(run);
    spawnSync('docker', ['image', 'rm', run]);
  });
}
