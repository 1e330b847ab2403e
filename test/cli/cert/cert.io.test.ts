/** Tests `fencepost cert` and the TLS flags. `test/suites/end-to-end/node/tls.full.process.test.ts` runs nodes with such certificates. */
import { X509Certificate } from 'node:crypto';
import { appendFileSync, chmodSync, chownSync, cpSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { NOTHING, run } from '../kit.js';

async function filled() {
  const folder = temporaryFolder();
  const again = () => run('cert --dir . --node n1=localhost,127.0.0.1,::1 --client app', NOTHING, { folder });
  expect(await again()).toMatchObject({
    code: 0,
    out: expect.stringContaining('--peer-key-file n1/peer-key.pem') as string,
  });
  return {
    folder,
    resend: again,
    read: (name: string) => new X509Certificate(readFileSync(join(folder, `${name}.pem`))),
  };
}

describe('fencepost cert', () => {
  it('issues certificates for the hosts, and signs peer certificates with a separate CA', async () => {
    const { read } = await filled();
    expect(read('n1/server').subjectAltName).toBe('DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1');
    const issued = ['n1/server', 'app/client', 'n1/peer'].map(read);
    expect(issued.map((each) => each.verify(read('app/ca').publicKey))).toEqual([true, true, false]);
    expect(issued.map((each) => each.verify(read('n1/peer-ca').publicKey))).toEqual([false, false, true]);
    expect(issued.map(({ ca }) => ca)).toEqual([false, false, false]);
  });

  it('keeps the CA on a second run, reissues certificates, and makes keys readable only by their owner', async () => {
    const { folder, resend: again, read } = await filled();
    const [authority, client] = [read('ca/ca'), read('app/client')];
    chmodSync(join(folder, 'app/client-key.pem'), 0o644);
    await again();
    expect(read('app/client').serialNumber).not.toBe(client.serialNumber);
    expect(read('app/client').verify(authority.publicKey)).toBe(true);
    const keys = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.includes('-key'));
    expect(keys.map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual(Array(5).fill(0o600));
  });

  it('does not replace a CA whose key is missing', async () => {
    const { folder, resend: again, read } = await filled();
    const { serialNumber } = read('ca/ca');
    rmSync(join(folder, 'ca/ca-key.pem'));
    expect(await again()).toMatchObject({
      code: 2,
      err: expect.stringContaining('ca-key.pem are not a valid CA') as string,
    });
    expect(read('ca/ca').serialNumber).toBe(serialNumber);
  });

  it.each(['a file is missing', 'trust a different one'])('renews nothing with a wrong CA: %s', async (cause) => {
    const { folder, resend: again, read } = await filled();
    const { serialNumber } = read('n1/server');
    rmSync(join(folder, 'ca'), { recursive: true });
    if (cause !== 'a file is missing')
      cpSync(join((await filled()).folder, 'ca'), join(folder, 'ca'), { recursive: true });
    expect(await again()).toMatchObject({ code: 2, err: expect.stringContaining(cause) as string });
    expect(read('n1/server').serialNumber).toBe(serialNumber);
  });

  it("keeps another CA's root and certificate", async () => {
    const [{ folder, resend: again, read }, other] = [await filled(), await filled()];
    appendFileSync(join(folder, 'n1/ca.pem'), other.read('ca/ca').toString());
    cpSync(join(other.folder, 'n1/server.pem'), join(folder, 'n1/server.pem'));
    expect((await again()).err).toContain('server.pem is from another CA and was not renewed');
    expect(read('n1/server').serialNumber).toBe(other.read('n1/server').serialNumber);
    expect(readFileSync(join(folder, 'n1/ca.pem'), 'utf8').match(/BEGIN/g)).toHaveLength(2);
  });

  it("keeps a key's owner and its group's access", async (context) => {
    context.skip(process.getuid?.() !== 0, 'needs root');
    const { folder, resend: again } = await filled();
    const key = join(folder, 'n1/peer-key.pem');
    chownSync(key, 1234, 2345);
    chmodSync(key, 0o640);
    await again();
    expect(statSync(key)).toMatchObject({ uid: 1234, gid: 2345, mode: 0o100640 });
  });

  it('lists every problem and writes nothing', async () => {
    const folder = temporaryFolder();
    const { code, err } = await run('cert --node n1 --node n2=a:7101 --client .. --client ca --client n2', NOTHING, {
      folder,
    });
    expect(err).toMatch(/6 problems.*--dir.*ID=HOST.*without a port.*"\.\.".*directory of the CAs.*n2 is named twice/s);
    expect([code, readdirSync(folder)]).toEqual([2, []]);
  });
});

describe('the TLS flags of a command', () => {
  it('override their environment variables, and each error names its source', async () => {
    const { folder } = await filled();
    const environment = { FENCEPOST_CA_FILE: 'app/ca.pem', FENCEPOST_CERT_FILE: '' };
    const { code, err, connects } = await run('status --ca-file none.pem', NOTHING, { folder, environment });
    expect(err).toMatch(
      /--ca-file \(.*none.pem\) cannot be read.*FENCEPOST_CERT_FILE \(\) cannot.*--key-file go together/s,
    );
    expect([code, connects]).toEqual([2, []]);
  });
});
