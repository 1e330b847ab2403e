import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { createBootstrap } from '../../../src/core/bootstrap/machine.js';
import type { BootstrapOptions, RestoredStart } from '../../../src/core/bootstrap/options.js';
import type { FormRequest, Genesis } from '../../../src/core/replica/types.js';
import {
  decodeFormRequest,
  decodeFormResponse,
  encodeFormRequest,
  encodeFormResponse,
} from '../../../src/wire/peer/hello.js';
import { encodeGenesis } from '../../../src/wire/record/cluster.js';
import { START_UNIX_MS } from '../../support/memory-cluster.js';
import { BootstrapFixture } from './fixture.js';

const NAMES = ['n1', 'n2', 'n3'];
const HOUR_MS = 3_600_000;
const DAY_US = 24 * HOUR_MS * 1_000;
/** A backup that was saved a minute ago, from a cluster that was bootstrapped an hour ago. */
const BACKUP: RestoredStart = {
  digest: 'a'.repeat(64),
  revision: ((START_UNIX_MS - HOUR_MS) * 1_000) as Revision,
  latestUnixMs: START_UNIX_MS - 60_000,
  limits: { ...STATE_LIMITS, queue: 7 },
  formerMembers: [],
  floor: ZERO_REVISION,
  freezeMs: 15_300,
};

/** Three members that have restored `restored`, except as `others` says. */
function cluster(restored = BACKUP, others: Record<string, Partial<BootstrapOptions>> = {}): BootstrapFixture {
  const fixture = new BootstrapFixture([]);
  for (const name of NAMES) fixture.add(name, NAMES, { restored, ...others[name] });
  return fixture;
}

function outcome(fixture: BootstrapFixture): Genesis | undefined {
  fixture.run(3_000);
  const [first, ...others] = NAMES.map((name) => fixture.member(name).genesis);
  for (const other of others) expect(other).toEqual(first);
  return first;
}

function setClocks(fixture: BootstrapFixture, aheadMs: number): BootstrapFixture {
  for (const member of fixture.members.values()) member.wallAheadMs = aheadMs;
  return fixture;
}

/** Returns a request of `name`, as a version without restores would send it. */
function oldRequest(fixture: BootstrapFixture, name: string): FormRequest {
  const machine = createBootstrap({ ...fixture.member(name).options, restored: undefined });
  const [ask] = machine.step({ nowMs: 0, unixMs: START_UNIX_MS }, [{ type: 'tick' }]);
  if (ask?.type !== 'ask') throw new Error('the member asked nobody');
  return ask.request;
}

describe('members that restored one backup', () => {
  it("begin at the clock, with the backup's digest, limits and freeze", () => {
    const genesis = outcome(cluster());
    expect(genesis).toMatchObject({ stateDigest: BACKUP.digest, limits: BACKUP.limits, freezeMs: 15_300 });
    expect(genesis?.numbering.base).toBeGreaterThanOrEqual(START_UNIX_MS * 1_000);
  });

  it('begin another incarnation with a higher base when they restore it again', () => {
    const [first, second] = [cluster(), setClocks(cluster(), 60_000)];
    second.start('n1');
    const [earlier, later] = [outcome(first), outcome(second)];
    expect(later?.incarnation).not.toBe(earlier?.incarnation);
    expect(later?.numbering.base).toBe((earlier?.numbering.base ?? NaN) + 60_000_000);
  });

  it('use the highest floor and the longest freeze that any of them was given', () => {
    const floor = ((START_UNIX_MS + HOUR_MS) * 1_000) as Revision;
    const byRestore = cluster(BACKUP, { n2: { restored: { ...BACKUP, floor } }, n3: { freezeMs: 20_000 } });
    const bySetting = cluster(BACKUP, { n3: { floor }, n2: { restored: { ...BACKUP, freezeMs: 20_000 } } });
    for (const genesis of [outcome(byRestore), outcome(bySetting)]) {
      expect(genesis?.freezeMs).toBe(20_000);
      expect(genesis?.numbering.base).toBeGreaterThanOrEqual(floor + DAY_US);
    }
  });

  it('add no margin to a floor that the clock has passed, so a rollback stays safe', () => {
    const floor = ((START_UNIX_MS - 1_000) * 1_000) as Revision;
    expect(outcome(cluster({ ...BACKUP, floor }))?.numbering.base).toBe(outcome(cluster())?.numbering.base);
  });

  it('get a higher base from a second attempt with the same floor', () => {
    const backup = { ...BACKUP, floor: ((START_UNIX_MS + HOUR_MS) * 1_000) as Revision };
    const [first, second] = [outcome(cluster(backup)), outcome(setClocks(cluster(backup), 60_000))];
    expect(second?.numbering.base).toBe((first?.numbering.base ?? NaN) + 60_000_000);
  });

  it('add the margin if the cluster was ahead of the clock when an old backup was saved', () => {
    const genesis = outcome(cluster({ ...BACKUP, latestUnixMs: START_UNIX_MS - 3 * HOUR_MS }));
    expect(genesis?.numbering.base).toBeGreaterThan((START_UNIX_MS + 2 * HOUR_MS) * 1_000 + DAY_US);
  });

  it.each([12, 20, 25])('begin above a backup that is %i years ahead of the clock', (years) => {
    const revision = (START_UNIX_MS * 1_000 + years * 366 * DAY_US) as Revision;
    for (const floor of [revision - 5, revision + 1_000] as Revision[])
      expect(outcome(cluster({ ...BACKUP, revision, floor }))?.numbering.base).toBeGreaterThan(floor + DAY_US);
  });

  it('do not follow the date that one wrong clock gave the backup', () => {
    const backup = { ...BACKUP, latestUnixMs: 2 * START_UNIX_MS, floor: BACKUP.revision };
    expect(outcome(cluster(backup))?.numbering.base).toBeLessThan(START_UNIX_MS * 1_000 + 2 * DAY_US);
  });

  it('wait for --form', () => {
    const fixture = cluster(BACKUP, { n3: { form: false } });
    expect(outcome(fixture)).toBeUndefined();
    expect(fixture.member('n3').logs.at(-1)).toContain(
      'holds a restored backup, but this node has no permission to bootstrap',
    );
  });
});

