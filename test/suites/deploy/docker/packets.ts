/** Drops and delays the packets of one container. All changes are made in its network namespace and vanish with it. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child } from '../../../support/processes/child.js';
import { until } from '../../../support/until.js';
import { inspect, output, works } from './engine.js';

/** The reason why packet faults cannot be injected on this machine, or undefined if they can. */
export const PACKETS_MISSING = missing();

function missing(): string | undefined {
  if (process.getuid?.() !== 0) return 'nsenter needs root';
  const there = ['nsenter', 'nft', 'ip', 'vde_switch', 'wirefilter'].every((name) =>
    works('sh', '-c', `command -v ${name}`),
  );
  return there ? undefined : 'missing: apt-get install nftables iproute2 vde-switch vde-wirefilter';
}

/** Packets are dropped until this is disposed of. */
export interface Dropping extends AsyncDisposable {
  /** Returns the kernel's count of packets dropped so far. */
  count(): Promise<number>;
}

/** Drops incoming (`input`) or outgoing (`output`) packets that satisfy `match`, an nftables expression. */
export async function drop(container: string, hook: 'input' | 'output', match: string): Promise<Dropping> {
  const namespace = await namespaceOf(container);
  const nft = (script: string): Promise<string> => output('nsenter', [namespace, 'nft', script]);
  const table = `ip fault_${hook}`;
  await nft(
    `add table ${table}; add chain ${table} rules { type filter hook ${hook} priority 0; }; add rule ${table} rules ${match} counter drop`,
  );
  return {
    count: async () => Number(/packets (\d+)/.exec(await nft(`list table ${table}`))?.[1]),
    [Symbol.asyncDispose]: async () => {
      await nft(`delete table ${table}`);
    },
  };
}

/**
 * Delays every packet by `ms` ± `jitterMs` in each direction, until the result is disposed of. Not every kernel has
 * netem, so the container's addresses move to a tap device behind `wirefilter`, which adds the delay:
 *
 *     eth0 - bridge - tap "far" - vde_switch - wirefilter - tap "near"
 */
export async function delay(container: string, ms: number, jitterMs: number): Promise<AsyncDisposable> {
  const namespace = await namespaceOf(container);
  const ip = (line: string): Promise<string> => output('nsenter', [namespace, 'ip', ...line.split(' ')]);
  // The interface is not always eth0, because each connect to a network takes the next number.
  const [, eth, mac, address] = /(eth\d+).*?ether (\S+).*?inet (\S+)/s.exec(await ip('address show type veth')) ?? [];
  if (eth === undefined || mac === undefined || address === undefined) throw new Error(`${container} has no address`);

  const home = await mkdtemp(join(tmpdir(), 'fencepost-wire-'));
  const undo: (() => Promise<unknown>)[] = [() => rm(home, { recursive: true, force: true })];
  const end = async (): Promise<void> => {
    for (const step of undo.reverse()) await step();
  };
  const change = async (line: string, back: string): Promise<void> => {
    await ip(line);
    undo.push(() => ip(back));
  };
  // Both programs exit when their standard input closes, so neither outlives this process.
  const run = (...command: string[]): void => {
    const child = new Child('nsenter', [namespace, ...command], { stdio: ['pipe', 'ignore', 'ignore'] });
    undo.push(() => child.kill());
  };
  try {
    await change('link add wire up type bridge', 'link delete wire');
    for (const tap of ['near', 'far']) await change(`tuntap add ${tap} mode tap`, `link delete ${tap}`);
    await ip('link set far master wire up');
    await ip(`link set near address ${mac} up`);
    const hub = join(home, 'hub');
    run('vde_switch', '--hub', '--tap', 'far', '--sock', hub);
    await until('vde_switch to listen', () => existsSync(join(hub, 'ctl')));
    run('wirefilter', '-v', `${hub}:tap://near`, '-d', `${ms}+${jitterMs}`);
    await until('wirefilter to open its tap', async () => (await ip('link show near')).includes('LOWER_UP'));
    await change(`address add ${address} dev near`, `address delete ${address} dev near`);
    await change(`link set ${eth} address 02:00:00:00:00:01 master wire`, `link set ${eth} address ${mac} nomaster`);
    await change(`address delete ${address} dev ${eth}`, `address add ${address} dev ${eth}`);
  } catch (error) {
    await end();
    throw error;
  }
  return { [Symbol.asyncDispose]: end };
}

/** Returns the `nsenter` flag that enters the container's network namespace. */
async function namespaceOf(container: string): Promise<string> {
  return `--net=/proc/${await inspect(container, '.State.Pid')}/ns/net`;
}
