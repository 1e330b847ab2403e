/** Tests the files of `fencepost deploy`. `test/suites/deploy/three-hosts.full.system.test.ts` runs a cluster from them. */
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { createAuthority } from '../../../src/cli/cert/authority.js';
import { checkNamedFiles } from '../../../src/server/credentials/named-files.js';
import { execute } from '../../support/processes/child.js';
import { fencepost } from '../../support/processes/package.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { NOTHING, run } from '../kit.js';
import { configAt, deployed, NODES } from './kit.js';

describe('the first run', () => {
  it('stores each secret once, for its owner only, and prints none', async () => {
    const { path, read, names, first } = await deployed();
    const secrets = names().filter((name) => /PRIVATE KEY|fpbt_/.test(read(name)));
    const ofNodes = NODES.flatMap((node) => [`${node}/peer-key.pem`, `${node}/server-key.pem`]);
    expect(secrets).toEqual(['admin/token', 'billing/token', 'ca/ca-key.pem', 'ca/peer-ca-key.pem', ...ofNodes]);
    expect(new Set(secrets.map(read)).size).toBe(secrets.length);
    expect(new Set(secrets.map((name) => statSync(path(name)).mode & 0o777))).toEqual(new Set([0o600]));
    expect(first.out).toMatch(/ssh -n root@c.test sh n3\/install.sh .*https:\/\/a.test:7401\//s);
    expect(first.out + first.err).not.toMatch(/fpbt_|warning/);
  });

  it('writes folders that work after a move', async () => {
    const { path } = await deployed();
    const moved = join(temporaryFolder(), "it's $here");
    mkdirSync(moved);
    for (const name of ['n2', 'billing']) renameSync(path(name), join(moved, name));
    const config = configAt(join(moved, 'n2'));
    expect(config).toMatchObject({ dataDir: join(moved, 'n2/data'), apiAddress: '0.0.0.0:7401' });
    expect(checkNamedFiles(config)).toEqual({ problems: [], warnings: [] });
    for (const shell of ['sh', 'bash']) {
      const script = '. "$1" && printenv FENCEPOST_BEARER_TOKEN_FILE';
      const { stdout } = await execute(shell, ['-euc', script, shell, join(moved, 'billing/env')], {
        cwd: path('admin'),
      });
      expect(stdout).toBe(`${moved}/billing/token\n`);
    }
  });

  it('writes a folder for which config check warns of an added CA that is not valid yet', async () => {
    const { path, edit } = await deployed();
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 86_400_000);
    const { cert } = await createAuthority('Tomorrow');
    now.mockRestore();
    edit('n1/peer-ca.pem', /$/, cert);
    const { code, err } = await run(`config check ${path('n1/node.yaml')}`);
    expect([code, err]).toEqual([0, expect.stringMatching(/warning: .*Tomorrow.* is not valid before/)]);
  });

  it('separates the ports of nodes on one host, and quotes what YAML would misread', async () => {
    const { path, first } = await deployed('--cluster 007 --node 1=localhost --node null=127.0.0.1 --node n=::1');
    expect(['1', 'null', 'n'].map((name) => configAt(path(name)))).toMatchObject([
      { cluster: '007', nodeId: '1', peerAddress: 'localhost:7201' },
      { nodeId: 'null', peerAddress: '127.0.0.1:7202' },
      { peerAddress: '[::1]:7201' },
    ]);
    expect(first.err).toContain('the loss of one host');
  });

  it('lists every problem and writes nothing', async () => {
    const folder = temporaryFolder();
    const flags = '--node n1 --node n2=0.0.0.0 --node n3=localhost --client b= --client c=c/* --client admin=a/';
    const { code, err } = await run(`deploy create --print-steps --dir a/b ${flags}`, NOTHING, { folder });
    expect(err).toMatch(
      /7 problems.*ID=HOST.*NAME=PREFIX.*"c\/\*".*--cluster is missing.*cannot dial.*cannot reach.*creates admin/s,
    );
    expect([code, readdirSync(folder)]).toEqual([2, []]);
  });
});

