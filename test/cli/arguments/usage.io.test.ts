import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Domain } from '../../../src/base/ids.js';
import { COMMANDS } from '../../../src/cli/program.js';
import { errorWith } from '../../../src/client/errors.js';
import { domainAnswer } from '../../support/answers.js';
import { NOTHING, run, withoutSlots } from '../kit.js';

describe('usage', () => {
  it('reports every problem of a command line in one message, and makes no call', async () => {
    const result = await run(
      'acquire a//b --ttl-ms 0 --meta x --bogus --holder --request-id 7 --endpoints nowhere:0,1.2.3.4:5',
    );
    expect(result.code).toBe(2);
    expect(result.calls).toEqual([]);
    for (const text of [
      'there is no flag --bogus',
      'domain "a//b" must be segments',
      '--holder needs a value',
      '--meta must be KEY=VALUE, not "x"',
      '--request-id must be a UUID, not "7"',
      `--ttl-ms must be a whole number from the cluster's minimum (3000 ms by default) to 86400000, not "0"`,
      '--endpoints: "nowhere:0" must be host:port',
    ])
      expect(result.err).toContain(`  - ${text}`);
    expect(result.err).toContain('Invalid arguments (see fencepost acquire --help), 7 problems:');
    expect(result.err.split('\n')).toHaveLength(8);
  });

  it.each([
    ['renew orders/eu', ['the token is missing']],
    ['release', ['the domain is missing', 'the token is missing']],
    ['verify a 12x', ['the token must be a positive number']],
    ['verify a 9999999999999999', ['the token must be a positive number']],
    ['get a b', ['unexpected argument "b"']],
    ['status extra', ['unexpected argument "extra"']],
    ['get a --timeout-ms 0', ['--timeout-ms must be a whole number from 1']],
    ['acquire a --meta', ['--meta needs a value']],
    ['acquire a --meta k=1 --meta k=2', ['--meta sets the key k twice']],
    ['acquire a --seen-revision 5', ['--seen-revision requires --request-id']],
    ['force-release a 5', ['--note is missing']],
    ['force-release a 5 --note', ['--note needs a value']],
    [`force-release a 5 --note ${'x'.repeat(501)}`, ['--note must give a reason in 1 to 500 bytes; this one has 501']],
    ['limits set', ['set needs at least one of --queue-limit, --leases-per-principal, --waiters-per-principal']],
    [
      'limits set --set-quota a=1/1,b=1/1 --remove-quota /c',
      ['--set-quota must be one PREFIX=', '--remove-quota must be the beginning of a domain', 'cannot be combined'],
    ],
    [
      'move --members n1=a:1,n2=a:1,n3,n4=b',
      ['--from is missing', '--data-dir is missing', 'the address of "n2=a:1"', '"n3" is not one', '"n4=b" is not one'],
    ],
    ['limits --queue-limit 5', ['--queue-limit needs set']],
    [
      'limits change --queue-limit x --leases-per-principal 0 --prefix-quotas a=1/1,a=2/2,b,/c=1/1000000001',
      [
        'the only subcommand of limits is set, not "change"',
        '--queue-limit must be a whole number from 0 to 1000000000, not "x"',
        '--leases-per-principal must be a whole number from 1 to 1000000000, not "0"',
        '--prefix-quotas must be PREFIX=LEASES/WAITERS,… or none; "b" is not one',
        '--prefix-quotas[2].prefix must be the beginning of a domain',
        '--prefix-quotas[2].waiters is 1000000001',
        '--prefix-quotas names a twice',
      ],
    ],
    ['run', ['the domain is missing', 'the command is missing']],
    ['run a', ['the command is missing']],
    ['run a b -- c', ['unexpected argument "b"']],
    ['run -- a b', ['the domain is missing']],
    ['run a --bogus -- -- --bogus', ['there is no flag --bogus']],
    [
      'run a//b --signal SIGFOO --kill-after-ms 6000 --bogus -- x --bogus',
      [
        'there is no flag --bogus',
        'domain "a//b" must be segments',
        '--signal must be a signal name such as SIGTERM, not "SIGFOO"',
        '--kill-after-ms must be at most a third of the TTL (5000 ms), not 6000 ms',
      ],
    ],
    ['transfer-leadership n/1', ['node "n/1" must be']],
    [
      'fence',
      [
        'the subcommand (migrate, show, reset, doctor, prune, allow-issuer) is missing',
        '--at is missing: give the address of the resource, as postgres://USER@HOST:PORT/DATABASE',
      ],
    ],
    [
      'fence shwo --at',
      [
        'the subcommand must be one of migrate, show, reset, doctor, prune, allow-issuer, not "shwo"',
        '--at needs a value',
      ],
    ],
    ['fence show a b --at sqlite:x', ['unexpected argument "b"']],
    [
      'fence show --at oracle:x',
      [
        '--at must be one of postgres://USER@HOST:PORT/DATABASE, sqlite:FILE, redis://HOST:PORT/DATABASE, mysql://USER@HOST:PORT/DATABASE, not the scheme oracle',
      ],
    ],
    ['fence doctor --at x.db', ['not an address without a scheme']],
    ['fence doctor --at sqlite:', ['--at names no file']],
    ['fence doctor --at sqlite://x', ['--at names a host']],
    ['fence doctor --at postgres://a:b:c@d:e', ['--at is not a URL']],
    ['fence doctor --at postgres://a:1,b:2/c', ['--at must name exactly one host']],
    ['fence doctor --at redis://a:b:c@d:e', ['--at is not a URL']],
    ['fence doctor --at redis:orders', ['--at names no host']],
    ['fence doctor --at mysql://a:b:c@d:e/f', ['--at is not a URL']],
    ['fence doctor --at mariadb:orders', ['--at names no host']],
    ['fence doctor --at mysql://root@a/', ['--at names no database']],
    ['fence doctor --at redis://a/orders', ['--at has a non-numeric database']],
    [
      'fence reset --at sqlite:x --print --endpoints a:1',
      [
        '--print applies only to migrate',
        '--endpoints applies only to doctor',
        'the domain is missing',
        'the token is missing',
        '--note is missing',
      ],
    ],
    ['dev --nodes 2 --config-dir x', ['--nodes must be 1, 3 or 5', '--config-dir cannot be combined']],
    ['dev --control --data-dir x', ['--control cannot be combined']],
    [
      'start --bogus --tick-ms --cluster a/b',
      [
        'no flag --bogus',
        'cluster must be',
        'nodeId is missing',
        'dataDir is missing',
        'members is missing',
        '--tick-ms needs a value',
      ],
    ],
  ])('%s', async (line, faults) => {
    const result = await run(line);
    expect(result.code).toBe(2);
    expect(result.err.split('\n').slice(1)).toEqual(faults.map((fault) => expect.stringContaining(fault) as string));
    expect(result.calls).toEqual([]);
  });

  it('rejects an unknown command, an unknown flag and an empty command line', async () => {
    expect(await run('aquire x')).toMatchObject({
      code: 2,
      err: expect.stringContaining('Did you mean acquire') as string,
    });
    expect(await run('--bogus')).toMatchObject({ code: 2 });
    expect(await run('')).toMatchObject({ code: 2, err: expect.stringContaining('Use leases:') as string });
  });

  it('suggests the intended flag', async () => {
    const { err } = await run('acquire a --ttl-sm 5 --endpoint a:1 --wiat 5 --xyz');
    expect(err).toContain('there is no flag --ttl-sm; did you mean --ttl-ms?');
    expect(err).toContain('there is no flag --wiat; did you mean --wait?');
    expect(err).toContain('there is no flag --endpoint; did you mean --endpoints?');
    expect(err).toMatch(/there is no flag --xyz$/m);
  });

  it('--version prints the version of the package', async () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
    expect(await run('--version')).toMatchObject({ code: 0, out: version });
  });

  it("each command's help has a single list of exit codes", async () => {
    for (const { name } of COMMANDS) expect((await run(`${name} --help`)).out.match(/Exit codes/g)).toHaveLength(1);
    expect((await run('get --help')).out).toContain('0 success, whether the domain is held or free');
    expect((await run('start --help')).out).toContain(
      '1 the data directory was rejected, or the other members rejected this node',
    );
  });

  it('--json after -- belongs to the command that is run', async () => {
    const result = await run('get a -- --json');
    expect(result).toMatchObject({ code: 2, out: '' });
    expect((await run('run a --timeout-ms 100 --endpoints 127.0.0.1:1 -- x --json')).out).toBe('');
  });

  it('reads an argument after -- as an operand', async () => {
    const result = await run('get -- -x', withoutSlots(domainAnswer('-x' as Domain)));
    expect(result.calls[0]).toEqual({ type: 'get', domain: '-x', freshness: 'linearizable' });
  });

  it.each(COMMANDS.map(({ name }) => name))('%s --help shows flags and exit codes', async (name) => {
    const result = await run(`${name} --help`);
    expect(result.code).toBe(0);
    expect(result.out).toContain('Exit codes:');
    expect(result.out).toContain(`Usage: fencepost ${name}`);
    expect(await run(`help ${name}`)).toEqual(result);
  });

  it.each(COMMANDS.map(({ name }) => name))('%s --help shows each duration once, with a unit', async (name) => {
    const { out } = await run(`${name} --help`);
    expect(out).not.toMatch(/--[a-z-]+-ms\b|^ {2}--hold /m);
    expect(out).not.toMatch(/<DURATION>[^<]*\(default\s+\d+\)/);
  });

  it('blames the arguments, and not the command, for a missing flag', async () => {
    const { err } = await run('fence migrate');
    expect(err).toMatch(/^Invalid arguments \(see fencepost fence --help\), 1 problem:\n {2}- --at is missing/);
  });

  it.each(['--older-than 1d', '--older-than-ms 5'])('names a misplaced %s as it was typed', async (flag) => {
    expect((await run(`fence show ${flag}`)).err).toContain(`${flag.replace(/ .*/, '')} applies only to prune`);
  });

  it('lists every command in --help, grouped by task', async () => {
    const { out } = await run('--help');
    for (const { name } of COMMANDS) expect(out).toContain(`  ${name}`);
    expect(out).toMatch(/^Back up and recover:\n {2}snapshot .*\n {2}recover .*\n {2}move .*\n\n/m);
    expect(out).not.toContain('Commands:');
  });

  it('rejects two different grant freezes', async () => {
    const { code, err } = await run('config check --grant-freeze 2s --hold-ms 1000');
    expect(code).toBe(2);
    expect(err).toContain('are one setting, so remove one of them');
  });
});

