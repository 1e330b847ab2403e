/** Checks `cluster/kubernetes` against the Kubernetes schemas, for consistency, and as each pod's node reads it. */
import { readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { writeCertificates } from '../../../src/cli/cert/folder.js';
import { environmentName, FIELD_NAMES } from '../../../src/server/config/fields.js';
import { loadConfig } from '../../../src/server/config/load.js';
import { createLog } from '../../../src/server/log/log.js';
import { loadTls } from '../../../src/server/credentials/tls/node-tls.js';
import { checkSchema, type Manifest, NO_SCHEMAS, readManifest } from '../../support/third-party/kubernetes.js';
import { temporaryFolder } from '../../support/cleanup.js';

const PODS = ['fencepost-0', 'fencepost-1', 'fencepost-2'];

/** The fields that these tests read. The schemas' own declarations do not compile with our options. */
interface StatefulSet extends Manifest {
  metadata: { name: string };
  spec: {
    serviceName: string;
    replicas: number;
    template: { metadata: { labels: object }; spec: { containers: [Container]; volumes: object[] } };
    volumeClaimTemplates: { metadata: { name: string } }[];
  };
}

interface Container {
  env: { name: string; value?: string; valueFrom?: { fieldRef?: { fieldPath: string }; configMapKeyRef?: object } }[];
  ports: { name: string; containerPort: number }[];
  volumeMounts: { name: string; mountPath: string }[];
}

function statefulSet() {
  const { metadata, spec } = readManifest('stateful-set.yaml') as StatefulSet;
  const pod = spec.template.spec;
  return { name: metadata.name, spec, pod, container: pod.containers[0] };
}

/** Builds a pod's environment as the kubelet does, but with a cluster name, and with the certificates in `secrets`. */
function environmentOf(pod: string, secrets = '/etc/fencepost'): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const { name, value = '', valueFrom } of statefulSet().container.env) {
    // The updater sets this optional key only after the bootstrap.
    if (valueFrom?.configMapKeyRef !== undefined) continue;
    const expanded = value.replace(/\$\((\w+)\)/g, (whole, other: string) => environment[other] ?? whole);
    const isName = valueFrom?.fieldRef?.fieldPath === 'metadata.name';
    environment[name] = isName ? pod : expanded.replace('/etc/fencepost', secrets);
  }
  return { ...environment, FENCEPOST_CLUSTER: 'shop' };
}

beforeEach((context) => {
  context.skip(NO_SCHEMAS !== undefined, NO_SCHEMAS);
});

describe('the schemas', () => {
  it.each(readdirSync('cluster/kubernetes'))('accept %s', (file) => {
    expect(() => {
      checkSchema(readManifest(file));
    }).not.toThrow();
  });

  it.each([
    ['replicas: 3', 'replicas: three', /replicas must be integer/],
    ["value: '0.0.0.0:7101'", 'value: 7101', /value must be string/],
    ['readinessProbe:', 'readynessProbe:', /unknown fields: .*readynessProbe/],
  ])('reject a mistake in "%s"', (right, wrong, says) => {
    const manifest = readManifest('stateful-set.yaml', (text) => text.replace(right, wrong));
    expect(() => {
      checkSchema(manifest);
    }).toThrow(says);
  });
});

describe('the manifests', () => {
  it('all select the same pods', () => {
    const { spec, pod } = statefulSet();
    const { labels } = spec.template.metadata;
    const selector = { matchLabels: labels };
    expect(spec).toHaveProperty('selector', selector);
    expect(pod).toHaveProperty(
      'affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution.0.labelSelector',
      selector,
    );
    expect(readManifest('service.yaml')).toHaveProperty('spec.selector', labels);
    expect(readManifest('disruption-budget.yaml')).toHaveProperty('spec.selector', selector);
  });

  it('start no node until the operator has named the cluster', () => {
    const placeholder = statefulSet().container.env.find(({ name }) => name === 'FENCEPOST_CLUSTER')?.value;
    const environment = { ...environmentOf('fencepost-0'), FENCEPOST_CLUSTER: placeholder };
    expect(() => loadConfig({ file: undefined, environment, flags: {} })).toThrow('not "<YOUR CLUSTER NAME>"');
  });

  it('let members start and find each other before any is ready, and restart no pod that lacks a quorum', () => {
    const { name, spec, container } = statefulSet();
    expect(Array.from({ length: spec.replicas }, (_, at) => `${name}-${at}`)).toEqual(PODS);
    expect(spec).toHaveProperty('podManagementPolicy', 'Parallel');
    expect(readManifest('service.yaml')).toMatchObject({
      metadata: { name: spec.serviceName },
      spec: { clusterIP: 'None', publishNotReadyAddresses: true },
    });
    expect(container).toMatchObject({
      startupProbe: { httpGet: { path: '/livez' } },
      livenessProbe: { httpGet: { path: '/livez' } },
      readinessProbe: { httpGet: { path: '/readyz/voter' } },
    });
  });
});

describe.each(PODS)('the node of %s', (name) => {
  it('accepts its settings, which match the ports, names and volumes of the pod', () => {
    const { spec, pod, container } = statefulSet();
    const environment = environmentOf(name);
    expect(FIELD_NAMES.map(environmentName)).toEqual(
      expect.arrayContaining(Object.keys(environment).filter((variable) => variable !== 'NODE_OPTIONS')),
    );
    const config = loadConfig({ file: undefined, environment, flags: {} });
    expect(Object.fromEntries(container.ports.map((port) => [port.name, `0.0.0.0:${port.containerPort}`]))).toEqual({
      client: config.clientAddress,
      peer: config.peerAddress,
      http: config.httpAddress,
      api: config.apiAddress,
    });
    expect(config.members).toEqual(
      PODS.map((nodeId) => ({
        nodeId,
        peerAddress: config.peerAddress.replace('0.0.0.0', [nodeId, spec.serviceName].join('.')),
      })),
    );
    const volumeOf = (path: string) =>
      container.volumeMounts.find(({ mountPath }) => mountPath === dirname(path))?.name;
    expect(spec.volumeClaimTemplates.map(({ metadata }) => metadata.name)).toEqual([volumeOf(config.dataDir)]);
    expect(pod.volumes).toContainEqual({ name: volumeOf(config.peerKeyFile), secret: { secretName: name } });
  });

  it('loads the certificates of a secret made from its `fencepost cert` folder', async () => {
    const secrets = temporaryFolder();
    await writeCertificates(secrets, [{ name, hosts: [`${name}.fencepost`] }], []);
    const config = loadConfig({ file: undefined, environment: environmentOf(name, secrets), flags: {} });
    const { client, peer } = loadTls(config, createLog('error', { node: name }));
    expect(client).toBeDefined();
    expect(peer).toBeDefined();
  });
});
