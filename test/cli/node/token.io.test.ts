/** `fencepost token create`, and the bearer token of the other commands. */
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { newBearerToken } from '../../../src/server/credentials/access/new-token.js';
import { parsePolicy } from '../../../src/server/credentials/access/parse.js';
import { hashOfToken } from '../../../src/server/api/access/identity.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { run } from '../kit.js';

describe('token create', () => {
  it('prints a new token, and an entry that gives it the roles', async () => {
    const line = 'token create billing --holder billing/ --holder jobs/ --reader orders/';
    const { code, out } = await run(line);
    const [, token = '', entry = ''] = /^token +(fpbt_\S{43})\nentry +(.*)$/.exec(out) ?? [];
    expect(code).toBe(0);
    expect(parsePolicy('a.json', Buffer.from(`{"principals": [${entry}]}`))).toHaveProperty('policy', {
      roles: new Map([
        ['token:billing', { operator: false, backup: false, holder: ['billing/', 'jobs/'], reader: ['orders/'] }],
      ]),
      tokens: new Map([[hashOfToken(token), { principal: 'token:billing', expiresAt: Infinity }]]),
      issuers: [],
    });
    expect((await run(line)).out).not.toContain(token);
  });

  it('gives an expiry, the backup role and a single domain', async () => {
    vi.setSystemTime('2030-01-01T00:00:00Z');
    onTestFinished(() => void vi.useRealTimers());
    const { out, err } = await run('token create job --backup --reader jobs --expires-in 30d --json');
    expect(JSON.parse(out)).toMatchObject({
      entry: { backup: true, reader: ['jobs'], tokenHashes: [{ expires: '2030-01-31T00:00:00.000Z' }] },
    });
    expect(err).toBe('');
  });

  it('with --out writes a private file, prints no token and overwrites nothing', async () => {
    const folder = temporaryFolder();
    const create = () => run('token create ops --operator --out ops.token --json', undefined, { folder });
    const { out, err } = await create();
    expect(await create()).toMatchObject({ code: 2, out: expect.not.stringContaining('fpbt_') as string });
    const path = join(folder, 'ops.token');
    const hash = hashOfToken(readFileSync(path, 'utf8').trim());
    const entry = { name: 'ops', tokenHashes: [hash], operator: true };
    expect([JSON.parse(out), err]).toEqual([{ file: 'ops.token', hash, entry }, '']);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  it.each([
    ['token', /the subcommand must be create/],
    ['token create a --expires-in 0s', /--expires-in must be from 1000 ms/],
    ['token create', /the name is missing/],
    ['token create a/b --holder a/*', /the name must be.*--holder must be the start of a domain/s],
  ])('rejects "%s"', async (line, problem) => {
    expect(await run(line)).toMatchObject({ code: 2, out: '', err: expect.stringMatching(problem) as string });
  });
});

describe('the bearer token of a command', () => {
  const { token } = newBearerToken();

  it('comes from the file of the flag before the variables', async () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'token'), `${token}\r\n`);
    const environment = { FENCEPOST_BEARER_TOKEN: 'bad', FENCEPOST_BEARER_TOKEN_FILE: 'missing' };
    const { connects } = await run('get a --bearer-token-file token', undefined, { folder, environment });
    expect(connects).toHaveLength(1);
  });

  it.each([
    ['as a flag', `--bearer-token ${token}`, {}, /there is no flag --bearer-token/],
    ['as an operand', token, {}, /unexpected argument "fpbt_\*\*\*"/],
    ['as a path', `--bearer-token-file ${token}`, {}, /--bearer-token-file must be the path of a file/],
    ['cut short', '', { FENCEPOST_BEARER_TOKEN: token.slice(0, -1) }, /FENCEPOST_BEARER_TOKEN must be a token from/],
    [
      'given twice',
      '',
      { FENCEPOST_BEARER_TOKEN: token, FENCEPOST_BEARER_TOKEN_FILE: 'f' },
      /not both.*cannot be read/s,
    ],
    ['without TLS', '--endpoints n1.invalid:7101', { FENCEPOST_BEARER_TOKEN: token }, /enable TLS to reach n1.invalid/],
  ])('%s is a usage error that does not show it', async (_, flags, environment, problem) => {
    const { code, err, connects } = await run(`get a ${flags}`, undefined, { environment });
    expect([code, connects]).toEqual([2, []]);
    expect(err).toMatch(problem);
    expect(err).not.toContain(token.slice(5, 15));
  });
});
