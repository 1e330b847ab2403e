/** Tests the module against the ways in which versions of testcontainers differ. The engine is a fake. */
import { GenericContainer, type ImagePullPolicy, type StartedTestContainer } from 'testcontainers';
import { beforeEach, expect, it, vi } from 'vitest';
import { FencepostContainer } from '../../src/testcontainers/container.js';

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

/** Stores these two settings as testcontainers 10.28 does. */
class OnVersion10 extends FencepostContainer {
  override withExposedPorts(...ports: number[]): this {
    this.hostConfig.PortBindings = Object.fromEntries(ports.map((port) => [port, [{ HostPort: '0' }]]));
    return this;
  }

  override withStartupTimeout(startupTimeout: number): this {
    Object.assign(this, { startupTimeout });
    return this;
  }
}

const VERSIONS = [
  { name: 'the installed version', Container: FencepostContainer },
  { name: 'version 10', Container: OnVersion10 },
];

let bindings: object;
let exitCode: number;

beforeEach(() => {
  [bindings, exitCode] = [{}, 0];
  pull.mockClear();
  const start = vi.spyOn(GenericContainer.prototype, 'start').mockImplementation(function (this: GenericContainer) {
    bindings = this.hostConfig.PortBindings as object;
    const started = { getId: () => 'id', exec: () => Promise.resolve({ exitCode, output: '' }) };
    return Promise.resolve(started as unknown as StartedTestContainer);
  });
  return () => {
    start.mockRestore();
  };
});

it.each(VERSIONS)('publishes the ports only on loopback with $name', async ({ Container }) => {
  await new Container('fencepost').withNetworkMode('mine').start();
  const loopback = [{ HostIp: '127.0.0.1', HostPort: '0' }];
  expect(Object.values(bindings)).toEqual([loopback, loopback]);
});

it.each(VERSIONS)('honours the startup timeout with $name', async ({ Container }) => {
  exitCode = 1;
  const start = new Container('fencepost').withNetworkMode('mine').withStartupTimeout(1).start();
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
