import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { NOTHING, run } from '../kit.js';

const directory = temporaryFolder(afterAll);
const file = join(directory, 'node.yaml');
const dataDir = join(directory, 'data');

function check(args: string, lines = '', environment: Record<string, string> = {}) {
  writeFileSync(file, `cluster: orders\nnodeId: n1\ndataDir: ${dataDir}\nmembers: n1=127.0.0.1:7201\n${lines}`);
  return run(`config check ${args}`, NOTHING, { environment });
}

describe('fencepost config check', () => {
  it('prints each effective setting with its source, and creates nothing', async () => {
    const environment = { FENCEPOST_DRAIN: '2s' };
    const { code, out, err } = await check(`${file} --disk-floor 1KiB`, 'drain: 1s', environment);
    expect(code).toBe(0);
    const rows = out.split('\n').map((line) => line.split(/ +/));
    expect(rows).toContainEqual(['members', `${file}:4:1`, 'n1=127.0.0.1:7201']);
    expect(rows).toContainEqual(['drainMs', 'FENCEPOST_DRAIN', '2000']);
    expect(rows).toContainEqual(['diskFloorBytes', '--disk-floor', '1024']);
    expect(rows).toContainEqual(['floor', 'default', 'none']);
    expect(err).toBe('The configuration is valid.');
    expect(existsSync(dataDir)).toBe(false);
  });

  it('takes the flag of a duration in either spelling, but not in both', async () => {
    for (const flag of ['--drain 2s', '--drain-ms 2000']) {
      const { out } = await check(`${file} ${flag} --json`);
      expect(JSON.parse(out)).toMatchObject({ settings: { drainMs: { value: 2_000 } } });
    }
    expect((await check(`${file} --drain 2s --drain-ms 2000`)).err).toContain('not both');
  });

  it.each([
    ['--auto-repair=false', '', { autoRepair: { value: false, origin: '--auto-repair' } }],
    ['--auto-repair=on', 'autoRepair: false', { autoRepair: { value: true } }],
    ['--auto-repair', 'autoRepair: false', { autoRepair: { value: true } }],
    ['--audit-grants=no', 'auditGrants: true', { auditGrants: { value: false } }],
  ])('takes %s before the file "%s"', async (flag, lines, settings) => {
    const { out, err } = await check(`${flag} ${file} --json`, lines);
    expect(err).toBe('');
    expect(JSON.parse(out)).toMatchObject({ settings });
  });

  it.each([
    ['--auto-repair=perhaps', '--auto-repair: autoRepair must be true or false'],
    ['--auto-repair=', '--auto-repair: autoRepair must be true or false'],
    ['--auto-repair --auto-repair=false', '--auto-repair is repeated'],
    ['--auto-repair=true --auto-repair=false', '--auto-repair is repeated'],
    ['--auto-repair false', 'unexpected argument "false"'],
    ['--form=false', 'there is no flag --form'],
  ])('rejects %s', async (flags, problem) => {
    const { code, err } = await check(`${file} ${flags}`);
    expect([code, err]).toEqual([2, expect.stringContaining(problem)]);
  });

  it('prints one document with --json', async () => {
    const { out, err } = await check(`--config ${file} --json`, 'floor: 1796000000000041');
    expect(err).toBe('');
    expect(JSON.parse(out)).toMatchObject({
      settings: {
        floor: { value: '1796000000000041', source: 'file', origin: `${file}:5:1` },
        tickMs: { value: 10, source: 'default' },
      },
      warnings: [],
    });
  });

  it('reports the problems of the certificates and of the access file together', async () => {
    const { code, err } = await check(file, `clientCertFile: ${file}\nclientKeyFile: ${dataDir}\naccessFile: ${file}`);
    expect(code).toBe(2);
    expect(err).toMatch(/clientCertFile \(.*clientKeyFile \(.*accessFile \(/s);
    expect(err).not.toContain('is valid');
  });

  it('reports misspelt and repeated settings together with the problems of the access file', async () => {
    const accessFile = join(directory, 'access.yaml');
    writeFileSync(accessFile, 'principals: [{ subject: CN=a, holder: [/jobs] }]');
    const flags = `--log-level warn --log-level=info --access-file ${accessFile}`;
    const { code, err } = await check(`${file} ${flags}`, 'autoRepiar: true', { FENCEPOST_AUDIT_GRANT: 'true' });
    expect(code).toBe(2);
    expect(err).toMatch(
      /4 problems.*--log-level is repeated.*setting autoRepiar.*FENCEPOST_AUDIT_GRANT is not a setting.*must be the start of a domain/s,
    );
  });

  it('gives the remedy for a removed setting, in each source', async () => {
    const { code, err } = await check(`${file} --spiffe-ids`, 'spiffeIds: true', { FENCEPOST_SPIFFE_IDS: 'true' });
    expect(code).toBe(2);
    for (const origin of [':5:1', 'FENCEPOST_SPIFFE_IDS', '--spiffe-ids'])
      expect(err).toContain(`${origin}: spiffeIds is no longer a setting: a node now always`);
  });

  it('shows neither a pasted key nor control characters', async () => {
    const lines = 'peerKeyFile: |\n  -----BEGIN PRIVATE KEY-----\n  c2VjcmV0\nlogLevel: "\\e[2J\\x9b"';
    const { code, out, err } = await check(file, lines);
    expect({ code, out }).toEqual({ code: 2, out: '' });
    expect(err).toContain(':5:1: peerKeyFile must be the path of a file, not PEM text');
    expect(err).toContain('\\u001b[2j\\u009b');
    expect(err).not.toContain('c2VjcmV0');
  });

  it.each([
    ['config', 'the subcommand must be check'],
    ['config check a.yaml --config b.yaml', 'not both'],
    ['config check a.yaml b.yaml', 'unexpected argument "b.yaml"'],
  ])('rejects %s', async (line, problem) => {
    expect(await run(line)).toMatchObject({ code: 2, err: expect.stringContaining(problem) as string });
  });
});
