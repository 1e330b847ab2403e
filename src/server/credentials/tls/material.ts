/** Validates the certificate, key and CAs of one port. The same rules apply at startup and at a reload. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { errorMessage } from '../../../base/error-message.js';
import { type NodeId, nodeUri } from '../../../base/ids.js';
import { nodesNamed } from '../../transport/peer-tls.js';
import type { FileContents } from '../../config/polled-files.js';

/** One value for each TLS file of a port. `ca` is undefined if the port does not require client certificates. */
export interface PortFiles<T> {
  readonly cert: T;
  readonly key: T;
  readonly ca: T | undefined;
}

/** The validated contents of a port's files. */
export interface TlsMaterial {
  /** The options for a listener, which creates its own context. */
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  readonly own: X509Certificate;
  readonly intermediates: readonly X509Certificate[];
  readonly authorities: readonly X509Certificate[];
}

const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[^-]*-----END \1-----/g;
/** Extended key usages, RFC 5280 4.2.1.12. */
const USAGES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };

const NOT_VALID_YET = 'is not valid before';

/** Whether a problem of {@link checkMaterial} ends by itself once the clock has moved ahead. */
export function endsWithTime(problem: string): boolean {
  return problem.includes(NOT_VALID_YET);
}

/** Returns the material of `files`, or all their problems. `member` is the node that a peer certificate must name. */
export function checkMaterial(
  files: PortFiles<FileContents>,
  member: NodeId | undefined,
): TlsMaterial | { readonly problems: readonly string[] } {
  const problems: string[] = [];
  const [own, ...intermediates] = certificatesIn(files.cert, problems);
  const key = keyIn(files.key, own === undefined ? [] : [own, ...intermediates], problems);
  const authorities = files.ca === undefined ? [] : certificatesIn(files.ca, problems);
  const rooted = authorities.some((each) => signs(each, each));
  if (files.ca !== undefined && authorities.length > 0 && !rooted)
    problems.push(`${files.ca.name} contains no self-signed root certificate: add the root of the CA`);
  if (own === undefined) return { problems };
  // The checks below would describe the CA in place of the node's own certificate.
  if (key !== undefined && isInWrongOrder([own, ...intermediates], key.parsed))
    return {
      problems: [
        ...problems,
        `${files.cert.name} is in the wrong order: put the node's own certificate first, and then its CAs`,
      ],
    };
  const chain = [own, ...intermediates];
  const unfit = [...chain.flatMap(dateProblems), ...purposeProblems(own, member)];
  if (member !== undefined && rooted && !leadsToRoot(own, intermediates, authorities))
    unfit.push('is not signed by a CA in peerCaFile: add its CA there first, on every member');
  problems.push(...unfit.map((problem) => `${files.cert.name} ${problem}`));
  if (problems.length > 0) return { problems };
  const ca = authorities.map(String);
  const options: SecureContextOptions = { cert: chain.map(String).join(''), key: key?.pem, ca, minVersion: 'TLSv1.2' };
  try {
    return { options, context: createSecureContext(options), own, intermediates, authorities };
  } catch (error) {
    return { problems: [`${files.cert.name} was rejected by OpenSSL: ${errorMessage(error)}`] };
  }
}

function textIn(file: FileContents, problems: string[]): string | undefined {
  if ('bytes' in file) return file.bytes.toString();
  problems.push(`${file.name} cannot be read: ${file.error}`);
  return undefined;
}

/** Returns all certificates or none. OpenSSL would silently load a bundle only up to the first damaged one. */
export function certificatesIn(file: FileContents, problems: string[]): X509Certificate[] {
  const text = textIn(file, problems);
  if (text === undefined) return [];
  const blocks = [...text.matchAll(PEM_BLOCK)].filter(([, label]) => label === 'CERTIFICATE');
  try {
    if (/^-/m.test(text.replace(PEM_BLOCK, ''))) problems.push(`${file.name} is truncated inside a certificate`);
    else if (blocks.length === 0) problems.push(`${file.name} contains no certificate in PEM format`);
    else return blocks.map(([block]) => new X509Certificate(block));
  } catch (error) {
    problems.push(`${file.name} contains a damaged certificate: ${errorMessage(error)}`);
  }
  return [];
}

function keyIn(
  file: FileContents,
  chain: readonly X509Certificate[],
  problems: string[],
): { readonly pem: string; readonly parsed: KeyObject } | undefined {
  const pem = textIn(file, problems);
  if (pem === undefined) return undefined;
  try {
    const parsed = createPrivateKey(pem);
    if (chain.length > 0 && !chain.some((each) => each.checkPrivateKey(parsed)))
      problems.push(`${file.name} is not the key of the certificate: replace the two together`);
    return { pem, parsed };
  } catch {
    problems.push(`${file.name} contains no private key in PEM format without a passphrase`);
    return undefined;
  }
}

function isInWrongOrder(chain: readonly X509Certificate[], key: KeyObject): boolean {
  return chain.findIndex((each) => each.checkPrivateKey(key)) > 0;
}

function dateProblems({ validFrom, validTo }: X509Certificate): string[] {
  if (Date.now() > Date.parse(validTo)) return [`expired on ${validTo}: renew it`];
  return Date.now() < Date.parse(validFrom) ? [`${NOT_VALID_YET} ${validFrom}: compare the clocks`] : [];
}

function purposeProblems(own: X509Certificate, member: NodeId | undefined): string[] {
  // Despite its type, this is undefined for a certificate that allows every usage.
  const usages = own.keyUsage as readonly string[] | undefined;
  const needed = member === undefined ? (['serverAuth'] as const) : (['serverAuth', 'clientAuth'] as const);
  const problems = needed
    .filter((usage) => usages?.includes(USAGES[usage]) === false)
    .map((usage) => `lacks the extended key usage ${usage}`);
  if (member !== undefined && !nodesNamed(own.subjectAltName).includes(member))
    problems.push(`does not name node ${member}: it needs the subject alternative name URI:${nodeUri(member)}`);
  return problems;
}

/** Whether signatures lead from `leaf` to a root among `authorities`. Only OpenSSL, which checks more, admits a connection. */
export function leadsToRoot(
  leaf: X509Certificate,
  intermediates: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): boolean {
  const issuers = [...intermediates.filter(({ ca }) => ca), ...authorities];
  const reached = new Set([leaf]);
  // The loop also visits what it adds.
  for (const each of reached) for (const issuer of issuers) if (signs(issuer, each)) reached.add(issuer);
  return authorities.some((each) => reached.has(each) && signs(each, each));
}

/** Whether `issuer` has signed `certificate`. */
export function signs(issuer: X509Certificate, certificate: X509Certificate): boolean {
  try {
    return certificate.issuer === issuer.subject && certificate.verify(issuer.publicKey);
  } catch {
    // A damaged key, or one with an unknown algorithm, must not crash a running node.
    return false;
  }
}
