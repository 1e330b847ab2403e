import { expect, test } from 'vitest';
import { loadScript } from '../../support/scripts.js';

interface Options {
  readonly workloads: string[];
  readonly systems: string[];
}

const { parseOptions } = await loadScript<{
  parseOptions: (args: string[]) => Options;
}>('bench/options.js');

const parse = (line: string): Options => parseOptions(line.split(' '));

test('a run without arguments measures every system but another build', () => {
  expect(parseOptions([])).toMatchObject({
    systems: ['fencepost', 'go', 'python', 'unary', 'java', 'etcd', 'zookeeper'],
    loads: [
      { clients: 1, inFlight: 1 },
      { clients: 64, inFlight: 1 },
      { clients: 1, inFlight: 256 },
    ],
    runs: undefined,
    size: { name: 'full', runs: 5 },
  });
});

test('flags choose the systems, the runs, the load and the size', () => {
  expect(parse('cycles --systems etcd,fencepost --against abc --runs 2 --in-flight 8,8 --size smoke')).toMatchObject({
    workloads: ['cycles'],
    systems: ['fencepost', 'against', 'etcd'],
    against: 'abc',
    runs: 2,
    loads: [{ clients: 1, inFlight: 8 }],
    size: { name: 'smoke' },
  });
});

test('each workload runs once, and growth includes watchers', () => {
  expect(parse('growth cycles cycles').workloads).toEqual(['cycles', 'watchers', 'growth']);
});

test.each([
  ['cycle', 'unknown workload "cycle"; choose from jobs, cycles'],
  ['--systems consul', 'unknown system "consul"'],
  ['--settings wan', 'unknown setting "wan"; choose from local, network'],
  ['--systems against', 'needs --against'],
  ['--size constructor', 'unknown size "constructor"'],
  ['--runs 0', '--runs takes positive integers, not "0"'],
  ['--clients 3k', '--clients takes positive integers, not "3k"'],
  ['--in-flight 1,,2', '--in-flight takes positive integers, not ""'],
  ['--loads 64', '--loads takes loads such as 64x1, not "64"'],
  ['cycles --slow-hosts', 'apply only to fleets; name one of fleet, fleet-watch'],
  ['--fast', '--fast'],
])('%s is rejected', (line, message) => {
  expect(() => parse(line)).toThrow(message);
});

test.each([
  ['go,python', 'go go-against python python-against'],
  ['go,python,python-against', 'go python python-against'],
  ['etcd', 'against etcd'],
])('--against with --systems %s measures %s', (named, measured) => {
  expect(parse(`--against abc --systems ${named}`).systems.join(' ')).toBe(measured);
});
