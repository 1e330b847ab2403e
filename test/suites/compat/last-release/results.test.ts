import { expect, it } from 'vitest';
import { junitResults, problemsOf } from './results.js';

const PASSED = '<testcase classname="a" name="good"/>';
const LISTED = '# A comment.\ngo | a.other | The call hung.\n';
const other = (body: string): string => `${PASSED}<testcase name="other" classname="a">${body}</testcase>`;
const problems = (xml: string, list: string): string[] => problemsOf('go', { client: junitResults(xml) }, list);

it('accepts a listed failure', () => {
  expect(problems(other('<failure/>'), LISTED)).toEqual([]);
});

it.each([
  ['an unlisted failure', other('<failure/>'), '', 'failed: a.other'],
  ['an error that is listed for another language', other('<error/>'), 'java | a.other | It hung.', 'failed: a.other'],
  ['a listed test that passes', other(''), LISTED, 'did not fail'],
  ['a listed test that does not exist', PASSED, LISTED, 'did not fail'],
  ['a skipped test, even a listed one', other('<skipped/>'), LISTED, 'skipped: a.other'],
  ['an empty suite', '', '', 'no test passed'],
])('reports %s', (_, xml, list, message) => {
  expect(problems(xml, list)[0]).toContain(message);
});

it.each(['go | a.other', 'rust | a.other | It hung.'])('rejects the line "%s"', (line) => {
  expect(() => problems(PASSED, line)).toThrow(line);
});
