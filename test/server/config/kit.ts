import { LATEST_CLUSTER_VERSION } from '../../../src/base/cluster-version.js';
import type { NodeId } from '../../../src/base/ids.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import type { StartConfig } from '../../../src/server/config/types.js';

/** Returns the configuration of a node that bootstraps a single-member cluster on loopback. */
export function configOf(nodeId: NodeId, dataDir: string, peerAddress: string, clientAddress: string): StartConfig {
  return {
    cluster: 'test',
    nodeId,
    dataDir,
    clientAddress,
    peerAddress,
    httpAddress: 'none',
    apiAddress: 'none',
    apiHosts: [],
    monitoredDomains: [],
    drainMs: 0,
    members: [{ nodeId, peerAddress }],
    form: true,
    floor: ZERO_REVISION,
    holdMs: 0,
    bootstrapPermitFile: '',
    autoRepair: false,
    formDelayMs: 0,
    maxClusterVersion: LATEST_CLUSTER_VERSION,
    clientCertFile: '',
    clientKeyFile: '',
    clientCaFile: '',
    peerCertFile: '',
    peerKeyFile: '',
    peerCaFile: '',
    accessFile: '',
    insecure: false,
    diskFloorBytes: 0,
    historyBytes: 2 ** 26,
    memoryQuotaBytes: 0,
    tickMs: 10,
    heartbeatMs: 100,
    electionMinMs: 500,
    electionMaxMs: 1_000,
    defaultTtlMs: 15_000,
    queueLimit: 1_000,
    leasesPerPrincipal: 1_000,
    waitersPerPrincipal: 1_000,
    prefixQuotas: [],
    logLevel: 'error',
    auditGrants: false,
    auditReleases: false,
  };
}
