/** Warns about the certificates that clients present. A node sees one only in a handshake. */
import type { EventEmitter } from 'node:events';
import type { DetailedPeerCertificate } from 'node:tls';
import type { NodeWarning } from '../../../base/api.js';
import { chainOf } from '../../transport/certificate-expiry.js';
import { CHANGE_CA, type Expiry, expiryOf, expiryWarning, isDue } from './expiry.js';

const DAY_MS = 86_400_000;
const MAX_REMEMBERED = 1_000;
const MAX_WARNINGS = 10;

/** The expiry of a client's own certificate, or of a CA, which concerns no single principal. */
type ClientExpiry = Expiry & { readonly principal: string };

/** The expiries of the clients of one node. */
export class ClientExpiries {
  /** One entry for each open connection. */
  readonly #connected = new Set<readonly ClientExpiry[]>();
  /**
   * What was due at each principal's last handshake, oldest first. It covers jobs that connect only briefly. It counts
   * for a day, because the client may have been retired since, or may show its new certificate only to other nodes.
   */
  readonly #recent = new Map<string, { readonly due: readonly ClientExpiry[]; readonly until: number }>();

  /** Records a successful handshake on `socket`. */
  presented(principal: string, certificate: DetailedPeerCertificate, socket: EventEmitter): void {
    const expiries = chainOf(certificate).map(({ valid_from: validFrom, valid_to: validTo, serialNumber }, at) => {
      const dates = { validFrom, validTo };
      return at === 0
        ? {
            ...expiryOf(dates, `the client certificate of ${principal}`, 'renew it, and reconnect its clients'),
            principal,
          }
        : {
            ...expiryOf(dates, `a CA certificate that clients depend on (serial ${serialNumber})`, CHANGE_CA),
            principal: '',
          };
    });
    const due = expiries.filter(isDue);
    this.#recent.delete(principal);
    if (due.length > 0) this.#recent.set(principal, { due, until: Date.now() + DAY_MS });
    const [oldest = ''] = this.#recent.keys();
    if (this.#recent.size > MAX_REMEMBERED) this.#recent.delete(oldest);
    // A connection outlives the renewal of its client's file. Short-lived certificates would thus warn in every cycle.
    const longLived = expiries.filter(({ noticeMs }) => noticeMs >= DAY_MS);
    this.#connected.add(longLived);
    socket.once('close', () => this.#connected.delete(longLived));
  }

  /** The warnings about the certificates that expire first. */
  get warnings(): NodeWarning[] {
    const now = Date.now();
    const recent = [...this.#recent.values()].flatMap(({ due, until }) => (now < until ? due : []));
    const earliest = new Map<string, ClientExpiry>();
    for (const expiries of [recent, ...this.#connected])
      for (const each of expiries) {
        const expiresSoon = isDue(each) && now < each.at;
        const earliestAt = earliest.get(each.what)?.at ?? Infinity;
        if (expiresSoon && each.at < earliestAt) earliest.set(each.what, each);
      }
    const shown = [...earliest.values()]
      .sort((left, right) => left.at - right.at)
      .slice(0, MAX_WARNINGS)
      .map((each) => ({ message: expiryWarning(each), principal: each.principal }));
    if (earliest.size <= MAX_WARNINGS) return shown;
    return [
      ...shown,
      { message: `over ${MAX_WARNINGS} certificates of clients expire soon; renew the listed ones to see the others` },
    ];
  }
}
