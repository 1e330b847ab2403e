/** Tests the runner with a fake simulator, whose seeds have known outcomes. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bundle, removeBundles } from './bundle.js';
import { Worker } from './pool.js';
import { main } from './sim.js';

const FAKE = 'test/suites/sim/runner/fake.child.ts';

async function simulate(...args: string[]): Promise<{ readonly code: number; readonly text: string }> {
  const lines: string[] = [];
  const code = await main(
    args,
    (line) => {
      lines.push(line);
    },
    FAKE,
  );
  return { code, text: lines.join('\n') };
}

describe('npm run sim', () => {
  it('exits with 0 when every seed passes', async () => {
    const { code, text } = await simulate('--from', '50', '--seeds', '40', '--jobs', '2');
    expect(text).toContain('40 seeds from 50');
    expect(text).toContain('2000 events and 30.0 grants per seed');
    expect(text).toMatch(/crash +40\n/);
    expect(text).toMatch(/never +0 {2}← never/);
    expect(code).toBe(0);
  });

  it('shows a failed seed with its replay command and its required faults', async () => {
    const { code, text } = await simulate('--from', '1', '--seeds', '12', '--jobs', '1');
    expect(code).toBe(1);
    expect(text).toContain('seed 7 failed after 1235 ms of virtual time: ES (check)\ntwo leaders in term 2');
    expect(text).toContain('Replay with:  npm run sim -- --seed 7 --without 0,1,2,4,5,6,7,9,10,11');
    expect(text).toContain('Required faults (2):\n  3 fault of kind 0\n  8 fault of kind 2\n');
    expect(text).toContain('  elect B\n  crash A');
    expect(text).toContain('7 seeds from 1 in');
  });

  it('continues after a failure with --all', async () => {
    const { code, text } = await simulate('--from', '1', '--seeds', '12', '--jobs', '1', '--all');
    expect(code).toBe(1);
    expect(text).toContain('12 seeds from 1 in');
  });

  it('replays the command that it printed', async () => {
    const { code, text } = await simulate('--seed', '7', '--without', '0,1,2,4,5,6,7,9,10,11');
    expect(code).toBe(1);
    expect(text).toContain('seed 7 failed');
    const without = await simulate('--seed', '7', '--without', '3');
    expect(without.code).toBe(0);
  });

  it('finds a seed whose two runs differ', async () => {
    const { code, text } = await simulate('--seed', '21');
    expect(code).toBe(1);
    expect(text).toContain('seed 21 is not deterministic');
  });

  it.each([
    [['--seeds', 'many'], '--seeds takes a whole number, not "many"'],
    [['--checkers', 'none'], '--checkers takes all, checks, harm, relation, not "none"'],
    [['--sede', '1'], "Unknown option '--sede'"],
  ])('rejects %j', async (args, message) => {
    await expect(simulate(...args)).rejects.toThrow(message);
  });
});

describe('a worker', () => {
  let module: string;
  beforeAll(async () => {
    module = await bundle(FAKE);
  });
  afterAll(() => {
    removeBundles();
  });

  it('reports a run that kills its process, and starts a new process for the next run', async () => {
    const worker = new Worker(module);
    const died = await worker.run(13);
    expect(died.failure).toMatchObject({ code: 'DIED' });
    expect(died.failure?.text).toContain('the process ended with 3');
    const next = await worker.run(1);
    expect(next.digest).toBe('digest 1');
    worker.close();
  });

  it('reports a run that never ends', async () => {
    const worker = new Worker(module);
    const hung = await worker.run(14, {}, 1_000);
    expect(hung.failure).toMatchObject({ code: 'HUNG', text: 'no result within 1 s' });
    const next = await worker.run(1);
    expect(next.digest).toBe('digest 1');
    worker.close();
  });

  it('reports a run that throws, with its stack', async () => {
    const worker = new Worker(module);
    const broken = await worker.run(15);
    expect(broken.failure).toMatchObject({ code: 'BROKEN' });
    expect(broken.failure?.text).toMatch(/this run broke[^]*at fail .*fake\.child\.ts/);
    worker.close();
  });
});
