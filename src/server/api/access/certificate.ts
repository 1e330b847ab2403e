/** Finds the name that a verified client certificate gives to its principal. */
import { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';

/** The name is stored with every lease and request of its client, so its size is limited. */
export const MAX_SUBJECT_BYTES = 512;

/** The names in a certificate. */
interface CertificateNames {
  /** As `O=Shop,CN=billing`, in certificate order. Escaped commas keep it unambiguous. */
  readonly subject: string;
  /** The first URI with the scheme `spiffe`. */
  readonly spiffeId: string | undefined;
  /** Whether the certificate is a workload's X509-SVID: a leaf whose only URI is a valid id. */
  readonly isSvid: boolean;
}

const known = new WeakMap<PeerCertificate, CertificateNames>();

/** Whether `text` is the SPIFFE id of a workload. It has no `=`, so no subject equals it. */
export function isSpiffeId(text: string): boolean {
  return /^spiffe:\/\/[a-z0-9._-]+(\/(?!\.\.?(\/|$))[\w.-]+)+$/.test(text);
}

function namesIn(certificate: PeerCertificate): CertificateNames {
  let names = known.get(certificate);
  if (names === undefined) known.set(certificate, (names = parse(new X509Certificate(certificate.raw))));
  return names;
}

/** Returns the name of the principal. A SPIFFE id comes first, because SPIRE gives all workloads one subject. */
export function principalIn(certificate: PeerCertificate): string {
  const { subject, spiffeId } = namesIn(certificate);
  return spiffeId ?? subject;
}

/** Returns the reason why a client certificate cannot identify a principal, or undefined if it can. */
export function principalProblem(certificate: PeerCertificate): string | undefined {
  const { spiffeId, isSvid } = namesIn(certificate);
  const byId = spiffeId !== undefined;
  if (byId && !isSvid)
    return 'its certificate is not an X509-SVID, which is no CA and has one URI of the form spiffe://DOMAIN/PATH';
  const bytes = Buffer.byteLength(principalIn(certificate));
  if (bytes > 0 && bytes <= MAX_SUBJECT_BYTES) return undefined;
  return `the ${byId ? 'SPIFFE id' : 'subject'} of its certificate has ${bytes} bytes; it identifies the client and must have 1 to ${MAX_SUBJECT_BYTES}`;
}

function parse(certificate: X509Certificate): CertificateNames {
  // Despite its type, this is undefined for an empty subject.
  const lines = certificate.subject as string | undefined;
  // No log entry may contain U+FFFD, so it is escaped as RFC 4514 escapes any character.
  const subject = lines?.replaceAll('\n', ',').replaceAll('\ufffd', '\\EF\\BF\\BD') ?? '';
  // Node.js quotes an unusual name and escapes its commas, so one name cannot pose as two.
  const altNames = (certificate.subjectAltName ?? '').split(', ');
  const uris = altNames.flatMap((name) => /^URI:(.*)/.exec(name)?.[1] ?? []);
  const spiffeId = uris.find((uri) => /^"?spiffe:/i.test(uri));
  return { subject, spiffeId, isSvid: uris.length === 1 && isSpiffeId(spiffeId ?? '') && !certificate.ca };
}
