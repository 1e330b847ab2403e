/** Identifies clients by the tokens of the issuers in the access file, and remembers the valid tokens. */
import { isDeepStrictEqual } from 'node:util';
import { failure, type Failure } from '../../../base/errors.js';
import type { JwtVerifier, Proof } from '../../api/access/identity.js';
import { type Issuer, issuerCredential, jwtPrincipal } from '../../../core/replica/access/policy.js';
import type { Log } from '../../log/log.js';
import { IssuerKeys, type KeyPorts } from './issuer-keys.js';
import { type Claims, expired, inspect, type Invalid, verify } from './verify.js';

/** The API port takes 16 KiB of headers. */
const MAX_TOKEN_BYTES = 12_288;
/** A token that has been forgotten is verified again. */
const MAX_REMEMBERED = 50_000;
/** A waiting call holds a request of up to 1 MiB from an unknown sender, so few may wait. The others retry. */
const MAX_IN_LINE = 192;
/** One sender cannot fill the line. */
const MAX_IN_LINE_BY_ADDRESS = 64;
const MAX_AWAITING_KEYS = 64;
const BUSY = failure('KEYS_UNAVAILABLE', 'too many calls wait for this node to verify their bearer tokens');

type Verdict = Proof | Failure;

/** The issuers that one node trusts. */
export class Issuers implements JwtVerifier {
  readonly #ports: KeyPorts;
  /** By the `iss` claim. */
  #trusted = new Map<unknown, IssuerKeys>();
  /** By the token's hash, the oldest first. */
  readonly #proofs = new Map<string, Proof>();
  /** The Unix times in milliseconds at which a stream may have to end. */
  readonly #expiries = new Set<number>();
  #lastInLine: Promise<unknown> = Promise.resolve();
  /** The address of each call that waits for a signature check. */
  readonly #inLine: string[] = [];
  #awaitingKeys = 0;
  #dataDir: string | undefined;

  /** `changed` is called when a proof may have lapsed. */
  constructor(log: Log, changed: () => void) {
    this.#ports = { log, changed, dataDir: () => this.#dataDir };
  }

