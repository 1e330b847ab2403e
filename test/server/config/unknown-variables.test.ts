import { expect, it } from 'vitest';
import { examineConfig } from '../../../src/server/config/load.js';
import { unknownVariables } from '../../../src/server/config/unknown-variables.js';

it.each([
  ['FENCEPOST_ACCES_FILE', 'FENCEPOST_ACCESS_FILE'],
  ['FENCEPOST_DATADIR', 'FENCEPOST_DATA_DIR'],
  ['FENCEPOST_CLIENT_ADDRES', 'FENCEPOST_CLIENT_ADDRESS'],
])('%s is a problem that suggests %s and leaves out the value', (name, meant) => {
  expect(unknownVariables({ [name]: 'secret' })).toEqual([
    `${name} is not a setting; did you mean ${meant}? Otherwise unset the variable`,
  ]);
});

it("settings, other programs' variables and those of a Kubernetes service are no problem", () => {
  const environment = {
    PATH: '/bin',
    FENCEPOST_DATA_DIR: '/data',
    FENCEPOST_ENDPOINTS: '127.0.0.1:7101',
    FENCEPOST_CA_FILE: 'ca.pem',
    FENCEPOST_WEBHOOK_SECRET: 'secret',
    FENCEPOST_SERVICE_HOST: '192.0.2.1',
    FENCEPOST_SERVICE_PORT_GRPC: '7101',
    FENCEPOST_PORT: 'tcp://192.0.2.1:7101',
    FENCEPOST_PEERS_PORT_7201_TCP_ADDR: '192.0.2.1',
  };
  expect(unknownVariables(environment)).toEqual([]);
  expect(unknownVariables({ FENCEPOST_PORT: '7101' })).toHaveLength(1);
});

it.each([
  [{}, 1],
  [{ FENCEPOST_ACCESS_FILE: 'access.json' }, 0],
  [{ FENCEPOST_CLIENT_CA_FILE: 'ca.pem' }, 0],
  [{ FENCEPOST_CLIENT_CERT_FILE: undefined }, 0],
])("the clients' FENCEPOST_CA_FILE is a problem only where TLS admits everyone: %j", (others, count) => {
  const environment = { FENCEPOST_CA_FILE: 'ca.pem', FENCEPOST_CLIENT_CERT_FILE: 'server.pem', ...others };
  const { problems } = examineConfig({ file: undefined, environment, flags: {} });
  expect(problems.filter((problem) => problem.includes('did you mean FENCEPOST_CLIENT_CA_FILE'))).toHaveLength(count);
});
