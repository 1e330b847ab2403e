import { describe, expect, it } from 'vitest';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { patchedPackage, SLOW_DISK } from '../../../support/processes/package.js';
import { killRounds } from './kill-rounds.js';

/** A write must stay in memory for longer than a call takes on a busy machine, or a kill finds nothing to lose. */
const VERY_SLOW_DISK = { ...SLOW_DISK, replacement: 'await new Promise((resolve) => setTimeout(resolve, 200));' };

describe('killing the leader under load', () => {
  it('20 times, with kills of all nodes and a final wipe, loses no lease and keeps tokens increasing', async () => {
    await using cluster = await ProcessCluster.started();
    const load = await killRounds(cluster, { rounds: 20, allEvery: 4, wipe: true });
    expect(load.violations.slice(0, 10), cluster.logs()).toEqual([]);
    expect(load.grants).toBeGreaterThan(500);
  });
});

describe('the leader-kill check', () => {
  it('detects an incarnation without a base after the wipe', async () => {
    await using broken = await patchedPackage(
      {
        file: 'core/bootstrap/agreement.js',
        text: 'const base = baseOf(clock, floor, restored);',
        replacement: 'const base = 1;',
      },
      // An Advance would make up for the missing base.
      {
        file: 'core/replica/revisions/advance.js',
        text: 'revisionAtTime(context.genesis, unixMs)',
        replacement: '0',
      },
    );
    await using cluster = await ProcessCluster.started({ package: broken.path });
    const load = await killRounds(cluster, { rounds: 1, allEvery: 4, wipe: true });
    expect(load.violations.join('\n')).toMatch(/was granted with \d+ after \d+/);
  });

  it('detects followers that acknowledge before they write, when all nodes are killed', async () => {
    await using broken = await patchedPackage(VERY_SLOW_DISK, {
      file: 'core/raft/persist.js',
      text: 'persistence.held.push({ needs, term: raft.hard.term, message });',
      replacement: 'send(raft, message);',
    });
    await using cluster = await ProcessCluster.started({ package: broken.path });
    const load = await killRounds(cluster, { rounds: 10, allEvery: 1, wipe: false, untilNoticed: true });
    // A lost release shows as a domain that is held although its release was acknowledged.
    expect(load.violations.join('\n')).toMatch(/lost|was granted with|is free and was not granted/);
  });

  it('finds no violation on the same slow disk without the mutant', async () => {
    await using slow = await patchedPackage(VERY_SLOW_DISK);
    await using cluster = await ProcessCluster.started({ package: slow.path });
    const load = await killRounds(cluster, { rounds: 3, allEvery: 1, wipe: false });
    expect(load.violations.slice(0, 10), cluster.logs()).toEqual([]);
  });
});
