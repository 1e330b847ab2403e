/**
 * `fencepost/testing`: an in-process, in-memory server for tests.
 *
 * @packageDocumentation
 */
export { startTestServer } from './server.js';
export type { TestServer } from './server.js';
export type { Lease, LeaseInfo } from '../client/index.js';
