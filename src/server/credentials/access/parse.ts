/** Validates the text of an access file. No problem quotes a value, because a token may stand where its hash belongs. */
import { z } from 'zod';
import { withoutBearerTokens } from '../../../base/bearer-token.js';
import { prefixProblem } from '../../../base/domain.js';
import { isNodeId } from '../../../base/ids.js';
import { isSpiffeId, MAX_SUBJECT_BYTES } from '../../api/access/certificate.js';
import {
  isJwtSubject,
  type Issuer,
  type ListedToken,
  type Policy,
  type Roles,
  tokenPrincipal,
} from '../../../core/replica/access/policy.js';
import { parseFile } from '../../config/file.js';
import { parseSetting } from '../../config/values.js';

/** Each check scans the prefixes of a role, and one Renew needs up to 1 000 checks. */
export const MAX_PREFIXES = 100;
/** A file with more problems than this is reported only in part. */
const MAX_PROBLEMS = 20;
/** The common attributes of a subject, as OpenSSL spells them. */
const ATTRIBUTES = ['CN', 'O', 'OU', 'C', 'ST', 'L', 'DC', 'street', 'serialNumber', 'emailAddress'];

/** A policy with the likely mistakes in its file, or the problems of an invalid file. */
export type ParsedPolicy =
  | { readonly policy: Policy; readonly warnings: readonly string[] }
  | { readonly problems: readonly string[] };

/** Records a finding about the value at `path`. */
type Report = (path: readonly PropertyKey[], message: string) => void;

const text = (isValid: (value: string) => boolean, error: string) =>
  z.custom<string>((value) => typeof value === 'string' && value.isWellFormed() && isValid(value), { error });

const object = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject(shape, {
    error: (issue) => {
      const fields = Object.keys(shape).join(', ');
      if (issue.code !== 'unrecognized_keys') return `must be an object; its fields are ${fields}`;
      return `has the unknown field ${JSON.stringify(issue.keys[0]?.slice(0, 80))}; its fields are ${fields}`;
    },
  });

/** A YAML list becomes null when its last item is deleted. That revocation must not make the file invalid. */
const list = <Item extends z.ZodType>(item: Item, what: string) =>
  z.preprocess((value) => (value === null ? [] : value), z.array(item, { error: `must be a list of ${what}` }));

const flag = z
  .preprocess((value) => parseSetting('boolean', value), z.boolean({ error: 'must be true or false' }))
  .default(false);

const token = z.preprocess(
  (value) => (typeof value === 'string' ? { hash: value } : value),
  object({
    hash: text(
      (value) => /^sha256:[0-9a-f]{64}$/.test(value),
      'must be "sha256:" and 64 lower-case hex digits: the hash that `fencepost token create` prints, not the token',
    ),
    expires: z.iso
      .datetime({ offset: true, error: 'must be a time with seconds and a zone, such as "2030-01-31T12:00:00Z"' })
      .optional(),
  }),
);

const prefixes = list(
  text(
    (value) => prefixProblem(value) === undefined,
    'must be the start of a domain, such as "orders/": segments of [A-Za-z0-9._~:@+=-] separated by single slashes; "" matches every domain',
  ),
  'domain prefixes',
)
  .refine(({ length }) => length <= MAX_PREFIXES, {
    error: `must have at most ${MAX_PREFIXES} prefixes; give the domains a common prefix`,
  })
  .default([]);

/** Whether the name of a principal is the subject of a certificate. */
export const isCertificateSubject = (value: string): boolean => /^[\w.]+=/.test(value);
const JWT_PRINCIPAL = /^jwt:([\w.-]+):(.*)$/;
/** For a value that appears in logs or responses. */
const isPublic = (value: string): boolean => value !== '' && withoutBearerTokens(value) === value;

