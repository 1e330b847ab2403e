/** Tests the settings that the module gives to testcontainers. The engine is a fake. */
import { GenericContainer, type ImagePullPolicy, type StartedTestContainer } from 'testcontainers';
import { beforeEach, expect, it, vi } from 'vitest';
import { FencepostContainer } from '../../../src/testing/testcontainers/container.js';

const pull = vi.hoisted(() => vi.fn());
vi.mock('testcontainers', async (original) => ({
  ...(await original<object>()),
  getContainerRuntimeClient: () => ({
    image: { pull },
    info: { containerRuntime: { host: 'localhost' } },
    network: { getById: () => ({ inspect: () => ({ Internal: false }) }) },
    container: { list: () => [{ Id: 'id' }], dockerode: { listContainers: () => [] } },
  }),
}));

const CHOSEN_PORT: unknown = expect.stringMatching(/^1\d{4}$/);

let bindings: object;
let exitCode: number;

beforeEach(() => {
  [bindings, exitCode] = [{}, 0];
  pull.mockClear();
  const start = vi.spyOn(GenericContainer.prototype, 'start').mockImplementation(function (this: GenericContainer) {
    bindings = this.hostConfig.PortBindings as object;
    const exec = (words: string[]) =>
      Promise.resolve({ exitCode: words.includes('allow-bootstrap') ? 0 : exitCode, output: '' });
    const started = { getId: () => 'id', exec };
    return Promise.resolve(started as unknown as StartedTestContainer);
  });
  return () => {
    start.mockRestore();
  };
});

it('publishes the ports only on loopback', async () => {
  await new FencepostContainer('fencepost').withNetworkMode('mine').start();
  const loopback = [{ HostIp: '127.0.0.1', HostPort: CHOSEN_PORT }];
  expect(Object.values(bindings)).toEqual([loopback, loopback]);
});

it("chooses the host's port for a further exposed port, unless the user has chosen it", async () => {
  const container = new FencepostContainer('fencepost').withNetworkMode('mine');
  await container.withExposedPorts(7301, { container: 9229, host: 9229 }).start();
  expect(bindings).toMatchObject({ '7301/tcp': [{ HostPort: CHOSEN_PORT }], '9229/tcp': [{ HostPort: '9229' }] });
});

it('says what to do if the ports are taken at every attempt', async () => {
  vi.spyOn(GenericContainer.prototype, 'start').mockRejectedValue(new Error('Bind failed: port is already allocated'));
  const start = new FencepostContainer('fencepost').withNetworkMode('mine').start();
  await expect(start).rejects.toThrow(/no free ports.*between 12000 and 19999.*already allocated/);
});

it('honours the startup timeout', async () => {
  exitCode = 1;
  const start = new FencepostContainer('fencepost').withNetworkMode('mine').withStartupTimeout(1).start();
  await expect(start).rejects.toThrow('ready after 1 ms');
});

it.each([
  [false, 1],
  ['never', 0],
])('under the pull policy %s, asks for the image %i times', async (decision, pulls) => {
  const policy = { shouldPull: () => decision } as ImagePullPolicy;
  await new FencepostContainer('fencepost').withNetworkMode('mine').withPullPolicy(policy).start();
  expect(pull).toHaveBeenCalledTimes(pulls);
});
