import { describe, expect, it } from 'vitest';
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../src/base/ids.js';
import type { Revision } from '../../src/base/revision.js';
import type { FormingEvent } from '../../src/bootstrap/machine.js';
import type { FormResponse, Genesis } from '../../src/replica/types.js';
import { START_UNIX_MS } from '../support/memory-cluster.js';
import { Town } from './fixture.js';

function records(town: Town): (string | undefined)[] {
  return [...town.members.values()].map(({ formed }) => formed?.incarnation);
}

describe('forming', () => {
  it('makes one record that all accept; its base is the greatest clock in microseconds', () => {
    const town = new Town();
    town.member('n3').wallAheadMs = 4_000;
    town.run(2_000);
    const [first] = records(town);
    expect(first).toBeDefined();
    expect(records(town)).toEqual([first, first, first]);
    const genesis = town.member('n2').formed;
    expect(genesis?.history.base).toBeGreaterThanOrEqual((START_UNIX_MS + 4_000) * 1_000);
    expect(genesis?.history.base).toBeLessThan((START_UNIX_MS + 7_000) * 1_000);
    expect(genesis?.members.map(({ node }) => node)).toEqual(['n1', 'n2', 'n3']);
  });

  it('waits until every member is there', () => {
    const town = new Town();
    town.stop('n3');
    town.run(30_000);
    expect(records(town)).toEqual([undefined, undefined, undefined]);
    expect(town.member('n1').logs.join()).toContain('bootstrap is waiting for n3 to respond');
    town.start('n3');
    town.run(2_000);
    expect(new Set(records(town)).size).toBe(1);
  });

  it('without --form a node waits to be added, and the others wait for it', () => {
    const town = new Town(['n1', 'n2']);
    const third = town.add('n3', ['n1', 'n2', 'n3'], { form: false });
    town.run(5_000);
    expect(third.logs.join()).toContain(
      'has no member n3. This node waits to be added: run "fencepost member add n3 n3:1"',
    );
    expect(third.formed).toBeUndefined();
    const alone = town.add('n4', ['n4'], { form: false });
    town.run(1_000);
    expect(alone.logs.join()).toMatch(/started without --form, so it waits .*: run "fencepost member add n4 n4:1"/);
    expect([third.refused, alone.refused]).toEqual([undefined, undefined]);
  });

  it('refuses members whose clocks differ by a minute, on all that can see it', () => {
    const town = new Town();
    town.member('n2').wallAheadMs = -60_000;
    town.run(5_000);
    expect(records(town)).toEqual([undefined, undefined, undefined]);
    expect(town.member('n1').refused).toMatch(/wall clocks of n2 and this node are 60 s apart/);
    expect(town.member('n2').refused).toMatch(/60 s apart/);
  });

  it('refuses a clock from before the release, and a floor that no clock has', () => {
    const early = new Town(['n1']);
    early.member('n1').wallAheadMs = -400 * 86_400_000;
    early.run(3_000);
    expect(early.member('n1').refused).toContain('before the date of this release');
    const floor = ((START_UNIX_MS + 20 * 366 * 86_400_000) * 1_000) as Revision;
    const far = new Town(['n1'], { floor });
    far.run(3_000);
    expect(far.member('n1').refused).toContain('more than 10 years ahead');
  });

  it('begins at the floor when that is ahead of the clock', () => {
    const floor = ((START_UNIX_MS + 86_400_000) * 1_000) as Revision;
    const town = new Town(['n1'], { floor });
    town.run(1_000);
    expect(town.member('n1').formed?.history.base).toBe(floor);
  });

  it('refuses another cluster name, and different list of members', () => {
    const names = new Town(['n1']);
    names.stop('n1');
    names.add('n1', ['n1', 'n2']);
    names.add('n2', ['n1', 'n2'], { cluster: 'other' });
    names.run(3_000);
    expect(names.member('n1').refused).toContain('belongs to cluster "other"');
    const lists = new Town([]);
    lists.add('n1', ['n1', 'n2']);
    lists.add('n2', ['n1', 'n2', 'n3']);
    lists.run(3_000);
    expect(lists.member('n1').refused).toContain('different list of members');
  });

  it('a member that crashed before it stored the record gets it from the others', () => {
    const town = new Town();
    town.down.add('n1>n3').add('n3>n1').add('n3>n2').add('n2>n3');
    town.run(500);
    town.down.clear();
    town.stop('n3');
    town.start('n3');
    town.run(2_000);
    const [first] = records(town);
    expect(records(town)).toEqual([first, first, first]);
  });

  it('a member that takes the record while another is out of reach does not ask to be replaced', () => {
    const town = new Town();
    town.storing = (name) => name === 'n1';
    town.run(1_000);
    town.storing = () => true;
    town.stop('n2');
    // It learns of the record by asking, not by an offer.
    town.down.add('n1>n3');
    town.start('n3');
    town.run(1_000);
    expect(town.member('n3').formed).toEqual(town.member('n1').genesis);
    expect(town.member('n3').logs.join()).not.toContain('member replace');
  });

  it('a former that crashed after storing goes on with the record that it has', () => {
    const town = new Town();
    // The others accept its record and crash before theirs is stored.
    town.storing = (name) => name === 'n1';
    town.run(1_000);
    const written = town.member('n1').genesis;
    expect(written).toBeDefined();
    expect(records(town)).toEqual([written?.incarnation, undefined, undefined]);
    for (const name of ['n1', 'n2', 'n3']) town.stop(name);
    town.storing = () => true;
    for (const name of ['n2', 'n3', 'n1']) town.start(name);
    town.run(2_000);
    expect(new Set(records(town))).toEqual(new Set([written?.incarnation]));
  });

  it('a wiped member waits, names the next step, and joins once its new directory is listed', () => {
    const town = new Town();
    town.run(2_000);
    const before = records(town)[0];
    town.stop('n2');
    town.wipe('n2');
    town.start('n2');
    town.run(3_000);
    expect(town.member('n2').formed).toBeUndefined();
    expect(town.member('n2').refused).toBeUndefined();
    expect(town.member('n2').logs.join()).toMatch(
      /the disk was wiped or replaced.*run "fencepost member replace n2" against any running member/s,
    );
    const { self } = town.member('n2').options;
    // The old directory is a voter still, while the new one learns.
    town.configure(['n1', 'n3'], [...(town.member('n1').formed?.members ?? []), self]);
    town.run(1_000);
    expect(town.member('n2').formed?.incarnation).toBe(before);
    expect(town.member('n2').formed?.members).not.toContainEqual(self);
  });

  it('says that all may be emptied only while fewer than a majority hold the record', () => {
    const town = new Town();
    town.run(2_000);
    // Only n1 keeps its record: n2 and n3 lost theirs before anything could be granted.
    for (const name of ['n2', 'n3']) {
      town.stop(name);
      town.wipe(name);
    }
    town.start('n2');
    town.start('n3');
    town.run(3_000);
    expect(town.member('n2').logs.join()).toMatch(
      /Only 1 of 3 members hold its bootstrap record. If the others never did, .* nothing was granted/,
    );
  });

  it('a whole cluster that was wiped forms again with a greater base and another incarnation', () => {
    const town = new Town();
    town.run(2_000);
    const before = town.member('n1').formed;
    for (const name of ['n1', 'n2', 'n3']) {
      town.stop(name);
      town.wipe(name);
    }
    for (const name of ['n1', 'n2', 'n3']) town.start(name);
    town.run(2_000);
    const after = town.member('n1').formed;
    expect(after?.incarnation).not.toBe(before?.incarnation);
    expect(after?.history.base ?? 0).toBeGreaterThan(before?.history.base ?? Infinity);
  });

  it('does not form beside a living cluster of that name', () => {
    const town = new Town();
    town.run(2_000);
    const stranger = town.add('n0', ['n0', 'n1', 'n2', 'n3']);
    town.run(3_000);
    expect(stranger.formed).toBeUndefined();
    expect(stranger.logs.join()).toContain('already exists');
  });

  it('does not form when a member of a living cluster of that name asks, whom the list does not name', () => {
    const town = new Town(['n1', 'n2', 'n3', 'n4', 'n5']);
    town.run(2_000);
    // Three lose their disks and are started with an old list; of the other two one is restarted and asks everybody.
    for (const name of ['n1', 'n2', 'n3']) {
      town.stop(name);
      town.wipe(name);
      const { options } = town.member(name);
      const members = options.members.filter(({ node }) => ['n1', 'n2', 'n3'].includes(node));
      town.member(name).options = { ...options, members };
      town.start(name);
    }
    town.stop('n4');
    town.start('n4');
    town.down.add('n1>n3').add('n2>n3');
    town.run(1_500);
    town.down.clear();
    town.run(3_000);
    for (const name of ['n1', 'n2', 'n3']) {
      expect(town.member(name).formed, name).toBeUndefined();
      expect(town.member(name).logs.join(), name).toContain('put the old disk back');
    }
  });

  it.each([true, false])('a directory that is added later gets the record, started with --form: %s', (form) => {
    const town = new Town();
    town.run(2_000);
    const members = town.member('n1').formed?.members ?? [];
    const fourth = town.add('n4', form ? ['n1', 'n2', 'n3', 'n4'] : ['n4'], { form });
    const listed = { node: fourth.options.self.node, directory: 'f'.repeat(32) as DirectoryId };
    town.configure(['n1', 'n2', 'n3'], [...members, listed]);
    town.run(2_000);
    // Another directory of that node is listed: this one is none of the cluster's.
    expect([fourth.formed, fourth.refused]).toEqual([undefined, undefined]);
    town.configure(['n1', 'n2', 'n3'], [...members, fourth.options.self]);
    town.run(500);
    expect(fourth.formed).toEqual(town.member('n1').formed);
  });

  it('nobody joins a cluster of another name, or a second one', () => {
    const town = new Town();
    town.run(2_000);
    const fourth = town.add('n4', ['n4'], { form: false, cluster: 'other' });
    const single = town.add('n5', ['n5']);
    town.run(500);
    const own = single.formed;
    const members = town.member('n1').formed?.members ?? [];
    town.configure(['n1'], [...members, fourth.options.self, single.options.self]);
    town.run(2_000);
    expect(fourth.formed).toBeUndefined();
    expect(single.formed).toBe(own);
    expect(own?.incarnation).not.toBe(town.member('n1').formed?.incarnation);
  });

  it('what a process answers at an address where the node was is not taken for the answer of the new one', () => {
    const town = new Town(['n1']);
    town.run(500);
    const { forming, formed } = town.member('n1');
    const n2 = { node: 'n2' as NodeId, directory: 'f'.repeat(32) as DirectoryId };
    const time = { nowMs: 10_000, unixMs: START_UNIX_MS };
    const asked = (events: readonly FormingEvent[]): string[] =>
      (forming?.step({ ...time, nowMs: (time.nowMs += 1_000) }, events) ?? []).flatMap((effect) =>
        effect.type === 'ask' ? [effect.peer.peerAddress] : [],
      );
    const at = (peerAddress: string): FormingEvent => ({ type: 'configured', members: [{ ...n2, peerAddress }] });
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
      forming: false,
    };
    const answered = (peerAddress: string): FormingEvent => ({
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

  it.each(['n1', 'n3'])('does not form when a living cluster asks only %s', (heard) => {
    const town = new Town(['n1', 'n2', 'n3', 'n4', 'n5']);
    town.run(2_000);
    for (const name of ['n1', 'n2', 'n3']) town.stop(name);
    for (const name of ['n1', 'n2', 'n3']) if (name !== heard) town.down.add(`n4>${name}`).add(`n5>${name}`);
    // A member that is started asks everybody.
    for (const name of ['n4', 'n5']) {
      town.stop(name);
      town.start(name);
    }
    for (const name of ['n1', 'n2', 'n3']) {
      town.wipe(name);
      const { options } = town.member(name);
      const members = options.members.filter(({ node }) => ['n1', 'n2', 'n3'].includes(node));
      town.member(name).options = { ...options, members };
    }
    town.start(heard);
    town.run(500);
    for (const name of ['n1', 'n2', 'n3']) if (name !== heard) town.start(name);
    town.run(3_000);
    expect(records(town).slice(0, 3)).toEqual([undefined, undefined, undefined]);
  });

  it.each([false, true])(
    'takes no part in a history when it hears of another one before it has the record: %s',
    (hears) => {
      const town = new Town(['n1', 'n2']);
      town.stop('n1');
      const two = town.member('n2');
      const other = new Town(['n1']);
      other.run(500);
      const record = other.member('n1').formed;
      if (record === undefined) throw new Error('n1 forms by itself');
      const says = (node: string, incarnation: string, genesis: Genesis | undefined): FormingEvent => ({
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
      if (hears) town.step(two, says('n9', 'f'.repeat(32), undefined));
      const { incarnation } = record;
      town.step(two, says('n1', incarnation, { ...record, members: [...record.members, two.options.self] }));
      expect(two.formed?.incarnation).toBe(hears ? undefined : incarnation);
    },
  );

  it('refuses when any two clocks are too far apart, not only from the one that writes', () => {
    const town = new Town();
    town.member('n2').wallAheadMs = -6_000;
    town.member('n3').wallAheadMs = 6_000;
    // The two do not see each other.
    town.down.add('n2>n3').add('n3>n2');
    town.run(5_000);
    expect(records(town)).toEqual([undefined, undefined, undefined]);
    expect(town.member('n1').refused).toContain('12 s apart');
  });
});
