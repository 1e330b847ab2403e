/** The settings and the headers of a Standard Webhook (https://www.standardwebhooks.com). No error quotes a secret. */
import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { isLoopback } from '../../base/address.js';
import { codeOf } from '../admin/resource-error.js';
import type { StoredMessage } from '../../guard/postgres/outbox.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';

const URL_VARIABLE = 'FENCEPOST_WEBHOOK_URL';
const SECRET = { flag: 'secret-file', variable: 'FENCEPOST_WEBHOOK_SECRET' };
const AUTHORIZATION = { flag: 'authorization-file', variable: 'FENCEPOST_WEBHOOK_AUTHORIZATION' };
const KEY_BYTES = { min: 24, max: 64 };

export const WEBHOOK_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'post',
    value: 'URL',
    about: `with run: the URL of the receiver, to which the messages are posted (default: ${URL_VARIABLE})`,
  },
  {
    flag: SECRET.flag,
    value: 'FILE',
    about: `with run: sign the messages with each secret (whsec_…) in this file (default: the secrets in ${SECRET.variable})`,
  },
  {
    flag: AUTHORIZATION.flag,
    value: 'FILE',
    about: `with run: send the line in this file as the Authorization header (default: the value of ${AUTHORIZATION.variable})`,
  },
];

export interface Webhook {
  readonly url: string;
  readonly keys: readonly Buffer[];
  readonly authorization: string | undefined;
}

export function readWebhook(input: Input, io: Io): Webhook {
  const secret = readSecret(input, io, SECRET);
  const keys = secret?.text.split(/\s+/).map(keyOf) ?? [];
  if (secret !== undefined && keys.some(({ length }) => length < KEY_BYTES.min || length > KEY_BYTES.max))
    input.addProblem(
      `${secret.source} must hold whsec_ and ${KEY_BYTES.min} to ${KEY_BYTES.max} bytes in base64; ` +
        'create a secret with echo "whsec_$(openssl rand -base64 32)"',
    );
  const header = readSecret(input, io, AUTHORIZATION);
  if (header !== undefined && !/^[ -~]+$/.test(header.text))
    input.addProblem(`${header.source} must hold one line of ASCII, such as Bearer TOKEN`);
  const url = readUrl(input, io);
  if (header !== undefined && isRemotePlaintext(url))
    input.addProblem(`${header.source} would cross the network in clear: post to an https:// URL, or to this machine`);
  return { url, keys, authorization: header?.text };
}

function isRemotePlaintext(text: string): boolean {
  const url = URL.parse(text);
  return url?.protocol === 'http:' && !isLoopback({ host: url.hostname.replace(/^\[|\]$/g, ''), port: 0 });
}

/** A malformed secret gives an empty key. */
function keyOf(secret: string): Buffer {
  const [, base64 = ''] = /^(?:whsec_)?([A-Za-z0-9+/]+={0,2})$/.exec(secret) ?? [];
  return Buffer.from(base64, 'base64');
}

function readUrl(input: Input, io: Io): string {
  const source = input.has('post') ? '--post' : URL_VARIABLE;
  const text = input.text('post') ?? io.environment[URL_VARIABLE] ?? '';
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (text === '') input.addProblem(`--post is missing: give the receiver's URL, or set ${URL_VARIABLE}`);
  else if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    input.addProblem(`${source} must be a URL that starts with https:// or http://`);
  else if (url.username + url.password !== '')
    input.addProblem(`${source} must have no user or password: use --${AUTHORIZATION.flag}`);
  return text;
}

function readSecret(
  input: Input,
  io: Io,
  { flag, variable }: typeof SECRET,
): { text: string; source: string } | undefined {
  const path = input.text(flag);
  try {
    const text = path === undefined ? io.environment[variable] : readFileSync(resolve(io.folder, path), 'utf8');
    return text === undefined ? undefined : { text: text.trim(), source: path === undefined ? variable : `--${flag}` };
  } catch (error) {
    // The path may be the secret itself.
    input.addProblem(`--${flag} cannot be read (${codeOf(error)}): give the path of a file, or set ${variable}`);
    return undefined;
  }
}

export function headersOf({ keys, authorization }: Webhook, { id, json }: StoredMessage): Record<string, string> {
  const timestamp = String(Math.floor(Date.now() / 1_000));
  const sign = (key: Buffer): string => createHmac('sha256', key).update(`${id}.${timestamp}.${json}`).digest('base64');
  return {
    accept: '*/*',
    'content-type': 'application/json',
    'user-agent': 'fencepost-outbox',
    'idempotency-key': id,
    'webhook-id': id,
    'webhook-timestamp': timestamp,
    ...(keys.length > 0 && { 'webhook-signature': keys.map((key) => `v1,${sign(key)}`).join(' ') }),
    ...(authorization !== undefined && { authorization }),
  };
}