describe('a restore with clocks that were set back', () => {
  it.each([
    ["below the backup's revision", -2 * HOUR_MS, `is not above revision ${BACKUP.revision} of the backup`],
    ["above the backup's revision, but before it was saved", -HOUR_MS / 2, 's behind the time of the backup'],
  ])('%s asks for a floor, and then begins above the true time', (_, aheadMs, problem) => {
    const fixture = setClocks(cluster(), aheadMs);
    expect(outcome(fixture)).toBeUndefined();
    expect(fixture.member('n1').refused).toContain(problem);
    expect(fixture.member('n1').refused).toContain('give --floor');
    const floored = setClocks(cluster(BACKUP, { n2: { floor: BACKUP.revision } }), aheadMs);
    expect(outcome(floored)?.numbering.base).toBeGreaterThan((START_UNIX_MS + HOUR_MS) * 1_000);
  });
});

describe('members that start from different states', () => {
  const other = { ...BACKUP, digest: 'b'.repeat(64) };

  it.each([
    ['n1', undefined, 'an empty data directory'],
    ['n3', undefined, 'an empty data directory'],
    ['n1', other, 'the restored state bbbb'],
    ['n3', other, 'the restored state bbbb'],
  ])('create no record, and all say why (%s, %#)', (name, restored, state) => {
    const fixture = cluster(BACKUP, { [name]: { restored } });
    expect(outcome(fixture)).toBeUndefined();
    expect(fixture.member('n2').refused).toContain(`${name} starts from ${state}`);
    expect(fixture.member(name).refused).toContain('restore the same backup file into each');
  });

  it('are protected from a version that ignores the digest', () => {
    const fixture = cluster();
    const request = oldRequest(fixture, 'n1');
    const members = NAMES.map((name) => fixture.member(name).options.self);
    const empty = outcome(new BootstrapFixture());
    if (empty === undefined) throw new Error('no record');
    const effects = createBootstrap(fixture.member('n2').options).step({ nowMs: 0, unixMs: START_UNIX_MS }, [
      { type: 'asked', id: 1, request },
      { type: 'asked', id: 2, request: { ...request, genesis: { ...empty, members } } },
    ]);
    const refusal = { type: 'respond', response: { bootstrapping: false, genesis: undefined } };
    expect(effects).toMatchObject([refusal, refusal]);
    // The second byte is the format, and that version decodes only format 1.
    expect([encodeGenesis(empty)[1], encodeGenesis({ ...empty, stateDigest: BACKUP.digest })[1]]).toEqual([1, 2]);
  });
});

describe('a restore beside the old cluster', () => {
  it('waits while a listed member still runs it', () => {
    const fixture = new BootstrapFixture();
    fixture.run(1_000);
    for (const name of ['n1', 'n2']) fixture.add(name, NAMES, { restored: BACKUP });
    fixture.run(3_000);
    for (const name of ['n1', 'n2']) {
      expect(fixture.member(name).genesis).toBeUndefined();
      expect(fixture.member(name).logs.at(-1)).toContain('but n3 still runs cluster "test"');
    }
    fixture.add('n3', NAMES, { restored: BACKUP });
    expect(outcome(fixture)?.stateDigest).toBe(BACKUP.digest);
  });

  it.each(NAMES)('waits while %s can reach a member at an address from the backup', (witness) => {
    const fixture = new BootstrapFixture(['old']);
    fixture.run(1_000);
    const formerMembers = [{ node: 'old' as NodeId, peerAddress: 'old:1' }];
    for (const name of NAMES) {
      fixture.add(name, NAMES, { restored: { ...BACKUP, formerMembers } });
      if (name !== witness) fixture.down.add(`${name}>old`);
    }
    expect(outcome(fixture)).toBeUndefined();
    expect(fixture.member(witness).logs.at(-1)).toContain('but old still runs cluster "test"');
    fixture.stop('old');
    expect(outcome(fixture)?.stateDigest).toBe(BACKUP.digest);
  });
});

it('a directory that is restored after the new cluster began must replace its member', () => {
  const fixture = cluster();
  const genesis = outcome(fixture);
  const late = fixture.add('n3', NAMES, { restored: BACKUP });
  fixture.run(1_000);
  expect(late.genesis).toBeUndefined();
  expect(late.logs.at(-1)).toContain('fencepost member replace n3');
  fixture.configure(['n1', 'n2'], [...(genesis?.members ?? []), late.options.self]);
  fixture.run(1_000);
  expect(late.genesis).toEqual(genesis);
});

it('the floor and the freeze survive the wire', () => {
  const request = { ...oldRequest(cluster(), 'n1'), floor: BACKUP.revision, freezeMs: 5, stateDigest: BACKUP.digest };
  const response = { ...request, bootstrapping: true };
  expect(decodeFormRequest(encodeFormRequest(request))).toEqual(request);
  expect(decodeFormResponse(encodeFormResponse(response))).toEqual(response);
});
