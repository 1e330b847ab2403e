import { expect, it } from 'vitest';
import type { NodeConfig } from '../../src/config/types.js';
import { unknownVariables } from '../../src/config/unknown-variables.js';

const PLAIN = { clientAddress: '127.0.0.1:7101', clientCaFile: '' } as NodeConfig;

it.each([
  ['FENCEPOST_CA_FILE', 'FENCEPOST_CLIENT_CA_FILE'],
  ['FENCEPOST_DATADIR', 'FENCEPOST_DATA_DIR'],
  ['FENCEPOST_CLIENT_ADDRES', 'FENCEPOST_CLIENT_ADDRESS'],
])('%s gets a warning that suggests %s and leaves out the value', (name, meant) => {
  expect(unknownVariables({ [name]: 'secret' }, PLAIN)).toEqual([
    `${name} is not a setting of a node and is ignored; did you mean ${meant}?`,
  ]);
});

it("settings, other programs' variables and those of a Kubernetes service get no warning", () => {
  const environment = {
    PATH: '/bin',
    FENCEPOST_DATA_DIR: '/data',
    FENCEPOST_ENDPOINTS: '127.0.0.1:7101',
    FENCEPOST_SERVICE_HOST: '192.0.2.1',
    FENCEPOST_SERVICE_PORT_GRPC: '7101',
    FENCEPOST_PORT: 'tcp://192.0.2.1:7101',
    FENCEPOST_PEERS_PORT_7201_TCP_ADDR: '192.0.2.1',
  };
  expect(unknownVariables(environment, PLAIN)).toEqual([]);
  expect(unknownVariables({ FENCEPOST_PORT: '7101' }, PLAIN)).toHaveLength(1);
});

it("the command line's CA file gets no warning if the node has its own", () => {
  expect(unknownVariables({ FENCEPOST_CA_FILE: 'ca.pem' }, { ...PLAIN, clientCaFile: 'ca.pem' })).toEqual([]);
});
