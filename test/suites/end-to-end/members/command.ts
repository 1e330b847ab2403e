import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import type { Child } from '../../../support/processes/child.js';
import { fencepost } from '../../../support/processes/package.js';

/** Starts `fencepost member …` with these nodes as endpoints. */
export function startMemberCommand(nodes: readonly ProcessNode[], words: readonly string[]): Child {
  return fencepost(['member', ...words, '--endpoints', nodes.map(({ clientAddress }) => clientAddress).join()]);
}

/** Runs `fencepost member …` and returns its standard output. Rejects unless it exits with 0. */
export async function member(nodes: readonly ProcessNode[], ...words: string[]): Promise<string> {
  return (await startMemberCommand(nodes, words).success()).stdout;
}
