// Preloaded into a node with `--import=redirect.mjs?FROM=TO&…`. Outgoing connections to port FROM go to port TO.
//
// A data directory stores the members' addresses, and those ports may be taken when a test runs. The redirection works
// like NAT, below the code under test: a node must still read the stored address correctly to reach its peer.
import { Socket } from 'node:net';
import { URL } from 'node:url';

const routes = new URL(import.meta.url).searchParams;
const connect = Socket.prototype.connect;

/**
 * @this {Socket}
 * @param {...any} args
 * @returns {Socket}
 */
Socket.prototype.connect = function (...args) {
  // `net.connect` passes its arguments as one array.
  const list = Array.isArray(args[0]) ? args[0] : args;
  const port = routes.get(String(list[0]?.port));
  if (port !== null) list[0] = { ...list[0], port: Number(port) };
  return connect.apply(this, args);
};