describe('a later run', () => {
  it('renews only the certificates, and readmits no revoked client', async () => {
    const { deploy, edit, read } = await deployed();
    for (const node of NODES) edit(`${node}/access.yaml`, / {2}- name: billing.*/s, '');
    edit('n1/node.yaml', /$/, 'autoRepair: false\n');
    edit('n1/fencepost.service', 'TasksMax=256', 'TasksMax=512');
    const files = ['peer-key', 'peer', 'server-key', 'server'];
    expect((await deploy('renew')).changed).toEqual(
      NODES.flatMap((node) => files.map((file) => `${node}/${file}.pem`)),
    );
    const root = new X509Certificate(read('billing/ca.pem'));
    expect(new X509Certificate(read('n1/server.pem')).verify(root.publicKey)).toBe(true);
  });

  it('adds a client to edited access files, without the CA keys', async () => {
    const { path, deploy, edit, read } = await deployed();
    rmSync(path('ca'), { recursive: true });
    edit('n2/access.yaml', '- billing/', '- billing/eu/ # for now');
    const { changed, err } = await deploy('add-client orders=orders/');
    expect(changed).toEqual([
      ...NODES.map((node) => `${node}/access.yaml`),
      'orders/api-endpoints',
      'orders/ca.pem',
      'orders/endpoints',
      'orders/env',
      'orders/token',
    ]);
    expect(read('n2/access.yaml')).toMatch(/billing\/eu\/ # for now.*name: orders/s);
    expect(read('orders/ca.pem')).toBe(read('billing/ca.pem'));
    expect(err).toMatch(/^warning: \S+n2\/access.yaml and \S+ have different rules[^\n]*$/);
  });

  it('lists a new node in every folder, and updates the endpoints unless they were edited', async () => {
    const { path, deploy, edit, read } = await deployed();
    edit('billing/env', /ENDPOINTS='.*/, 'ENDPOINTS=locks.test:7101');
    const { out, err } = await deploy('add-node n4=d.test');
    for (const node of ['n1', 'n4']) expect(configAt(path(node)).members).toHaveLength(4);
    expect(read('admin/endpoints')).toBe('a.test:7101\nb.test:7101\nc.test:7101\nd.test:7101\n');
    expect(read('n4/access.yaml')).toBe(read('n1/access.yaml'));
    expect(read('billing/env')).toMatch(/=locks.test:7101\n.*,d.test:7401/);
    expect(out).toContain('fencepost member add n4 d.test:7201');
    expect(err).toContain('billing/env has an edit');
  });

  it('updates and repairs the files that were saved on Windows', async () => {
    const { deploy, edit, read } = await deployed();
    for (const file of ['billing/env', 'billing/endpoints', 'n1/install.sh']) {
      edit(file, /\n/g, '\r\n');
      edit(file, /^/, '\uFEFF');
    }
    expect((await deploy('add-node n4=d.test')).err).toBe('');
    for (const file of ['env', 'endpoints']) expect(read(`billing/${file}`)).toBe(read(`admin/${file}`));
    expect(read('n1/install.sh')).toBe(read('n2/install.sh'));
  });

  it('leaves no lock behind after Ctrl-C', async () => {
    const { folder, path } = await deployed();
    // The run holds its lock while it waits for this file's writer.
    await execute('mkfifo', [path('slow')]);
    await using child = fencepost([
      'deploy',
      'restore',
      path('slow'),
      '--dir',
      folder,
      '--grant-freeze',
      '1s',
      '--print-steps',
    ]);
    await child.until('the lock', () => existsSync(path('.fencepost-lock')));
    await child.kill('SIGINT');
    expect([child.exit, existsSync(path('.fencepost-lock'))]).toEqual(['SIGINT', false]);
  });

  it('takes over the lock of a killed run', async () => {
    const { folder, path, deploy } = await deployed();
    await execute('mkfifo', [path('slow')]);
    await using child = fencepost([
      'deploy',
      'restore',
      path('slow'),
      '--dir',
      folder,
      '--grant-freeze',
      '1s',
      '--print-steps',
    ]);
    await child.until('the lock', () =>
      statSync(path('.fencepost-lock'), { throwIfNoEntry: false })?.size ? true : undefined,
    );
    await child.kill();
    expect(await deploy('renew')).toMatchObject({ code: 0, err: '' });
  });

  it('moves a node to another host', async () => {
    const { path, deploy, read } = await deployed();
    expect((await deploy('replace-host n3=d.test')).out).toContain('fencepost member replace n3 d.test:7201');
    expect(new X509Certificate(read('n3/server.pem')).checkHost('d.test')).toBe('d.test');
    expect(configAt(path('n1')).members[2]?.peerAddress).toBe('d.test:7201');
  });

  it('lists the problems of the flags and of the directory together, and changes nothing', async () => {
    const { path, deploy, edit } = await deployed();
    for (const name of ['ca', 'n3']) rmSync(path(name), { recursive: true });
    edit('n2/access.yaml', 'holder', 'holders');
    const { code, err, changed } = await deploy(
      'create --cluster other --client billing=b/ --client n1=n/ --node n4=d.test',
    );
    expect(err).toMatch(
      /belongs to.*created for billing\/.*n1 is already in use.*n3 is missing.*"holders".*not a valid CA/s,
    );
    expect([code, changed]).toEqual([2, []]);
  });

  it('changes nothing if a write fails', async () => {
    const { path, deploy } = await deployed();
    symlinkSync('nowhere/at/all', path('n4'));
    expect(await deploy('add-node n4=d.test')).toMatchObject({ code: 2, changed: [] });
  });

  it('waits for another run', async () => {
    const { deploy, read } = await deployed();
    const runs = await Promise.all([
      deploy('add-node n4=d.test'),
      deploy('add-client a=a/'),
      deploy('add-client b=b/'),
    ]);
    expect(runs.map(({ err }) => err).join()).toContain('waiting for another run');
    expect(read('n4/access.yaml').match(/name: [ab]$/gm)).toHaveLength(2);
  });
});
