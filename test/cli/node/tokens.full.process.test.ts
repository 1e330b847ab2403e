/** The command with short-lived tokens. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { until } from '../../support/until.js';
import { execute } from '../../support/processes/child.js';
import { OPERATOR, startWithIssuer } from '../../support/processes/issuer.js';
import { fencepost } from '../../support/processes/package.js';

let folder: string;
let issuer: Awaited<ReturnType<typeof startWithIssuer>>;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'fencepost-tokens-'));
  issuer = await startWithIssuer(folder);
});

afterAll(async () => {
  await issuer[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

const start = (words: readonly string[], env: Record<string, string> = {}) =>
  fencepost(words, { cwd: folder, env: { FENCEPOST_ENDPOINTS: issuer.nodes.endpoints.join(), ...env } });

it('a job outlives its first token', async () => {
  const env = {
    FIRST: await issuer.sign(6),
    LATER: await issuer.sign(3_600),
    FENCEPOST_BEARER_TOKEN_COMMAND: 'mkdir asked && echo "$FIRST" || echo "$LATER"',
  };
  await start(['run', 'job', '--ttl', '9s', '--', 'sleep', '16'], env).success();
});

it.each(['status', 'snapshot save backup'])(
  '%s waits for a slow command, whose flag overrides the variables',
  async (line) => {
    const env = { TOKEN: await issuer.sign(3_600), FENCEPOST_BEARER_TOKEN_FILE: 'missing' };
    await start([...line.split(' '), '--bearer-token-command', 'sleep 2; echo "$TOKEN"'], env).success();
  },
);

it.each([
  ['get a', 'echo secret; echo secret >&2; exit 3', 'exit code 3'],
  ['snapshot save none', 'echo secret', 'its result must be only a token'],
  ['watch', 'yes secret', 'more than 65536 bytes'],
])('%s reports the command "%s" without its output', async (line, command, problem) => {
  const child = start([...line.split(' '), '--timeout', '3s', '--bearer-token-command', command]);
  expect((await child.result()).code).not.toBe(0);
  expect(child.output).toContain(problem);
  expect(child.output).not.toContain('secret');
});

it('a command that hangs ends with the call, and so do its children', async () => {
  const child = start(['get', 'a', '--timeout', '3s', '--bearer-token-command', 'sleep 600 & echo $! >pid; wait']);
  expect((await child.result()).stderr).toContain('has not returned yet');
  const state = () => execute('ps', ['-o', 'stat=', '-p', readFileSync(join(folder, 'pid'), 'utf8').trim()]);
  await until('the end of the child', () =>
    state().then(
      ({ stdout }) => stdout.includes('Z'),
      () => true,
    ),
  );
});

it('run warns of a fixed token early, and of a file only just before its expiry', async () => {
  const warns = async (env: Record<string, string>) =>
    (await start(['run', 'warned', 'true'], env).result()).stderr.includes('is valid only until');
  for (const seconds of [25, 300]) {
    writeFileSync(join(folder, 'token'), await issuer.sign(seconds));
    expect(await warns({ FENCEPOST_BEARER_TOKEN_FILE: 'token' })).toBe(seconds === 25);
  }
  expect(await warns({ FENCEPOST_BEARER_TOKEN: await issuer.sign(300) })).toBe(true);
});

it('subjects with one prefix own only their own leases', async () => {
  const as = async (sub: string) => ({ FENCEPOST_BEARER_TOKEN: await issuer.sign(3_600, { sub }) });
  const [owner, other] = [await as('repo:shop/a'), await as('repo:shop/b')];
  const token = (await start(['acquire', 'owned', '--ttl', '1h', '--token-only'], owner).success()).stdout.trim();
  expect((await start(['release', 'owned', token], other).result()).code).not.toBe(0);
  await start(['renew', 'owned', token], owner).success();
});

it('health names an empty key set', async () => {
  const own = temporaryFolder();
  await using emptied = await startWithIssuer(own);
  writeFileSync(join(own, 'keys.json'), '{"keys":[]}');
  await until('the warning', () => emptied.nodes.logs().includes('its key set is empty'));
  const child = start(['health', '--endpoints', emptied.nodes.endpoints.join()], {
    FENCEPOST_BEARER_TOKEN: OPERATOR.token,
  });
  expect([(await child.result()).code, child.output]).toEqual([1, expect.stringContaining('its key set is empty')]);
});
