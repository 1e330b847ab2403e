import { expect, test } from 'vitest';
import { loadBench } from './load.js';

interface Options {
  readonly workloads: string[];
  readonly systems: string[];
}

const { parseOptions, needsTestPackages } = await loadBench<{
  parseOptions: (args: string[]) => Options;
  needsTestPackages: (options: Options) => boolean;
}>('options.js');

const parse = (line: string): Options => parseOptions(line.split(' '));

test('a run without arguments measures every system but another build', () => {
  expect(parseOptions([])).toMatchObject({
    systems: ['fencepost', 'unary', 'etcd', 'zookeeper', 'redis'],
    inFlight: [1, 64, 256, 1_024],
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
    inFlight: [8],
    size: { name: 'smoke' },
  });
});

test('every earlier name is accepted, and each workload runs once', () => {
  const earlier = 'machine client cycles pipeline failover leases heap handover memory takeover catchup expiry guards';
  expect(parse(earlier).workloads.join(' ')).toBe(
    'machine cycles contended failover catchup expiry million growth guards heap',
  );
});

test.each([
  ['cycle', 'unknown workload "cycle"; choose from machine, cycles'],
  ['--systems consul', 'unknown system "consul"'],
  ['--systems against', 'needs --against'],
  ['--size constructor', 'unknown size "constructor"'],
  ['--runs 0', '--runs takes positive integers, not "0"'],
  ['--in-flight 1,,2', '--in-flight takes positive integers, not ""'],
  ['--fast', '--fast'],
])('%s is rejected', (line, message) => {
  expect(() => parse(line)).toThrow(message);
});

test('only guards and the other systems need the packages of test/servers', () => {
  const lines = ['guards', 'cycles', 'cycles --systems fencepost', 'million'];
  expect(lines.map((line) => needsTestPackages(parse(line)))).toEqual([true, true, false, false]);
});
