/** The steps of `npm run check` and `npm run fix`, and the code that runs them. */
import { spawnSync } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { checkNode, install, installForChecks, root } from '../build/prepare.js';

/**
 * @typedef {object} Step
 * @property {string} command a shell command. It finds the programs of the installed packages.
 * @property {Readonly<Record<string, string>>} [env] further environment variables
 * @property {string} [after] the step is left out if that earlier step has failed
 * @property {boolean} [onRequest] the step accepts a change of behaviour, so it runs only if it is named
 */

const TSC = 'node node_modules/@typescript/native/bin/tsc';
// The example's types exist only after its own installation. Its test lints it.
const OXLINT = 'oxlint --ignore-pattern examples/nextjs';
/** The last release's clients stay connected while the nodes are upgraded. */
const BUF_BREAKING = 'buf breaking --against proto/baseline/last-release.binpb';

/** @type {Readonly<Record<string, Step>>} */
export const CHECKS = {
  types: { command: `${TSC} -b` },
  lint: { command: OXLINT },
  format: { command: 'oxfmt --check' },
  imports: { command: 'depcruise src test scripts' },
  unused: { command: 'knip' },
  proto: { command: 'buf lint' },
  generated: { command: 'node scripts/generate/main.js --check' },
  breaking: { command: BUF_BREAKING },
  records: { command: 'node scripts/check/records.js' },
  docs: { command: 'typedoc --emit none' },
  site: { command: `${TSC} -p site` },
  version: { command: 'node scripts/release/version.js' },
};

/**
 * Each step reads what the earlier ones write.
 * @type {Readonly<Record<string, Step>>}
 */
export const FIXES = {
  version: { command: 'node scripts/release/version.js --write' },
  breaking: { command: BUF_BREAKING },
  generated: { command: 'node scripts/generate/main.js', after: 'breaking' },
  records: { command: 'node scripts/check/records.js --write' },
  lint: { command: `${OXLINT} --fix` },
  format: { command: 'oxfmt' },
  traces: { command: 'node scripts/check/records.js --write --accept-traces traces', onRequest: true },
  policy: { command: 'node scripts/check/policy-traces.js', onRequest: true },
  work: {
    command: 'node scripts/test/quick.js test/suites/work',
    env: { FENCEPOST_RECORD_WORK: '1' },
    onRequest: true,
  },
};

/**
 * Runs the steps that the command line names, or else the usual ones. It continues after a failure, so that one run
 * shows all problems. Returns the exit code.
 * @param {'check' | 'fix'} script
 * @param {Readonly<Record<string, Step>>} steps
 * @returns {number}
 */
export function runSteps(script, steps) {
  const named = process.argv.slice(2);
  if (!named.every((name) => Object.hasOwn(steps, name))) {
    console.error(`Usage: npm run ${script} [-- STEP…]. The steps are ${Object.keys(steps).join(', ')}.`);
    return 2;
  }
  checkNode();
  install();
  installForChecks();
  const PATH = [join(root, 'node_modules/.bin'), process.env['PATH']].join(delimiter);
  /** @type {string[]} */
  const failed = [];
  for (const [name, { command, env, after, onRequest = false }] of Object.entries(steps)) {
    const isSelected = named.length === 0 ? !onRequest : named.includes(name);
    if (!isSelected) continue;
    if (after !== undefined && failed.includes(after)) {
      console.log(`— ${name} is left out, because ${after} has failed`);
      continue;
    }
    console.log(`— ${name}`);
    const environment = { ...process.env, ...env, PATH };
    if (spawnSync(command, { shell: true, cwd: root, stdio: 'inherit', env: environment }).status !== 0)
      failed.push(name);
  }
  console.log(failed.length === 0 ? `${script}: passed` : `${script}: failed in ${failed.join(', ')}`);
  return failed.length === 0 ? 0 : 1;
}
