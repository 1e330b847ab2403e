import { expect, test } from 'vitest';
import { loadScript } from '../../support/scripts.js';

const { chooseCores } = await loadScript<{ chooseCores: (list: string) => object }>('bench/cores.js');

test.each([
  ['0,1', 0, 1],
  ['4-7', 4, 5],
  ['3,10-12', 3, 10],
])('of the cores %s, the servers get %i and the clients %i', (list, servers, clients) => {
  expect(chooseCores(list)).toEqual({ servers, clients });
});

test('one core is too few', () => {
  expect(() => chooseCores('5')).toThrow('need two cores, but only core 5 is allowed');
});
