/** TLS checks a certificate only in the handshake, so a connection would outlive it. */
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';

/** One timer for the moment of the expiry would miss a step of the wall clock. */
const CHECK_MS = 10_000;

/** Closes `socket` when the other end's certificate, or one in its chain, expires. A renewed party then reconnects. */
export function closeAtExpiry(socket: TLSSocket): void {
  const expiresAt = Math.min(...chainOf(socket.getPeerCertificate(true)).map(({ valid_to }) => Date.parse(valid_to)));
  const schedule = (): NodeJS.Timeout =>
    setTimeout(check, Math.max(1, Math.min(CHECK_MS, expiresAt - Date.now()))).unref();
  const check = (): void => {
    if (Date.now() >= expiresAt) socket.destroy();
    else timer = schedule();
  };
  let timer = schedule();
  socket.once('close', () => {
    clearTimeout(timer);
  });
}

/** Returns a verified certificate, and then the CAs on which it depends. */
export function chainOf(leaf: DetailedPeerCertificate): DetailedPeerCertificate[] {
  // A root is its own issuer. Despite its type, an unknown issuer is undefined.
  const chain = new Set<DetailedPeerCertificate | undefined>([leaf]);
  for (const each of chain) chain.add(each?.issuerCertificate);
  // A CA that has already expired cannot be on the verified path. It was only sent along, as for cross-signing.
  return [...chain]
    .filter((each) => each !== undefined)
    .filter((each) => each === leaf || Date.parse(each.valid_to) > Date.now());
}
