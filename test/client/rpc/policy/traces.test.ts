import { expect, test } from 'vitest';
import { ConnectionPolicy } from '../../../../src/client/rpc/connection-policy.js';
import { EQUIVALENT, policyMutants } from './mutants.js';
import { firstDifference, formatTrace, readTraces, replay } from './trace.js';

const traces = readTraces();

test('the policy takes the actions of every trace', () => {
  const replayed = traces.map((trace) => formatTrace(trace, [...replay(ConnectionPolicy, trace)]));
  expect(replayed).toEqual(traces.map((trace) => formatTrace(trace, trace.actions)));
});

test('a policy without one of its rules fails a trace', async () => {
  const mutants = await policyMutants();
  const survivors = mutants.filter(({ Policy }) =>
    traces.every((trace) => firstDifference(Policy, trace, trace.actions) < 0),
  );
  expect(mutants.length).toBeGreaterThan(200);
  expect(
    survivors.map(({ name }) => name),
    'run npm run fix -- policy',
  ).toEqual(EQUIVALENT);
});
