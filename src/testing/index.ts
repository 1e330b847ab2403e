/**
 * `fencepost/testing`: an in-memory server, and a cluster of real processes with faults, for tests.
 *
 * @packageDocumentation
 */
export { startTestCluster } from './cluster.js';
export type { TestCluster, TestClusterOptions } from './cluster.js';
export { startTestServer } from './server.js';
export type { TestServer } from './server.js';
export type { Lease, LeaseInfo } from '../client/index.js';
