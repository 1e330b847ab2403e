/** Facts must change when a program would break, and only then. */
import { describe, expect, it } from 'vitest';
import { jsonFacts, lostFacts, metricFacts, type Routine, routineFacts } from './facts.js';

describe('JSON facts', () => {
  const released = { outcome: 'granted', message: 'old words', token: '7', nodes: [{ term: 1 }, { term: 2 }] };
  const lost = (change: object): string[] => {
    const facts = (document: object) => jsonFacts([JSON.parse(JSON.stringify(document))], /outcome$/);
    return lostFacts(facts(released), facts({ ...released, ...change }));
  };

  it.each([
    ['a removed field', { token: undefined }, '$.token is string'],
    ['a retyped field', { token: 7 }, '$.token is string'],
    ['a field that is null in one element', { nodes: [{ term: 1 }, { term: null }] }, '$.nodes[].term is number'],
    ['a renamed outcome', { outcome: 'ok' }, '$.outcome = "granted"'],
  ])('report %s', (_name, change, fact) => {
    expect(lost(change)).toEqual([fact]);
  });

  it('allow new fields, other wording and other values', () => {
    expect(lost({ message: 'new words', token: '8', more: null, nodes: [{ term: 3, version: '2' }] })).toEqual([]);
  });
});

describe('metric facts', () => {
  const released = '# HELP ended Old words.\n# TYPE ended counter\nended{reason="expired",member="n1"} 3\n';
  const lost = (page: string): string[] => lostFacts(metricFacts(released), metricFacts(page));

  it.each([
    ['a renamed metric', 'ended', 'finished', 'series ended is served'],
    ['another type', 'counter', 'gauge', 'metric ended is a counter'],
    ['a renamed label', 'member=', 'node=', 'series ended has label member'],
    ['a renamed reason', 'expired', 'timeout', 'series ended has label reason=expired'],
  ])('report %s', (_name, text, replacement, fact) => {
    expect(lost(released.replaceAll(text, replacement))).toContain(fact);
  });

  it('allow new metrics, new labels and other help texts', () => {
    const page = '# HELP ended New.\n# TYPE ended counter\nended{zone="a",member="n2",reason="expired"} 0\nmore 1\n';
    expect(lost(page)).toEqual([]);
  });
});

describe('routine facts', () => {
  const domain = { declaration: 'domain text', fallback: null };
  const issuer = { declaration: 'issuer text', fallback: 'NULL' };
  const released: Routine = { name: 'f', parameters: [domain, issuer], results: ['record', 'token bigint'] };
  const lost = (change: Partial<Routine>) =>
    lostFacts(routineFacts(released), routineFacts({ ...released, ...change }));

  it.each([
    [
      'a renamed argument',
      { parameters: [{ ...domain, declaration: 'name text' }, issuer] },
      'argument 1 is domain text',
    ],
    ['a removed argument', { parameters: [domain] }, 'takes 2 arguments'],
    ['a new required argument', { parameters: [domain, issuer, domain] }, 'takes 1 arguments'],
    ['another default', { parameters: [domain, { ...issuer, fallback: "''" }] }, 'argument 2 defaults to NULL'],
    ['a retyped result', { results: ['record', 'token text'] }, 'result 2 is token bigint'],
  ])('report %s', (_name, change, fact) => {
    expect(lost(change)).toContain(`f: ${fact}`);
  });

  it('allow a new optional argument and a new last result column', () => {
    const parameters = [domain, issuer, { declaration: 'note text', fallback: 'NULL' }];
    expect(lost({ parameters, results: [...released.results, 'at date'] })).toEqual([]);
  });
});
