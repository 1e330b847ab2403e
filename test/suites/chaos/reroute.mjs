/**
 * Preloaded into each node of a chaos run, to send its connections to its peers through its own proxies. The configuration
 * cannot name the proxies, because a repair replicates the leader's list of addresses to all nodes.
 */
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

/** The port of this node's proxy for each peer port. All ports are on 127.0.0.1. */
const routes = JSON.parse(process.env['CHAOS_ROUTES'] ?? '{}');
const { connect } = net;

net.connect = (options, ...rest) => {
  const port = routes[options?.port];
  return connect(port === undefined ? options : { ...options, port }, ...rest);
};
syncBuiltinESMExports();