  /** The number of issuers whose keys could not be read the last time. */
  get failing(): number {
    return [...this.#trusted.values()].filter(({ problem }) => problem !== undefined).length;
  }

  get alarm(): string | undefined {
    return [...this.#trusted.values()].flatMap(({ alarm }) => alarm ?? [])[0];
  }

  /** Replaces the issuers. An unchanged entry keeps its keys. */
  trust(issuers: readonly Issuer[]): void {
    const keysOf = (issuer: Issuer): IssuerKeys => {
      const known = this.#trusted.get(issuer.issuer);
      return known && isDeepStrictEqual(known.issuer, issuer) ? known : new IssuerKeys(issuer, this.#ports, known);
    };
    this.#trusted = new Map(issuers.map((issuer) => [issuer.issuer, keysOf(issuer)]));
  }

  /** Starts reading keys. A file that appeared in `dataDir` any earlier would make an empty directory unusable. */
  start(dataDir: string): void {
    this.#dataDir = dataDir;
    this.tick();
  }

  /** Starts the reads that are due, and reports expiries. */
  tick(): void {
    for (const keys of this.#trusted.values()) keys.tick();
    const [now, before] = [Date.now(), this.#expiries.size];
    for (const at of this.#expiries) if (at <= now) this.#expiries.delete(at);
    if (this.#expiries.size < before) this.#ports.changed();
  }

  verify(token: string, hash: string, from: string): Verdict | Promise<Verdict> {
    if (this.#trusted.size === 0) return denial({ problem: 'is a JSON Web Token, and the access file has no issuers' });
    if (token.length > MAX_TOKEN_BYTES) return denial({ problem: `has more than ${MAX_TOKEN_BYTES} bytes` });
    return this.#remembered(hash) ?? this.#verifyWithCurrentKeys(token, hash, from);
  }

  #remembered(hash: string): Proof | undefined {
    const proof = this.#proofs.get(hash);
    return proof?.lapse() === undefined ? proof : undefined;
  }

  async #verifyWithCurrentKeys(token: string, hash: string, from: string): Promise<Verdict> {
    const first = await this.#inTurn(token, hash, from);
    if (!(first instanceof IssuerKeys)) return first;
    if (this.#awaitingKeys >= MAX_AWAITING_KEYS) return BUSY;
    this.#awaitingKeys++;
    try {
      return await this.#verifyAfterRead(first, () => this.#inTurn(token, hash, from));
    } finally {
      this.#awaitingKeys--;
    }
  }

  async #verifyAfterRead(trusted: IssuerKeys, attempt: () => Promise<Verdict | IssuerKeys>): Promise<Verdict> {
    // The read in progress usually brings the key. The next one may be seconds away, which a renewal cannot spare.
    if (trusted.isReading) {
      const hasEnded = await trusted.awaitRead();
      const early = await attempt();
      if (!(early instanceof IssuerKeys)) return early;
      if (!hasEnded) return withoutKeys(early.issuer);
    }
    // Only a read that began after the call can prove that the issuer lacks the key.
    const wasRead = await trusted.demand();
    const last = await attempt();
    if (!(last instanceof IssuerKeys)) return last;
    const isCurrent = wasRead && last === trusted && last.problem === undefined && last.keys.length > 0;
    return isCurrent ? unsigned(last.issuer) : withoutKeys(last.issuer);
  }

  /** Signatures are checked one at a time, because they share a few threads with the writes to the disk. */
  async #inTurn(token: string, hash: string, from: string): Promise<Verdict | IssuerKeys> {
    const line = this.#inLine;
    if (line.length >= MAX_IN_LINE || line.filter((each) => each === from).length >= MAX_IN_LINE_BY_ADDRESS)
      return BUSY;
    line.push(from);
    const turn = this.#lastInLine.then(async () => this.#remembered(hash) ?? this.#attempt(token, hash));
    this.#lastInLine = Promise.allSettled([turn]).then(() => line.shift());
    return turn;
  }

  /** Returns the issuer's keys if none of them has signed the token. */
  async #attempt(token: string, hash: string): Promise<Verdict | IssuerKeys> {
    const claimed = await inspect(token);
    if ('problem' in claimed) return denial(claimed);
    const { iss, kid } = claimed;
    const trusted = this.#trusted.get(iss);
    if (trusted === undefined) return untrusted(iss);
    const candidates = trusted.keys.filter(({ jwk }) => kid === undefined || jwk.kid === kid);
    const claims = await verify(token, trusted.issuer, candidates);
    if (claims === undefined) return trusted;
    if ('problem' in claims) return denial(claims);
    return this.#lapse(trusted.issuer, claims) ?? this.#remember(hash, trusted.issuer, claims);
  }

  #remember(hash: string, issuer: Issuer, claims: Claims): Proof {
    const name = jwtPrincipal(issuer.name, claims.subject);
    const principal = { name, authenticated: true, credential: issuerCredential(issuer) };
    const proof: Proof = { principal, lapse: () => this.#lapse(issuer, claims) };
    for (const [oldest, { lapse }] of this.#proofs) {
      if (this.#proofs.size < MAX_REMEMBERED && lapse() === undefined) break;
      this.#proofs.delete(oldest);
    }
    this.#proofs.set(hash, proof);
    this.#expiries.add(claims.expiresAt);
    return proof;
  }

  #lapse(issuer: Issuer, { expiresAt, key }: Claims): Failure | undefined {
    if (Date.now() >= expiresAt) return denial(expired(expiresAt));
    const current = this.#trusted.get(issuer.issuer);
    if (current === undefined) return untrusted(issuer.issuer);
    // The entry was edited. The client's retry has the token verified under the new one.
    if (current.issuer !== issuer) return withoutKeys(current.issuer);
    return current.keys.some(({ material }) => material === key.material) ? undefined : unsigned(issuer);
  }
}

function denial({ problem }: Invalid): Failure {
  return failure('UNAUTHENTICATED', `the bearer token ${problem}`);
}

function unsigned({ name }: Issuer): Failure {
  return denial({ problem: `is not signed by a current key of the issuer ${name}` });
}

/** The claim is unverified, so only a harmless one is shown. The operator needs its exact spelling. */
function untrusted(iss: unknown): Failure {
  const shown = typeof iss === 'string' && /^[\w:/.-]{1,200}$/.test(iss) ? `the issuer "${iss}"` : 'an issuer';
  return denial({ problem: `is from ${shown} that the access file does not list` });
}

function withoutKeys({ name }: Issuer): Failure {
  return failure('KEYS_UNAVAILABLE', `this node does not have the current keys of the issuer ${name}`);
}
