/** Compares the results of a release's tests with the list of expected differences. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const LANGUAGES = ['typescript', 'python', 'go', 'java'] as const;

export interface TestResult {
  readonly name: string;
  readonly state: 'passed' | 'failed' | 'skipped';
  /** The output that explains a failure or a skip. */
  readonly detail: string;
}

type Language = (typeof LANGUAGES)[number];
/** All results of a language, by the name of their suite. A suite that needs no rerun is undefined. */
type Suites = Readonly<Record<string, readonly TestResult[] | undefined>>;

/** Returns one message for each problem. `differences` is the text of the list. */
export function problemsOf(language: Language, suites: Suites, differences: string): string[] {
  const expected = listedTests(language, differences);
  const results = Object.values(suites).flatMap((tests) => tests ?? []);
  return [
    ...Object.entries(suites)
      .filter(([, tests]) => tests !== undefined && !tests.some(({ state }) => state === 'passed'))
      .map(([suite]) => `no test passed in the suite "${suite}"`),
    ...results
      .filter(({ name, state }) => state === 'skipped' || (state === 'failed' && !expected.includes(name)))
      .map(({ name, state, detail }) => `${state}: ${name}\n${detail}`),
    ...expected
      .filter((listed) => !results.some(({ name, state }) => name === listed && state === 'failed'))
      .map((name) => `did not fail, so remove it from differences.txt: ${name}`),
  ];
}

function listedTests(language: string, differences: string): string[] {
  return (differences.match(/^[^#\n].*/gm) ?? []).flatMap((line) => {
    const [listed, name = '', wrongResult = ''] = line.trim().split(' | ');
    if (!LANGUAGES.some((each) => each === listed) || wrongResult === '')
      throw new Error(`differences.txt: expected "${LANGUAGES.join('/')} | test | wrong result", found "${line}"`);
    return listed === language ? [name] : [];
  });
}

/** Reads the JUnit XML that pytest and JUnit write. */
export function junitResults(xml: string): TestResult[] {
  return [...xml.matchAll(/<testcase( [^>]*?)(?:\/>|>(.*?)<\/testcase>)/gs)].map(
    ([, attributes = '', detail = '']) => ({
      name: [/ classname="(.*?)"/, / name="(.*?)"/].map((pattern) => pattern.exec(attributes)?.[1]).join('.'),
      state: /<(failure|error)\b/.test(detail) ? 'failed' : detail.includes('<skipped') ? 'skipped' : 'passed',
      detail,
    }),
  );
}

/** Fails the test on any problem. The counts in its output show how many tests the rules have selected. */
export function expectCompatible(language: Language, suites: Suites): void {
  for (const [suite, tests] of Object.entries(suites))
    process.stdout.write(
      `${language}, ${suite}: ${tests === undefined ? 'needs no rerun' : `${tests.length} tests`}\n`,
    );
  const problems = problemsOf(language, suites, readFileSync(join(import.meta.dirname, 'differences.txt'), 'utf8'));
  if (problems.length > 0) throw new Error(problems.join('\n\n'));
}
