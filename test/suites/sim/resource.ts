import type { Coverage } from './coverage.js';
import type { Violation } from './observation.js';

/** A guarded operation that arrives at the resource. */
export interface Write {
  readonly domain: string;
  readonly token: number;
  readonly client: string;
  readonly incarnation: string;
  /** `advance` opens a tenure: it only raises the fence. So does a `read`, which needs a shared lease. */
  readonly kind: 'advance' | 'write' | 'read';
}

/** A write and its outcome. */
export interface WriteRecord extends Write {
  /** True time. */
  readonly at: number;
  readonly accepted: boolean;
  /** The fence before this write. */
  readonly fence: number;
}

/**
 * The fenced resource. For each domain it remembers the highest token that it has accepted, and rejects lower ones. It
 * outlives every cluster incarnation. Its record of writes is checked at the end of the run.
 */
export class Resource {
  readonly written: WriteRecord[] = [];
  readonly #fences = new Map<string, number>();
  readonly #coverage: Coverage;
  /** Called after each write has been accepted or rejected. */
  onWrite: (written: WriteRecord) => void = () => undefined;

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  /** Returns the highest accepted token, or 0 before the first write. */
  fence(domain: string): number {
    return this.#fences.get(domain) ?? 0;
  }

  /** The highest fence of any domain, or 0. */
  get highestFence(): number {
    return Math.max(0, ...this.#fences.values());
  }

  /** Checks the token, raises the fence and writes, atomically. Returns whether the write was accepted. */
  write(write: Write, at: number): boolean {
    const fence = this.fence(write.domain);
    const accepted = write.token >= fence;
    if (accepted) this.#fences.set(write.domain, write.token);
    else this.#coverage.count(write.kind === 'read' ? 'stale read rejected' : 'stale write refused');
    const written = { at, accepted, fence, ...write };
    this.written.push(written);
    this.onWrite(written);
    return accepted;
  }
}

/** Reports REREAD if two accepted reads under one token saw different data. */
export function checkReads(written: readonly WriteRecord[], coverage: Coverage): Violation[] {
  const versions = new Map<string, number>();
  const firstSeen = new Map<string, number>();
  for (const { domain, token, kind, at } of written.filter(({ accepted }) => accepted)) {
    const version = versions.get(domain) ?? 0;
    if (kind === 'write') versions.set(domain, version + 1);
    if (kind !== 'read') continue;
    const first = firstSeen.get(`${domain} ${token}`);
    if (first === undefined) firstSeen.set(`${domain} ${token}`, version);
    else if (first === version) coverage.count('read repeated');
    else return [{ code: 'REREAD', text: `${at.toFixed(1)}: ${domain} changed between two reads under ${token}` }];
  }
  return [];
}

/**
 * Reports STALE if an accepted token was lower than an earlier one, and SHARED if two clients or incarnations used one.
 * All readers count as one client.
 */
export function checkWrites(written: readonly WriteRecord[]): Violation[] {
  const highest = new Map<string, number>();
  const owners = new Map<string, string>();
  const violations: Violation[] = [];
  for (const { domain, token, client, incarnation, kind, accepted, at } of written) {
    if (!accepted) continue;
    const before = highest.get(domain) ?? 0;
    if (token < before) {
      violations.push({
        code: 'STALE',
        text: `${at.toFixed(1)}: ${domain} accepted ${token} of ${client} after ${before}`,
      });
    }
    highest.set(domain, Math.max(before, token));
    const owner = `${kind === 'read' ? 'readers' : client} of ${incarnation}`;
    const known = owners.get(`${domain} ${token}`);
    if (known !== undefined && known !== owner) {
      violations.push({ code: 'SHARED', text: `${domain} ${token} was used by ${known} and by ${owner}` });
    }
    owners.set(`${domain} ${token}`, owner);
  }
  return violations;
}