describe('endpoints', () => {
  it.each([
    ['default to the local cluster', '', {}, ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103']],
    ['come from the environment variable', '', { FENCEPOST_ENDPOINTS: 'a:1, b:2,a:1' }, ['a:1', 'b:2']],
    ['prefer the flag to the variable', '--endpoints c:3', { FENCEPOST_ENDPOINTS: 'a:1' }, ['c:3']],
  ])('%s', async (_, flags, environment, expected) => {
    const result = await run(`get a ${flags}`, NOTHING, { environment });
    expect(result.connects).toEqual([[expected, 10_000]]);
    expect(result.closed).toBe(1);
  });

  it('are opened with the timeout of --timeout-ms', async () => {
    expect((await run('get a --timeout-ms 250')).connects[0]?.[1]).toBe(250);
  });
});

describe('cluster errors', () => {
  it('go to standard error with their code, and the exit code is 3', async () => {
    const err = 'DISK_FULL: get: 5 bytes are free';
    expect(await run('get a', () => errorWith('DISK_FULL', '5 bytes are free'))).toMatchObject({
      code: 3,
      out: '',
      err,
    });
  });

  it.each(['UNREACHABLE', 'UNEXPECTED_ANSWER'] as const)('name the next step for %s', async (code) => {
    const { err } = await run('get a', () => errorWith(code, 'no'));
    expect(err).toMatch(/^\w+: get: no\nCheck that the nodes are running \(fencepost status\) and that --endpoints/);
  });

  it('are a JSON document with --json', async () => {
    const result = await run('get a --json');
    expect(result).toMatchObject({ code: 3, err: '' });
    expect(JSON.parse(result.out)).toEqual({
      error: { code: 'UNREACHABLE', message: 'nobody there', outcome: 'unknown' },
    });
  });

  it('count as usage errors for INVALID_REQUEST', async () => {
    expect((await run('get a', () => errorWith('INVALID_REQUEST', 'x'))).code).toBe(2);
  });
});
