/** Gives the same addresses to psql and to `--fence`, and compares where and how they connect. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { issue } from '../../../src/cli/cert/authority.js';
import { LibpqAddress } from '../../../src/cli/admin/postgres/libpq/address.js';
import { Connector } from '../../../src/cli/admin/postgres/libpq/connector.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import { startTestServer } from '../../../src/testing/index.js';
import { asClient, SERVER, TEST_CA, UNTRUSTED_CA } from '../../support/certificates.js';
import { fencepost, ROOT } from '../../support/processes/package.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { IS_ROOT, NOBODY } from '../../support/third-party/daemon.js';
import { NEWER_POSTGRES, POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';

type Variables = Record<string, string>;

const MODES = ['', 'disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'];
const HBA = `local all all trust
hostssl all tls all trust
hostnossl all plain all trust
hostssl all certified all cert
host all scram all scram-sha-256
host all clear all password
host all hashed all md5
host all postgres,either all trust
host replication all all trust`;
const WHERE = `select concat(current_setting('port'), ' ', current_database(), case when ssl then ' tls' else ' plain' end) as place
  from pg_stat_ssl where pid = pg_backend_pid()`;

describe.each(POSTGRES)('$name', (kind) => {
  describe.skipIf(kind.bin === undefined || NEWER_POSTGRES.bin === undefined)('the address of --fence', () => {
    let home: string;
    let primary: PostgresServer;
    /** It has no TLS. */
    let standby: PostgresServer;
    const at = (server: PostgresServer) => `127.0.0.1:${server.connection.port}`;
    const file = (name: string) => join(home, name);
    const tlsSettings = () => [
      'fsync=off',
      'ssl=on',
      `hba_file=${file('hba')}`,
      `ssl_cert_file=${file('server.pem')}`,
      `ssl_key_file=${file('server.key')}`,
      `ssl_ca_file=${file('ca.pem')}`,
    ];

    beforeAll(async () => {
      home = mkdtempSync(join(tmpdir(), 'fencepost-libpq-'));
      chmodSync(home, 0o777);
      const [server, client] = await Promise.all([issue(TEST_CA, SERVER), issue(TEST_CA, asClient('certified'))]);
      for (const user of ['user', 'certificate-only', 'encrypted'])
        mkdirSync(file(`${user}/.postgresql`), { recursive: true });
      const encryption = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' } as const;
      const files = {
        hba: HBA,
        'standby-hba': HBA.replace(/^hostssl.*\n/gm, ''),
        'ca.pem': TEST_CA.cert,
        'wrong.pem': UNTRUSTED_CA.cert,
        'server.pem': server.cert,
        'server.key': server.key,
        'user/.postgresql/root.crt': TEST_CA.cert,
        'user/.postgresql/postgresql.crt': client.cert,
        'user/.postgresql/postgresql.key': client.key,
        'certificate-only/.postgresql/postgresql.crt': client.cert,
        'certificate-only/.postgresql/postgresql.key': client.key,
        'encrypted/.postgresql/postgresql.crt': client.cert,
        'encrypted/.postgresql/postgresql.key': createPrivateKey(client.key).export(encryption),
      };
      for (const [name, text] of Object.entries(files))
        writeFileSync(file(name), text, { mode: name.endsWith('.key') ? 0o600 : 0o644 });
      if (IS_ROOT) chownSync(file('server.key'), NOBODY, NOBODY);
      primary = await PostgresServer.start(kind, [...tlsSettings(), `unix_socket_directories=${home}`]);
      const roles = ['tls', 'plain', 'either', 'certified'];
      await primary.pool().query(roles.map((role) => `create role ${role} login superuser`).join(';'));
      await primary.pool().query(`create role scram login password 'secret'; create role clear login password 'secret';
        set password_encryption = md5; create role hashed login password 'secret'`);
      standby = await primary.standby(['fsync=off', `hba_file=${file('standby-hba')}`]);
      return async () => {
        await Promise.all([primary, standby].map((each) => each[Symbol.asyncDispose]()));
        rmSync(home, { recursive: true });
      };
    });

    /** The newest psql is the oracle for every server, because older ones lack some parameters. */
    function byPsql(address: string, variables: Variables): string {
      const env = { PATH: process.env['PATH'], HOME: home, PGGSSENCMODE: 'disable', ...variables };
      const psql = spawnSync(join(NEWER_POSTGRES.bin ?? '', 'psql'), ['-XAtw', '-c', WHERE, address], {
        env,
        encoding: 'utf8',
      });
      return psql.status === 0 ? psql.stdout.trim() : 'fails';
    }

    async function byFence(address: string, variables: Variables) {
      const libpq = new LibpqAddress(address, { HOME: home, ...variables });
      const connector = new Connector(libpq, { folder: ROOT, timeoutMs: 60_000 }, { serverOptions: '' });
      try {
        const { connection, warning } = await connector.connect();
        return { place: String((await connection.query(WHERE))[0]?.['place']), warning };
      } catch (error) {
        return { place: 'fails', error: String(error) };
      } finally {
        connector.close();
      }
    }

    it.each(MODES)('connects like psql with sslmode=%s', async (mode) => {
      // The certificate names only the IP address.
      const hosts = [at(primary), `localhost:${primary.connection.port}`];
      const logins = [
        ...hosts.flatMap((host) => ['tls', 'plain', 'either'].map((role) => `${role}@${host}`)),
        `either@${at(standby)}`,
      ];
      const roots = [
        { query: '', variables: {} },
        ...['ca.pem', 'wrong.pem'].flatMap((name) => [
          { query: `sslrootcert=${file(name)}`, variables: {} },
          { query: '', variables: { PGSSLROOTCERT: file(name) } },
        ]),
      ];
      for (const login of logins) {
        for (const { query, variables } of roots) {
          const parameters = [mode && `sslmode=${mode}`, query].filter(Boolean).join('&');
          const address = `postgres://${login}/postgres?${parameters}`;
          const { place, warning } = await byFence(address, variables);
          const label = `${address} ${JSON.stringify(variables)}`;
          // An address that names its CA has always verified it, and TLS that can be verified comes before `allow`.
          const mayGoWithout = ['', 'allow', 'prefer'].includes(mode);
          const verified = byPsql(`postgres://${login}/postgres?sslmode=verify-ca&${query}`, variables);
          const isStricter = mayGoWithout && (query !== '' || (mode === 'allow' && verified !== 'fails'));
          expect(place, label).toBe(isStricter ? verified : byPsql(address, variables));

          const isAnonymous = place !== 'fails' && verified === 'fails' && !['', 'disable'].includes(mode);
          const hasOtherName =
            place.endsWith('tls') && query !== '' && login.includes('localhost') && mode !== 'verify-ca';
          expect(warning !== undefined, label).toBe(isAnonymous || hasOtherName);
        }
      }
    });

    it.each(['require', 'verify-ca'])('lets no other command skip the host name with sslmode=%s', async (mode) => {
      const connectTo = async (host: string) => {
        const address = new LibpqAddress(`postgres://tls@${host}/postgres?sslmode=${mode}`, {
          HOME: home,
          PGSSLROOTCERT: file('ca.pem'),
        });
        const connector = new Connector(address, { folder: ROOT, timeoutMs: 60_000 });
        await connector.connect().finally(() => {
          connector.close();
        });
      };
      await connectTo(at(primary));
      await expect(connectTo(`localhost:${primary.connection.port}`)).rejects.toThrow(/certificate/);
    });

    it('chooses the same host as psql', async () => {
      const dead = `127.0.0.1:${await freePort()}`;
      const lists = [[standby, primary].map(at), [primary, standby].map(at), [dead, at(standby)], [at(primary), dead]];
      const places = new Set<string>();
      for (const target of ['any', 'read-write', 'read-only', 'primary', 'standby', 'prefer-standby', 'other']) {
        for (const hosts of lists) {
          const address = `postgres://either@${hosts.join(',')}/postgres?target_session_attrs=${target}`;
          const { place } = await byFence(address, {});
          expect(place, address).toBe(byPsql(address, {}));
          places.add(place);
        }
      }
      expect(places.size).toBe(3);
    });

    it('reads the other forms and the variables like psql', async () => {
      const silent = await TcpProxy.start(primary.connection.port);
      onTestFinished(() => silent.close());
      silent.silence();
      const ports = `${standby.connection.port},${primary.connection.port}`;
      const { port } = primary.connection;
      const forms: [string, Variables?][] = [
        [`postgresql://either@/postgres?host=127.0.0.1,localhost&port=${ports}&target_session_attrs=primary`],
        [
          'postgres://either@/postgres',
          { PGHOST: '127.0.0.1,127.0.0.1', PGPORT: ports, PGTARGETSESSIONATTRS: 'read-write' },
        ],
        [`postgres://either@${silent.address},${at(primary)}/postgres?connect_timeout=2`],
        [`postgres://either@${encodeURIComponent(home)}:${port}/postgres?sslmode=verify-full`],
        [`postgres:///postgres?user=either&host=${home}&port=${port}`],
        ['postgres://either@127.0.0.1?dbname=template1', { PGPORT: String(port), PGSSLMODE: 'disable' }],
        [`postgres://certified@${at(primary)}/postgres?sslmode=verify-full`, { HOME: file('user') }],
      ];
      for (const [address, variables = {}] of forms) {
        const { place, error } = await byFence(address, variables);
        expect([place, error], address).toEqual([byPsql(address, variables), undefined]);
      }
      const system = `postgres://tls@${at(primary)}/postgres?sslrootcert=system`;
      expect((await byFence(system, { SSL_CERT_FILE: file('ca.pem') })).place).toMatch(/tls$/);
      expect((await byFence(system, {})).place).toBe('fails');
    });

    const outcomes = async (address: string, variables: Variables = {}) => ({
      ours: await byFence(address, variables),
      psql: byPsql(address, variables),
    });

    it.each([
      ['channel_binding', 'PGCHANNELBINDING', ['require', 'prefer', 'required']],
      ['require_auth', 'PGREQUIREAUTH', ['scram-sha-256', 'md5,none', '!password,!none', 'none,!md5', '!passwd']],
      ['gssencmode', 'PGGSSENCMODE', ['require', 'disable']],
      ['sslcertmode', 'PGSSLCERTMODE', ['require']],
      ['requiressl', 'PGREQUIRESSL', ['1']],
    ])('logs in to an unverified server like psql with %s', async (name, variable, values) => {
      const places = new Set<string>();
      for (const server of [primary, standby]) {
        for (const role of ['scram', 'clear', 'hashed', 'either']) {
          const address = `postgres://${role}:secret@${at(server)}/postgres`;
          const forms = values.flatMap((value): [string, Variables][] => [
            [`${address}?${name}=${value}`, {}],
            [`${address}?sslmode=require`, { [variable]: value }],
            [address, { [variable]: value, HOME: file('certificate-only') }],
          ]);
          for (const form of forms) {
            const { ours, psql } = await outcomes(...form);
            expect(ours.place, JSON.stringify(form)).toBe(psql);
            places.add(psql);
          }
        }
      }
      expect([places.has('fails'), places.size > 1]).toEqual([true, true]);
    });

    it('takes no verified certificate in place of channel binding', async () => {
      const query = `sslmode=require&sslrootcert=${file('ca.pem')}&channel_binding=require`;
      const login = (role: string, host = at(primary)) =>
        byFence(`postgres://${role}:secret@${host}/postgres?${query}`, {});
      const place = `${primary.connection.port} postgres tls`;
      expect(await login('scram')).toEqual({ place, warning: undefined });
      expect((await login('clear')).place).toBe('fails');
      expect((await login('clear', `localhost:${primary.connection.port}`)).place).toBe('fails');
    });

    it('checks the peer of a socket, the version of TLS and the client certificate like psql', async () => {
      await using old = await PostgresServer.start(kind, [...tlsSettings(), 'ssl_max_protocol_version=TLSv1.2']);
      const socket = `postgres://either@/postgres?host=${home}&port=${primary.connection.port}`;
      const minimum = (server: PostgresServer) =>
        `postgres://postgres@${at(server)}/postgres?ssl_min_protocol_version=TLSv1.3`;
      const forms: [isAccepted: boolean, string, Variables?][] = [
        [true, `${socket}&requirepeer=${IS_ROOT ? 'nobody' : userInfo().username}`],
        [false, `${socket}&requirepeer=daemon`],
        [false, socket, { PGREQUIREPEER: 'no-such-user' }],
        [true, `${minimum(primary)}&sslmode=require`],
        [true, minimum(old)],
        [false, `${minimum(old)}&sslmode=require`],
        [false, `${minimum(old)}&sslmode=require&sslrootcert=${file('ca.pem')}&sslnegotiation=postgres`],
        [false, `postgres://certified@${at(primary)}/postgres?sslcertmode=disable`, { HOME: file('user') }],
      ];
      for (const [isAccepted, address, variables] of forms) {
        const { ours, psql } = await outcomes(address, variables);
        expect([ours.place, psql !== 'fails'], address).toEqual([psql, isAccepted]);
      }
    });

    it('rejects a revoked certificate, also if Node trusts its CA', async () => {
      // The shared test CA may not sign revocations.
      const openssl = (line: string) => execFileSync('openssl', line.split(' '), { cwd: home, stdio: 'pipe' });
      const create = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';
      openssl(`${create} -subj /CN=revoker -keyout revoker.key -out revoker.pem`);
      const signed = '-CA revoker.pem -CAkey revoker.key -addext subjectAltName=IP:127.0.0.1';
      openssl(`${create} -subj /CN=revoked ${signed} -keyout revoked.key -out revoked.pem`);
      mkdirSync(file('lists'));
      writeFileSync(file('index'), '');
      writeFileSync(file('ca.cnf'), '[ca]\ndefault_ca = own\n[own]\ndatabase = index\ndefault_md = sha256\n');
      const asCa = 'ca -config ca.cnf -cert revoker.pem -keyfile revoker.key';
      openssl(`${asCa} -gencrl -crldays 1 -out empty.crl`);
      openssl(`${asCa} -revoke revoked.pem`);
      openssl(`${asCa} -gencrl -crldays 1 -out lists/revoked.crl`);
      openssl('rehash lists');
      if (IS_ROOT) chownSync(file('revoked.key'), NOBODY, NOBODY);
      const files = [`ssl_cert_file=${file('revoked.pem')}`, `ssl_key_file=${file('revoked.key')}`];
      await using server = await PostgresServer.start(kind, [...tlsSettings(), ...files]);
      const address = `postgres://postgres@${at(server)}/postgres?sslmode=verify-full`;
      const trusted = { PGSSLROOTCERT: file('revoker.pem') };
      expect((await byFence(address, { ...trusted, PGSSLCRL: file('empty.crl') })).place).toMatch(/tls$/);
      await using node = await startTestServer();
      for (const list of [{ PGSSLCRL: file('lists/revoked.crl') }, { PGSSLCRLDIR: file('lists') }]) {
        expect(byPsql(address, { ...trusted, ...list })).toBe('fails');
        const env = {
          ...trusted,
          ...list,
          NODE_EXTRA_CA_CERTS: file('revoker.pem'),
          FENCEPOST_ENDPOINTS: node.endpoints.join(),
        };
        const { stderr } = await fencepost(['run', 'a', '--fence', address, '--', 'true'], { env }).result();
        expect(stderr).toContain('revoked');
      }
    });

    it('uses TLS beside an encrypted key, and beside PGSSLMODE=disable if the address has its CA', async () => {
      const address = `postgres://tls@${at(primary)}/postgres?sslrootcert=${file('ca.pem')}`;
      for (const variables of [{ HOME: file('encrypted') }, { PGSSLMODE: 'disable' }])
        expect(await byFence(address, variables)).toEqual({ place: `${primary.connection.port} postgres tls` });
      expect(await byFence(address.replace('tls@', 'plain@'), { PGSSLMODE: 'disable' })).toEqual({
        place: `${primary.connection.port} postgres plain`,
        warning: expect.stringContaining('without TLS') as string,
      });
    });

    it('offers a rejected login to no further host, and reports the reason of each host', async () => {
      const address = `postgres://tls@127.0.0.1:${await freePort()},${at(standby)},${at(primary)}/postgres`;
      expect((await byFence(address, {})).error).toMatch(/ECONNREFUSED.*no pg_hba.conf entry/);
      expect(byPsql(address, {})).toBe('fails');
    });

    it('serves the commands, of which only --fence goes without a known CA', async () => {
      await using node = await startTestServer();
      const address = `postgres://tls@${at(primary)}/postgres`;
      const command = (words: string[], variables = {}) =>
        fencepost(words, { env: { FENCEPOST_ENDPOINTS: node.endpoints.join(), HOME: home, ...variables } }).result();
      const run = (query: string, variables = {}) =>
        command(['run', 'a', '--fence', address + query, '--', 'true'], variables);

      for (const words of [
        ['fence', 'doctor'],
        ['outbox', 'run', 'mail', '--post', 'http://127.0.0.1'],
      ]) {
        expect((await command([...words, '--at', `${address}?sslmode=require`])).stderr).toContain('add sslrootcert=');
      }
      const socket = `postgres://either@/postgres?host=${home}&port=${primary.connection.port}`;
      expect((await command(['fence', 'migrate', '--at', socket])).code).toBe(0);
      expect((await command(['outbox', 'status', '--at', socket])).code).toBe(0);
      await primary.pool().query('create table stock (id int)');
      const migrate = ['fence', 'migrate', '--protect', 'stock=a', '--at', `${address}?sslrootcert=${file('ca.pem')}`];
      expect((await command(migrate)).code).toBe(0);

      expect(await run('')).toMatchObject({ code: 0, stderr: '' });
      expect(await run('?sslmode=require')).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('no trusted certificate') as string,
      });
      for (const query of ['?sslmode=verify-ca', '?sslmode=verify-full', '?ssl=true']) {
        expect(await run(query, { NODE_EXTRA_CA_CERTS: file('ca.pem') })).toMatchObject({ code: 0, stderr: '' });
        expect(await run(query)).toMatchObject({
          code: 125,
          stderr: expect.stringContaining('add sslrootcert=') as string,
        });
      }
      for (const more of [{}, { PGSSLROOTCERT: 'system' }]) {
        const variables = { NODE_EXTRA_CA_CERTS: file('ca.pem'), ...more };
        expect(await run('?sslmode=require', variables)).toMatchObject({ code: 0, stderr: '' });
      }
    });
  });
});
