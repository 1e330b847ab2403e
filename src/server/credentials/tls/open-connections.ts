/** TLS checks a certificate only in the handshake, so a connection would outlive the removal of its CA. */
import { X509Certificate } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { SecureContext, TLSSocket } from 'node:tls';
import { chainOf } from '../../transport/certificate-expiry.js';
import { leadsToRoot, type TlsMaterial } from './material.js';

/** The connections of one port whose other end has presented a certificate. */
export class OpenConnections {
  /** The DER of each connection's certificate, followed by those of its CAs. */
  readonly #chains = new Map<TLSSocket, readonly Buffer[]>();
  #material: TlsMaterial;

  constructor(material: TlsMaterial) {
    this.#material = material;
  }

  /** Adds a connection after its handshake, which used `context`. Closes it if its CA was removed in the meantime. */
  add(socket: TLSSocket, context: SecureContext | undefined): void {
    const chain = chainOf(socket.getPeerCertificate(true)).map(({ raw }) => raw);
    this.#chains.set(socket, chain);
    socket.once('close', () => this.#chains.delete(socket));
    if (context !== this.#material.context && !this.#isTrusted(chain)) socket.destroy();
  }

  /**
   * Closes the connections that the CAs of `next` do not vouch for, and returns their number. The others stay open, because
   * a closed connection can cost its client a lease with a crash grace.
   */
  async trustOnly(next: TlsMaterial): Promise<number> {
    const kept = new Set(next.authorities.map(({ fingerprint256 }) => fingerprint256));
    const keepsAll = this.#material.authorities.every(({ fingerprint256 }) => kept.has(fingerprint256));
    this.#material = next;
    if (keepsAll) return 0;
    let closed = 0;
    for (const [socket, chain] of new Map(this.#chains)) {
      if (!this.#isTrusted(chain)) {
        socket.destroy();
        closed++;
      }
      // Thousands of signatures in one turn would delay the heartbeats.
      await setImmediate();
    }
    return closed;
  }

  #isTrusted(chain: readonly Buffer[]): boolean {
    const [leaf, ...intermediates] = chain.map((der) => new X509Certificate(der));
    return leaf !== undefined && leadsToRoot(leaf, intermediates, this.#material.authorities);
  }
}
