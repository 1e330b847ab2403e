/** The way to the receiver: an outbound proxy, and a client certificate. No error quotes a proxy's password. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { createSecureContext } from 'node:tls';
import type { Dispatcher } from 'undici';
import { codeOf } from '../admin/resource-error.js';
import type { OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';

const PROXY_VARIABLE = 'FENCEPOST_WEBHOOK_PROXY';
const CERT_FLAG = 'post-cert-file';
const KEY_FLAG = 'post-key-file';

export const ROUTE_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'proxy',
    value: 'URL',
    about: `with run: post through this proxy (default: ${PROXY_VARIABLE}; HTTPS_PROXY is used only if NODE_USE_ENV_PROXY=1)`,
  },
  { flag: CERT_FLAG, value: 'FILE', about: 'with run: client certificate to present to the receiver' },
  {
    flag: KEY_FLAG,
    value: 'FILE',
    about: 'with run: private key of the certificate that is presented to the receiver',
  },
];

type Proxy =
  | { readonly kind: 'none'; readonly ignoredVariable: string | undefined }
  | { readonly kind: 'given'; readonly url: string }
  | { readonly kind: 'environment'; readonly url: string; readonly noProxy: string };

export interface Route {
  readonly proxy: Proxy;
  readonly identity: { readonly cert: Buffer; readonly key: Buffer } | undefined;
}

export function readRoute(input: Input, io: Io, receiverUrl: string): Route {
  const usesTls = URL.canParse(receiverUrl) && new URL(receiverUrl).protocol === 'https:';
  return { proxy: readProxy(input, io, usesTls), identity: readIdentity(input, io, usesTls) };
}

function readProxy(input: Input, { environment }: Io, usesTls: boolean): Proxy {
  const given = input.text('proxy') ?? environment[PROXY_VARIABLE] ?? '';
  if (given !== '') {
    checkProxy(input, input.has('proxy') ? '--proxy' : PROXY_VARIABLE, given);
    return { kind: 'given', url: given };
  }
  // As in Node, a name in lower case wins even if it is empty.
  const names = usesTls ? ['https_proxy', 'http_proxy'] : ['http_proxy'];
  const spelt = names.map((name) => (environment[name] === undefined ? name.toUpperCase() : name));
  const variable = spelt.find((name) => (environment[name] ?? '') !== '');
  // Many hosts set these variables for other programs, and their proxy may not reach an internal receiver.
  if (variable === undefined || !asksForEnvironmentProxy(environment))
    return { kind: 'none', ignoredVariable: variable };
  const url = environment[variable] ?? '';
  checkProxy(input, variable, url);
  return { kind: 'environment', url, noProxy: environment['no_proxy'] ?? environment['NO_PROXY'] ?? '' };
}

/** Reads the switches of newer versions of Node. The last flag wins over the variable. */
function asksForEnvironmentProxy(environment: Io['environment']): boolean {
  const nodeFlags = [...(environment['NODE_OPTIONS'] ?? '').split(/\s+/), ...process.execArgv];
  const flag = nodeFlags.findLast((each) => each === '--use-env-proxy' || each === '--no-use-env-proxy');
  return flag === undefined ? environment['NODE_USE_ENV_PROXY'] === '1' : flag === '--use-env-proxy';
}

function checkProxy(input: Input, source: string, text: string): void {
  if (!isProxyUrl(text))
    input.addProblem(`${source} must be a URL such as http://USER:PASSWORD@proxy:3128, with special characters as %XX`);
}

function isProxyUrl(text: string): boolean {
  try {
    const { protocol, username, password, pathname, search, hash } = new URL(text);
    // This throws for a stray percent sign.
    decodeURIComponent(`${username}:${password}`);
    const isOrigin = ['', '/'].includes(pathname + search + hash);
    return isOrigin && ['http:', 'https:', 'socks:', 'socks5:'].includes(protocol);
  } catch {
    return false;
  }
}

function readIdentity(input: Input, io: Io, usesTls: boolean): Route['identity'] {
  if (input.has(CERT_FLAG) !== input.has(KEY_FLAG)) input.addProblem(`give both --${CERT_FLAG} and --${KEY_FLAG}`);
  if (input.has(CERT_FLAG) && !usesTls) input.addProblem(`--${CERT_FLAG} needs a receiver that starts with https://`);
  const cert = readFile(input, io, CERT_FLAG);
  const key = readFile(input, io, KEY_FLAG);
  if (cert === undefined || key === undefined) return undefined;
  try {
    createSecureContext({ cert, key });
    const { validTo } = new X509Certificate(cert);
    if (Date.parse(validTo) < Date.now()) input.addProblem(`--${CERT_FLAG} expired on ${validTo}: renew it`);
  } catch (error) {
    input.addProblem(
      `--${CERT_FLAG} and --${KEY_FLAG} must hold a certificate and its unencrypted key as PEM (${codeOf(error)})`,
    );
  }
  return { cert, key };
}

function readFile(input: Input, io: Io, flag: string): Buffer | undefined {
  const path = input.text(flag);
  try {
    return path === undefined ? undefined : readFileSync(resolve(io.folder, path));
  } catch (error) {
    input.addProblem(`--${flag} cannot be read (${codeOf(error)}): give the path of a PEM file`);
    return undefined;
  }
}

/** Node's `fetch` takes no certificate, and rejects the ports that browsers block. */
export async function openRoute({ proxy, identity }: Route): Promise<Dispatcher> {
  // The library is large, and no other command needs it.
  const { Agent, EnvHttpProxyAgent, ProxyAgent } = await import('undici');
  const tls = { ...identity };
  switch (proxy.kind) {
    case 'none':
      return new Agent({ connect: tls });
    case 'given':
      // Many proxies allow a tunnel only to port 443, so plain HTTP goes without one.
      return new ProxyAgent({ uri: proxy.url, requestTls: tls, proxyTunnel: false });
    case 'environment':
      return new EnvHttpProxyAgent({
        httpProxy: proxy.url,
        httpsProxy: proxy.url,
        noProxy: proxy.noProxy,
        connect: tls,
      });
  }
}

/** Names the proxy for an error message, because a bare address looks like the receiver's. */
export function proxyNote({ proxy }: Route): string | undefined {
  if (proxy.kind === 'none') return undefined;
  const note = `requests go through the proxy ${new URL(proxy.url).host}`;
  return proxy.kind === 'environment' && proxy.noProxy !== '' ? `${note}, unless NO_PROXY matches` : note;
}
