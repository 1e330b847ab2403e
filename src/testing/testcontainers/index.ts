/**
 * `fencepost/testcontainers`: one node or three in containers, for tests. It needs the package `testcontainers`.
 *
 * @packageDocumentation
 */
export { FencepostContainer } from './container.js';
export type { StartedFencepostContainer } from './started.js';
