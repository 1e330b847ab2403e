import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.js';
import type { BootstrapOptions } from '../../../src/core/bootstrap/options.js';
import { BootstrapFixture } from './fixture.js';

/** A running cluster, and a later incarnation of one node that `name` has bootstrapped alone. */
function withLaterIncarnation(name: string, options: Partial<BootstrapOptions>): BootstrapFixture {
  const fixture = new BootstrapFixture();
  fixture.run(3_000);
  fixture.add(name, [name], options);
  fixture.run(1_000);
  expect(fixture.member(name).formed?.numbering.base).toBeGreaterThan(
    fixture.member('n2').formed?.numbering.base ?? NaN,
  );
  return fixture;
}

function reject(fixture: BootstrapFixture, by: string): string | undefined {
  fixture.step(fixture.member('n2'), { type: 'rejectedBy', node: by as NodeId });
  fixture.run(1_000);
  return fixture.member('n2').superseded;
}

it('a running member retires once a rebuilt node at the address of a peer has rejected it', () => {
  const fixture = withLaterIncarnation('n1', { freezeMs: 1 });
  expect(reject(fixture, 'n1')).toContain('the address of n1, n1:1, belongs to the rebuilt incarnation');
});

it('a plain bootstrap on one wiped host does not stop the cluster', () => {
  expect(reject(withLaterIncarnation('n1', {}), 'n1')).toBeUndefined();
});

it('a rebuild on another host does not stop the cluster, even if it calls a member', () => {
  const fixture = withLaterIncarnation('trial', { freezeMs: 1 });
  fixture.configure(['trial'], [fixture.member('n2').options.self]);
  fixture.run(1_000);
  expect(reject(fixture, 'trial')).toBeUndefined();
});