const shortName = text(
  (value) => isNodeId(value) && isPublic(value),
  'must be 1–63 characters of [A-Za-z0-9._-], and not a token',
);
const filePath = text(
  (value) => isPublic(value) && !/[\n{]/.test(value),
  'must be the path of a file, not its contents',
).optional();

const issuer = object({
  name: shortName,
  issuer: text(
    isPublic,
    'must be the "iss" claim of its tokens, such as "https://kubernetes.default.svc.cluster.local"',
  ),
  audience: text(isPublic, 'must be the "aud" claim of the tokens for this cluster, such as "fencepost"'),
  jwksFile: filePath,
  jwksUrl: text(
    (value) => isPublic(value) && /^https:\/\/[^/\\@]+(\/|$)/i.test(value) && URL.canParse(value),
    'must be an https address without a user name',
  ).optional(),
  caFile: filePath,
  tokenFile: filePath,
});

/** The start that all subjects of an issuer share: a trust domain, that of Kubernetes, or a kind such as `repo:`. */
const COMMON_START = /^(\w+:\/\/[^/]*|system:serviceaccount:|[^:/]*)/;

/** Anyone can get a token from a public issuer such as GitHub, so a prefix must name a whole owner. */
function isSubjectPrefix(value: string): boolean {
  const start = isSpiffeId(`${value}x`) ? value : JWT_PRINCIPAL.exec(value)?.[2];
  if (!isJwtSubject(start) || start.includes('*')) return false;
  const ownerWithSeparator = start.replace(COMMON_START, '');
  return /[^:/][:/]$/.test(ownerWithSeparator);
}

const principal = object({
  subject: text(
    (value) =>
      Buffer.byteLength(value) <= MAX_SUBJECT_BYTES &&
      (isCertificateSubject(value) || isSpiffeId(value) || isJwtSubject(JWT_PRINCIPAL.exec(value)?.[2])),
    `must be a certificate subject of at most ${MAX_SUBJECT_BYTES} bytes, such as "O=Shop,CN=billing", or "spiffe://DOMAIN/PATH", or "jwt:ISSUER_NAME:SUB"`,
  ).optional(),
  name: shortName.optional(),
  tokenHashes: list(token, 'hashes').optional(),
  operator: flag,
  backup: flag,
  holder: prefixes,
  reader: prefixes,
  subjectPrefix: text(
    isSubjectPrefix,
    'must name an owner, end with ":" or "/", and have no *, such as "jwt:ISSUER_NAME:repo:OWNER/", "jwt:ISSUER_NAME:system:serviceaccount:NAMESPACE:" or "spiffe://DOMAIN/PATH/"',
  ).optional(),
});

const file = object({ principals: list(principal, 'principals'), issuers: list(issuer, 'issuers').default([]) });

type Contents = z.infer<typeof file>;

/** Parses the access file with the name `name`. Each problem and warning begins with its position. */
export function parsePolicy(name: string, bytes: Buffer): ParsedPolicy {
  const parsed = parseFile(name, bytes, 'the form {"principals": []}');
  if ('problem' in parsed) return { problems: shown([parsed.problem]) };
  const problems = [...parsed.repetitions];
  const warnings: string[] = [];
  const into =
    (findings: string[]): Report =>
    (path, message) => {
      // Finding a position takes a pass over the file.
      const located = path.length > 0 && findings.length < MAX_PROBLEMS;
      const listed = parsed.entries.find(({ key }) => key === path[0]);
      const position = located ? listed?.locate(path.slice(1).filter((key) => typeof key !== 'symbol')) : undefined;
      findings.push(`${position ?? name}: ${z.core.toDotPath(path) || 'the file'} ${message}`);
    };
  const { data, error } = file.safeParse(Object.fromEntries(parsed.entries.map(({ key, value }) => [key, value])));
  for (const { path, message } of error?.issues ?? []) into(problems)(path, message);
  const contents = data ?? { principals: [], issuers: [] };
  const policy = policyOf(contents, into(problems));
  checkIssuers(contents.issuers, into(problems));
  findMistakes(contents, into(warnings));
  return problems.length > 0 ? { problems: shown(problems) } : { policy, warnings: shown(warnings) };
}

/** Whether a valid file has an entry with `name`. */
export function listsTokenName(parsed: ParsedPolicy, name: string): boolean {
  return 'policy' in parsed && parsed.policy.roles.has(tokenPrincipal(name));
}

/** Returns the prefixes of the holder role that a valid file gives the entry with `name`. */
export function holderPrefixesOf(parsed: ParsedPolicy, name: string): readonly string[] {
  return ('policy' in parsed ? parsed.policy.roles.get(tokenPrincipal(name))?.holder : undefined) ?? [];
}

function shown(findings: readonly string[]): string[] {
  const more = findings.length - MAX_PROBLEMS;
  const first = findings.slice(0, MAX_PROBLEMS).map(withoutBearerTokens);
  return more > 0 ? [...first, `${more} more problems are not shown`] : first;
}

function checkIssuers(issuers: readonly Issuer[], reject: Report): void {
  for (const [at, entry] of issuers.entries()) {
    if ((entry.jwksFile === undefined) === (entry.jwksUrl === undefined))
      reject(['issuers', at], 'must have either jwksFile or jwksUrl');
    else if (entry.jwksUrl === undefined && (entry.caFile ?? entry.tokenFile) !== undefined)
      reject(['issuers', at], 'has caFile or tokenFile, which only jwksUrl uses; remove them');
    for (const field of ['name', 'issuer'] as const)
      if (issuers.findIndex((other) => other[field] === entry[field]) < at)
        reject(['issuers', at, field], 'repeats that of an earlier issuer; each needs its own');
  }
}

function findMistakes({ principals, issuers }: Contents, warn: Report): void {
  for (const [at, entry] of principals.entries()) {
    const field = entry.subjectPrefix === undefined ? 'subject' : 'subjectPrefix';
    const subject = entry[field] ?? '';
    const [, issuerName, sub] = JWT_PRINCIPAL.exec(subject) ?? [];
    // This is no error, because the removal of an issuer is a revocation.
    if (issuerName !== undefined && !issuers.some(({ name }) => name === issuerName))
      warn(['principals', at, field], 'matches no token, because issuers has no entry with the name after "jwt:"');
    if (sub?.includes('*') === true)
      warn(['principals', at, 'subject'], 'has a *, which is no wildcard; list each subject, or use subjectPrefix');
    if (isCertificateSubject(subject) && !canMatch(subject))
      warn(
        ['principals', at, 'subject'],
        'matches no certificate; write it as a denial shows it, such as O=Shop\\, Inc.,CN=billing: the same letter case, commas without spaces between the parts, and a backslash before any of ,+;<>" in a value',
      );
  }
}

/** Whether `subject` has the form in which OpenSSL prints one. Other tools use other separators and attribute names. */
function canMatch(subject: string): boolean {
  return subject
    .replace(/\\./g, '_')
    .split(/,| \+ /)
    .every((part) => {
      const [, name, value = ''] = /^([\w.]+)=([^+;<>"]*)$/.exec(part) ?? [];
      if (name === undefined || /^ | $|\/(?:CN|OU?)=/.test(value) || /^[ES]$/i.test(name)) return false;
      return ATTRIBUTES.every((known) => known === name || known.toLowerCase() !== name.toLowerCase());
    });
}

/** A principal may have no role or no token. Rejecting such a file would keep the rights that the edit took away. */
function policyOf({ principals, issuers }: Contents, reject: Report): Policy {
  const roles = new Map<string, Roles>();
  const prefixRoles = new Map<string, Roles>();
  const tokens = new Map<string, ListedToken>();
  for (const [at, { subject, subjectPrefix, name, tokenHashes, ...granted }] of principals.entries()) {
    const key = name === undefined ? (subject ?? subjectPrefix) : tokenPrincipal(name);
    const names = [subject, subjectPrefix, name].filter((each) => each !== undefined);
    const lacksNameOrHashes = (name === undefined) !== (tokenHashes === undefined);
    if (key === undefined || names.length > 1 || lacksNameOrHashes) {
      reject(['principals', at], 'must have either subject, or name and tokenHashes, or subjectPrefix');
      continue;
    }
    const entries = subjectPrefix === undefined ? roles : prefixRoles;
    if (entries.has(key)) reject(['principals', at], 'repeats an earlier principal; merge the two entries');
    entries.set(key, granted);
    for (const { hash, expires } of tokenHashes ?? []) {
      if (tokens.has(hash)) reject(['principals', at], 'repeats a token hash; list each hash once');
      tokens.set(hash, { principal: key, expiresAt: expires === undefined ? Infinity : Date.parse(expires) });
    }
  }
  return { roles, tokens, issuers, ...(prefixRoles.size > 0 && { prefixRoles }) };
}
