import { describe, expect, it } from 'vitest';
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import type { BootstrapEvent } from '../../../src/core/bootstrap/machine.js';
import type { FormResponse, Genesis } from '../../../src/core/replica/types.js';
import { START_UNIX_MS } from '../../support/memory-cluster.js';
import { BootstrapFixture } from './fixture.js';

function records(fixture: BootstrapFixture): (string | undefined)[] {
  return [...fixture.members.values()].map(({ formed }) => formed?.incarnation);
}

describe('bootstrap', () => {
  it('creates one record that all members accept, with the highest clock in microseconds as its base', () => {
    const fixture = new BootstrapFixture();
    fixture.member('n3').wallAheadMs = 4_000;
    fixture.run(2_000);
    const [first] = records(fixture);
    expect(first).toBeDefined();
    expect(records(fixture)).toEqual([first, first, first]);
    const genesis = fixture.member('n2').formed;
    expect(genesis?.numbering.base).toBeGreaterThanOrEqual((START_UNIX_MS + 4_000) * 1_000);
    expect(genesis?.numbering.base).toBeLessThan((START_UNIX_MS + 7_000) * 1_000);
    expect(genesis?.members.map(({ node }) => node)).toEqual(['n1', 'n2', 'n3']);
  });

  it('waits until every member responds', () => {
    const fixture = new BootstrapFixture();
    fixture.stop('n3');
    fixture.run(30_000);
    expect(records(fixture)).toEqual([undefined, undefined, undefined]);
    expect(fixture.member('n1').logs.join()).toContain('bootstrap is waiting for n3 to respond');
    fixture.start('n3');
    fixture.run(2_000);
    expect(new Set(records(fixture)).size).toBe(1);
  });

  it.each(['n1', 'n3'])('waits until %s has listened for a running cluster', (name) => {
    const fixture = new BootstrapFixture();
    fixture.add(name, ['n1', 'n2', 'n3'], { formDelayMs: 3_000 });
    fixture.run(2_900);
    expect(records(fixture)).toEqual([undefined, undefined, undefined]);
    fixture.run(1_000);
    expect(fixture.agreedGenesis().members).toHaveLength(3);
  });

  it('advises an emptied founder to be replaced, if a member that joined later asks it', () => {
    const fixture = new BootstrapFixture(['n1'], { formDelayMs: 1_000 });
    const members = [fixture.member('n1'), fixture.add('n2', ['n2'], { form: false })].map(
      ({ options }) => options.self,
    );
    fixture.run(2_000);
    fixture.configure(['n1'], members);
    fixture.run(1_000);
    fixture.wipe('n1');
    fixture.start('n1');
    fixture.configure(['n2'], members);
    fixture.run(2_000);
    expect(fixture.member('n1').logs.at(-1)).toContain('fencepost member replace n1');
  });

  it('waits only as long as a process with other certificates keeps dialling', () => {
    const fixture = new BootstrapFixture(['n1'], { formDelayMs: 3_000 });
    const founder = fixture.member('n1');
    for (let dial = 0; dial < 10; dial++) {
      fixture.run(1_000);
      fixture.step(founder, { type: 'dialled', hello: undefined });
    }
    expect([founder.formed, founder.logs[0]]).toEqual([undefined, expect.stringContaining('other certificates')]);
    fixture.run(3_100);
    expect(founder.formed).toBeDefined();
  });

  it('does not include a node without --form, which waits to be added', () => {
    const fixture = new BootstrapFixture(['n1', 'n2']);
    const third = fixture.add('n3', ['n1', 'n2', 'n3'], { form: false });
    fixture.run(5_000);
    expect(third.logs.join()).toContain(
      'has no member n3. This node waits to be added: run "fencepost member add n3 n3:1"',
    );
    expect(third.formed).toBeUndefined();
    const alone = fixture.add('n4', ['n4'], { form: false });
    fixture.run(1_000);
    expect(alone.logs.join()).toMatch(/no permission to bootstrap, so it waits .*: run "fencepost member add n4 n4:1"/);
    expect([third.refused, alone.refused]).toEqual([undefined, undefined]);
  });

  it('waits without --form until every member has a permit', () => {
    const fixture = new BootstrapFixture(['n1', 'n2', 'n3'], { form: false });
    const members = [...fixture.members.values()];
    for (const member of members) {
      fixture.run(70_000);
      expect(members.map(({ genesis }) => genesis)).toEqual([undefined, undefined, undefined]);
      expect(member.logs.at(-1)).toMatch(/old holders may still run.*fencepost allow-bootstrap/);
      fixture.step(member, { type: 'permitted' });
    }
    fixture.run(1_000);
    for (const { formed } of members) expect(formed).toBeDefined();
  });

  it('fails when the clocks of two members differ by a minute, on both members', () => {
    const fixture = new BootstrapFixture();
    fixture.member('n2').wallAheadMs = -60_000;
    fixture.run(5_000);
    expect(records(fixture)).toEqual([undefined, undefined, undefined]);
    expect(fixture.member('n1').refused).toMatch(/wall clocks of n2 and this node are 60 s apart/);
    expect(fixture.member('n2').refused).toMatch(/60 s apart/);
  });

  it('rejects a clock from before the release date, and a floor far ahead of the clock', () => {
    const early = new BootstrapFixture(['n1']);
    early.member('n1').wallAheadMs = -400 * 86_400_000;
    early.run(3_000);
    expect(early.member('n1').refused).toContain('before the date of this release');
    const floor = ((START_UNIX_MS + 20 * 366 * 86_400_000) * 1_000) as Revision;
    const far = new BootstrapFixture(['n1'], { floor });
    far.run(3_000);
    expect(far.member('n1').refused).toContain('more than 20 years ahead');
  });

  it('adds a day to a floor that is ahead of the clock', () => {
    const floor = ((START_UNIX_MS + 86_400_000) * 1_000) as Revision;
    const fixture = new BootstrapFixture(['n1'], { floor });
    fixture.run(1_000);
    expect(fixture.member('n1').formed?.numbering.base).toBeGreaterThanOrEqual(floor + 86_400_000_000);
  });

  it('rejects a different cluster name and a different member list', () => {
    const names = new BootstrapFixture(['n1']);
    names.stop('n1');
    names.add('n1', ['n1', 'n2']);
    names.add('n2', ['n1', 'n2'], { cluster: 'other' });
    names.run(3_000);
    expect(names.member('n1').refused).toContain('belongs to cluster "other"');
    const lists = new BootstrapFixture([]);
    lists.add('n1', ['n1', 'n2']);
    lists.add('n2', ['n1', 'n2', 'n3']);
    lists.run(3_000);
    expect(lists.member('n1').refused).toContain('different list of members');
  });

  it('completes on a member that was partitioned and then restarted', () => {
    const fixture = new BootstrapFixture();
    fixture.down.add('n1>n3').add('n3>n1').add('n3>n2').add('n2>n3');
    fixture.run(500);
    fixture.down.clear();
    fixture.stop('n3');
    fixture.start('n3');
    fixture.run(2_000);
    const [first] = records(fixture);
    expect(records(fixture)).toEqual([first, first, first]);
  });

  it('does not tell a member to be replaced when it gets the record while another member is down', () => {
    const fixture = new BootstrapFixture();
    fixture.storing = (name) => name === 'n1';
    fixture.run(1_000);
    fixture.storing = () => true;
    fixture.stop('n2');
    // n3 learns of the record from a response, not from a request of n1.
    fixture.down.add('n1>n3');
    fixture.start('n3');
    fixture.run(1_000);
    expect(fixture.member('n3').formed).toEqual(fixture.member('n1').genesis);
    expect(fixture.member('n3').logs.join()).not.toContain('member replace');
  });

  it('resumes with the stored record after the member that wrote it crashes', () => {
    const fixture = new BootstrapFixture();
    // n2 and n3 accept the record of n1, but crash before they store it.
    fixture.storing = (name) => name === 'n1';
    fixture.run(1_000);
    const written = fixture.member('n1').genesis;
    expect(written).toBeDefined();
    expect(records(fixture)).toEqual([written?.incarnation, undefined, undefined]);
    for (const name of ['n1', 'n2', 'n3']) fixture.stop(name);
    fixture.storing = () => true;
    for (const name of ['n2', 'n3', 'n1']) fixture.start(name);
    fixture.run(2_000);
    expect(new Set(records(fixture))).toEqual(new Set([written?.incarnation]));
  });

  it('makes a wiped member wait, log the next step, and join once its new directory is listed', () => {
    const fixture = new BootstrapFixture();
    fixture.run(2_000);
    const before = records(fixture)[0];
    fixture.stop('n2');
    fixture.wipe('n2');
    fixture.start('n2');
    fixture.run(3_000);
    expect(fixture.member('n2').formed).toBeUndefined();
    expect(fixture.member('n2').refused).toBeUndefined();
    expect(fixture.member('n2').logs.join()).toMatch(
      /the disk was wiped or replaced.*run "fencepost member replace n2 \S+:\d+" against any running member/s,
    );
    const { self } = fixture.member('n2').options;
    // The old directory is still a voter while the new one catches up.
    fixture.configure(['n1', 'n3'], [...(fixture.member('n1').formed?.members ?? []), self]);
    fixture.run(1_000);
    expect(fixture.member('n2').formed?.incarnation).toBe(before);
    expect(fixture.member('n2').formed?.members).not.toContainEqual(self);
  });

  it('reports that nothing may have been granted when only a minority holds the record', () => {
    const fixture = new BootstrapFixture();
    fixture.run(2_000);
    // Only n1 keeps its record. n2 and n3 lose theirs before any grant.
    for (const name of ['n2', 'n3']) {
      fixture.stop(name);
      fixture.wipe(name);
    }
    fixture.start('n2');
    fixture.start('n3');
    fixture.run(3_000);
    expect(fixture.member('n2').logs.join()).toMatch(
      /Only 1 of 3 members hold its bootstrap record. If the cluster has ever run, .* nothing was granted/,
    );
  });

  it('gives a fully wiped cluster a higher base and a new incarnation', () => {
    const fixture = new BootstrapFixture();
    fixture.run(2_000);
    const before = fixture.member('n1').formed;
    for (const name of ['n1', 'n2', 'n3']) {
      fixture.stop(name);
      fixture.wipe(name);
    }
    for (const name of ['n1', 'n2', 'n3']) fixture.start(name);
    fixture.run(2_000);
    const after = fixture.member('n1').formed;
    expect(after?.incarnation).not.toBe(before?.incarnation);
    expect(after?.numbering.base ?? 0).toBeGreaterThan(before?.numbering.base ?? Infinity);
  });

  it('does not proceed beside a running cluster of the same name', () => {
    const fixture = new BootstrapFixture();
    fixture.run(2_000);
    const stranger = fixture.add('n0', ['n0', 'n1', 'n2', 'n3']);
    fixture.run(3_000);
    expect(stranger.formed).toBeUndefined();
    expect(stranger.logs.join()).toContain('already exists');
  });

  it('does not proceed when an unlisted member of a running cluster of the same name makes contact', () => {
    const fixture = new BootstrapFixture(['n1', 'n2', 'n3', 'n4', 'n5']);
    fixture.run(2_000);
    // Three nodes lose their disks and start with an old member list. Then n4 restarts and contacts every member.
    for (const name of ['n1', 'n2', 'n3']) {
      fixture.stop(name);
      fixture.wipe(name);
      const { options } = fixture.member(name);
      const members = options.members.filter(({ node }) => ['n1', 'n2', 'n3'].includes(node));
      fixture.member(name).options = { ...options, members };
      fixture.start(name);
    }
    fixture.stop('n4');
    fixture.start('n4');
    fixture.down.add('n1>n3').add('n2>n3');
    fixture.run(1_500);
    fixture.down.clear();
    fixture.run(3_000);
    for (const name of ['n1', 'n2', 'n3']) {
      expect(fixture.member(name).formed, name).toBeUndefined();
      expect(fixture.member(name).logs.join(), name).toContain('put the old disk back');
    }
  });

  it.each([true, false])('gives the record to a directory that is added later (--form: %s)', (form) => {
    const fixture = new BootstrapFixture();
    fixture.run(2_000);
    const members = fixture.member('n1').formed?.members ?? [];
    const fourth = fixture.add('n4', form ? ['n1', 'n2', 'n3', 'n4'] : ['n4'], { form });
    const listed = { node: fourth.options.self.node, directory: 'f'.repeat(32) as DirectoryId };
    fixture.configure(['n1', 'n2', 'n3'], [...members, listed]);
    fixture.run(2_000);
    // The configuration lists another directory of this node, so this directory is not a member.
    expect([fourth.formed, fourth.refused]).toEqual([undefined, undefined]);
    fixture.configure(['n1', 'n2', 'n3'], [...members, fourth.options.self]);
    fixture.run(500);
    expect(fourth.formed).toEqual(fixture.member('n1').formed);
  });

  it('does not let a node join a cluster of another name, or a second cluster', () => {
    const fixture = new BootstrapFixture();
    fixture.run(2_000);
    const fourth = fixture.add('n4', ['n4'], { form: false, cluster: 'other' });
    const single = fixture.add('n5', ['n5']);
    fixture.run(500);
    const own = single.formed;
    const members = fixture.member('n1').formed?.members ?? [];
    fixture.configure(['n1'], [...members, fourth.options.self, single.options.self]);
    fixture.run(2_000);
    expect(fourth.formed).toBeUndefined();
    expect(single.formed).toBe(own);
    expect(own?.incarnation).not.toBe(fixture.member('n1').formed?.incarnation);
  });

  it('does not count a response from the old address of a node for its new address', () => {
    const fixture = new BootstrapFixture(['n1']);
    fixture.run(500);
    const { bootstrap: bootstrapping, formed } = fixture.member('n1');
    const n2 = { node: 'n2' as NodeId, directory: 'f'.repeat(32) as DirectoryId };
    const time = { nowMs: 10_000, unixMs: START_UNIX_MS };
    const asked = (events: readonly BootstrapEvent[]): string[] =>
      (bootstrapping?.step({ ...time, nowMs: (time.nowMs += 1_000) }, events) ?? []).flatMap((effect) =>
        effect.type === 'ask' ? [effect.peer.peerAddress] : [],
      );
    const at = (peerAddress: string): BootstrapEvent => ({ type: 'configured', members: [{ ...n2, peerAddress }] });
    expect(asked([at('old:1'), { type: 'tick' }])).toEqual(['old:1']);
    const hello = {
      ...n2,
      cluster: 'test',
      incarnation: formed?.incarnation ?? '',
      boot: '' as BootId,
      format: 1,
    } as const;
    const response: FormResponse = {
      hello,
      initialMembersDigest: '',
      unixUs: 0,
      stateDigest: '',
      genesis: formed,
      listedDirectory: '',
      bootstrapping: false,
    };
    const answered = (peerAddress: string): BootstrapEvent => ({
      type: 'answered',
      peer: { node: n2.node, peerAddress },
      response,
    });
    expect(asked([at('new:1'), { type: 'tick' }])).toEqual(['new:1']);
    expect(
      asked([
        { type: 'unreachable', peer: { node: n2.node, peerAddress: 'new:1' } },
        answered('old:1'),
        { type: 'tick' },
      ]),
    ).toEqual(['new:1']);
    expect(asked([answered('new:1'), { type: 'tick' }])).toEqual([]);
  });

  it.each(['n1', 'n3'])('does not proceed when a running cluster contacts only %s', (heard) => {
    const fixture = new BootstrapFixture(['n1', 'n2', 'n3', 'n4', 'n5']);
    fixture.run(2_000);
    for (const name of ['n1', 'n2', 'n3']) fixture.stop(name);
    for (const name of ['n1', 'n2', 'n3']) if (name !== heard) fixture.down.add(`n4>${name}`).add(`n5>${name}`);
    // A member that starts contacts every other member.
    for (const name of ['n4', 'n5']) {
      fixture.stop(name);
      fixture.start(name);
    }
    for (const name of ['n1', 'n2', 'n3']) {
      fixture.wipe(name);
      const { options } = fixture.member(name);
      const members = options.members.filter(({ node }) => ['n1', 'n2', 'n3'].includes(node));
      fixture.member(name).options = { ...options, members };
    }
    fixture.start(heard);
    fixture.run(500);
    for (const name of ['n1', 'n2', 'n3']) if (name !== heard) fixture.start(name);
    fixture.run(3_000);
    expect(records(fixture).slice(0, 3)).toEqual([undefined, undefined, undefined]);
  });

  it.each([false, true])(
    'accepts a record unless the node has already heard of another incarnation (heard: %s)',
    (hears) => {
      const fixture = new BootstrapFixture(['n1', 'n2']);
      fixture.stop('n1');
      const two = fixture.member('n2');
      const other = new BootstrapFixture(['n1']);
      other.run(500);
      const record = other.member('n1').formed;
      if (record === undefined) throw new Error('n1 forms by itself');
      const says = (node: string, incarnation: string, genesis: Genesis | undefined): BootstrapEvent => ({
        type: 'asked',
        id: 0,
        request: {
          hello: {
            ...other.member('n1').options.self,
            node: node as NodeId,
            cluster: 'test',
            incarnation: incarnation as Incarnation,
            boot: '' as BootId,
            format: 1,
          },
          initialMembersDigest: '',
          unixUs: 0,
          stateDigest: '',
          genesis,
          listedDirectory: '',
        },
      });
      if (hears) fixture.step(two, says('n9', 'f'.repeat(32), undefined));
      const { incarnation } = record;
      fixture.step(two, says('n1', incarnation, { ...record, members: [...record.members, two.options.self] }));
      expect(two.formed?.incarnation).toBe(hears ? undefined : incarnation);
    },
  );

  it('fails when any two clocks are too far apart, even if each is close to the clock of the record writer', () => {
    const fixture = new BootstrapFixture();
    fixture.member('n2').wallAheadMs = -6_000;
    fixture.member('n3').wallAheadMs = 6_000;
    // n2 and n3 cannot reach each other.
    fixture.down.add('n2>n3').add('n3>n2');
    fixture.run(5_000);
    expect(records(fixture)).toEqual([undefined, undefined, undefined]);
    expect(fixture.member('n1').refused).toContain('12 s apart');
  });
});

it.each([
  ['n3:1', true],
  ['elsewhere:1', false],
])('an empty directory that replaces n3 at %s records a repair: %s', (peerAddress, repaired) => {
  const fixture = new BootstrapFixture();
  fixture.run(5_000);
  const { members } = fixture.agreedGenesis();
  fixture.configure(['n1', 'n2'], members);
  const successor = fixture.add('n3', ['n3'], {
    form: false,
    replacement: { cause: 'empty', detail: '', hasOldFiles: false },
  });
  const listed = [...members, successor.options.self].map((member) => ({
    ...member,
    peerAddress: member.node === 'n3' ? peerAddress : `${member.node}:1`,
  }));
  for (const name of ['n1', 'n2', 'n1', 'n2'])
    fixture.step(fixture.member(name), { type: 'configured', members: listed });
  fixture.run(1_000);
  expect(successor.repaired).toBe(repaired);
});
