/** Validates the text of an access file. No message quotes a value, because a token may stand where its hash belongs. */
import { z } from 'zod';
import { withoutBearerTokens } from '../../base/bearer-token.js';
import { prefixProblem } from '../../base/domain.js';
import { errorMessage } from '../../base/error-message.js';
import { isNodeId } from '../../base/ids.js';
import { type Policy, type Roles, tokenPrincipal } from '../../server/access/policy.js';
import { MAX_SUBJECT_BYTES } from '../../server/principal.js';

/** Each check scans the prefixes of a role, and one Renew needs up to 1 000 checks. */
const MAX_PREFIXES = 100;
/** A file with more problems than this is reported only in part. */
const MAX_PROBLEMS = 20;
/** A JSON string, with its colon if it is a key, or a brace. */
const KEYS_AND_BRACES = /("(?:[^"\\]|\\.)*")(\s*:)?|[{}]/g;

const text = (isValid: (value: string) => boolean, error: string) =>
  z.custom<string>((value) => typeof value === 'string' && isValid(value), { error });

const object = <Shape extends z.ZodRawShape>(shape: Shape) =>
  z.strictObject(shape, {
    error: (issue) => {
      const fields = Object.keys(shape).join(', ');
      if (issue.code !== 'unrecognized_keys') return `must be an object; its fields are ${fields}`;
      return `has the unknown field ${JSON.stringify(issue.keys[0]?.slice(0, 80))}; its fields are ${fields}`;
    },
  });

const prefixes = z
  .array(
    text(
      (value) => prefixProblem(value) === undefined,
      'must be the start of a domain, such as "orders/": segments of [A-Za-z0-9._~:@+=-] separated by single slashes; "" matches every domain',
    ),
    { error: 'must be a list of domain prefixes' },
  )
  .max(MAX_PREFIXES, { error: `must have at most ${MAX_PREFIXES} prefixes; give the domains a common prefix` })
  .default([]);

const principal = object({
  subject: text(
    (value) => /^[\w.]+=/.test(value) && Buffer.byteLength(value) <= MAX_SUBJECT_BYTES,
    `must be a certificate subject of at most ${MAX_SUBJECT_BYTES} bytes, such as "O=Shop,CN=billing"`,
  ).optional(),
  name: text(
    // The name appears in logs and responses.
    (value) => isNodeId(value) && withoutBearerTokens(value) === value,
    'must be 1–63 characters of [A-Za-z0-9._-], and not a token',
  ).optional(),
  tokenHashes: z
    .array(
      text(
        (value) => /^sha256:[0-9a-f]{64}$/.test(value),
        'must be "sha256:" and 64 lower-case hex digits: the hash that `fencepost token create` prints, not the token',
      ),
      { error: 'must be a list of hashes' },
    )
    .optional(),
  operator: z.boolean({ error: 'must be true or false' }).default(false),
  holder: prefixes,
  reader: prefixes,
});

const file = object({ principals: z.array(principal, { error: 'must be a list of principals' }) });

/** Returns the policy that `json` describes, or its problems. */
export function parsePolicy(json: string): Policy | { readonly problems: readonly string[] } {
  const problems: string[] = [];
  // Some editors on Windows write a byte order mark.
  const policy = policyOf(principalsIn(json.replace(/^\ufeff/, ''), problems), problems);
  if (problems.length === 0) return policy;
  const more = problems.splice(MAX_PROBLEMS).length;
  if (more > 0) problems.push(`${more} more problems are not shown`);
  return { problems: problems.map(withoutBearerTokens) };
}

function principalsIn(json: string, problems: string[]): readonly z.infer<typeof principal>[] {
  let content: unknown;
  try {
    content = JSON.parse(json);
  } catch (error) {
    // The parser's own message may quote a part of a token.
    const position = /at position (\d+)/.exec(String(error))?.[1];
    const line = lineAt(json, position === undefined ? unexpectedTokenAt(json) : Number(position));
    problems.push(
      `the file is not valid JSON at line ${line}; look for a comment, or a missing or extra comma, quote or bracket`,
    );
    return [];
  }
  findRepeatedKeys(json, problems);
  const result = file.safeParse(content);
  if (result.success) return result.data.principals;
  for (const { path, message } of result.error.issues)
    problems.push(`${z.core.toDotPath(path) || 'the file'} ${message}`);
  return [];
}

/**
 * Returns the position of the first unexpected token, or the length of `json` if it has none. `JSON.parse` reports no
 * position for that error, so a binary search finds the longest start of the text that does not cause it.
 */
function unexpectedTokenAt(json: string): number {
  let [low, high] = [0, json.length];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (hasUnexpectedToken(json.slice(0, middle))) high = middle - 1;
    else low = middle;
  }
  return low;
}

function hasUnexpectedToken(json: string): boolean {
  try {
    JSON.parse(json);
    return false;
  } catch (error) {
    return errorMessage(error).startsWith('Unexpected token');
  }
}

/** `JSON.parse` keeps only the last value of a repeated key, so an edit of the first one would have no effect. */
function findRepeatedKeys(json: string, problems: string[]): void {
  const objects: Set<unknown>[] = [];
  for (const { 0: match, 1: quoted = '', 2: colon, index } of json.matchAll(KEYS_AND_BRACES)) {
    if (match === '{') objects.push(new Set());
    else if (match === '}') objects.pop();
    else if (colon !== undefined) {
      const key: unknown = JSON.parse(quoted);
      if (objects.at(-1)?.has(key) === true) {
        problems.push(`line ${lineAt(json, index)} repeats the field ${quoted.slice(0, 80)}; keep only one`);
        return;
      }
      objects.at(-1)?.add(key);
    }
  }
}

function lineAt(json: string, position: number): number {
  return json.slice(0, position).split('\n').length;
}

/** A principal may have no role or no token. Rejecting such a file would keep the rights that the edit took away. */
function policyOf(principals: readonly z.infer<typeof principal>[], problems: string[]): Policy {
  const roles = new Map<string, Roles>();
  const tokens = new Map<string, string>();
  for (const [at, { subject, name, tokenHashes, ...granted }] of principals.entries()) {
    const key = name === undefined ? subject : tokenPrincipal(name);
    const hasToken = name !== undefined;
    if (key === undefined || hasToken === (subject !== undefined) || hasToken !== (tokenHashes !== undefined)) {
      problems.push(`principals[${at}] must have either subject, or name and tokenHashes`);
      continue;
    }
    if (roles.has(key)) problems.push(`principals[${at}] repeats an earlier principal; merge the two entries`);
    roles.set(key, granted);
    for (const hash of tokenHashes ?? []) {
      if (tokens.has(hash)) problems.push(`principals[${at}] repeats a token hash; list each hash once`);
      tokens.set(hash, key);
    }
  }
  return { roles, tokens };
}
