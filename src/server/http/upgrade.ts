import { IncomingMessage } from 'node:http';

/**
 * Returns a request class that is upgraded only if `upgrades` says so. A server with an `upgrade` listener otherwise
 * stops parsing at any Upgrade header, and the HTTP client of Java sends one for HTTP/2 with ordinary calls. Node.js 20
 * lacks `shouldUpgradeCallback`.
 */
export function requestsThatUpgrade(upgrades: (request: IncomingMessage) => boolean): typeof IncomingMessage {
  return class extends IncomingMessage {
    get upgrade(): boolean {
      // Node.js closes the connection of a CONNECT request in the same code.
      return this.method === 'CONNECT' || upgrades(this);
    }

    set upgrade(_: boolean) {
      // The parser's own finding is ignored.
    }
  };
}
