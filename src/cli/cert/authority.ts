/** The certificate authority (CA) of `cert` and `deploy`. It uses ECDSA on P-256, which every gRPC library supports. */
// The X.509 library requires this module to be loaded first.
import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto';
import * as x509 from '@peculiar/x509';

/** A certificate and its private key, as PEM. */
export interface CertifiedKey {
  readonly cert: string;
  readonly key: string;
}

/** The subject and the extensions of a certificate to issue. */
export interface CertificateSpec {
  readonly commonName: string;
  readonly altNames: readonly { readonly type: 'dns' | 'ip' | 'url'; readonly value: string }[];
  readonly usages: readonly ('serverAuth' | 'clientAuth')[];
}

/** The lifetime of an issued certificate, in days. A CA is valid ten times as long. */
export const VALID_DAYS = 365;
const DAY_MS = 86_400_000;
/** Certificates are backdated by this many milliseconds, to tolerate clocks that are behind. */
const SKEW_MS = 3_600_000;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Creates a root CA. Its name gets a random suffix, so that two CAs in one bundle can be told apart. */
export async function createAuthority(name: string): Promise<CertifiedKey> {
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: [{ CN: [`${name} ${randomBytes(4).toString('hex')}`] }],
    keys,
    signingAlgorithm: ALGORITHM,
    ...validity(10 * VALID_DAYS),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return pairOf(certificate, keys.privateKey);
}

/** Generates a key and a certificate for it, signed by a CA from {@link createAuthority}. */
export async function issue(
  authority: CertifiedKey,
  { commonName, altNames, usages }: CertificateSpec,
): Promise<CertifiedKey> {
  const issuer = new x509.X509Certificate(authority.cert);
  const der = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.create({
    subject: [{ CN: [commonName] }],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    ...validity(VALID_DAYS),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...(altNames.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension([...altNames])]),
    ],
  });
  return pairOf(certificate, keys.privateKey);
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

function validity(days: number): { notBefore: Date; notAfter: Date } {
  return { notBefore: new Date(Date.now() - SKEW_MS), notAfter: new Date(Date.now() + days * DAY_MS) };
}

function pairOf(certificate: x509.X509Certificate, key: webcrypto.CryptoKey): CertifiedKey {
  return {
    // The final newline lets `cat` join certificates into a bundle.
    cert: `${certificate.toString('pem')}\n`,
    key: KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }),
  };
}
