import { describe, expect, it } from 'vitest';
import type { Domain } from '../../../src/base/ids.js';
import type { SemaphoreOutcome, SemaphoreView } from '../../../src/base/semaphores.js';
import { encodeDomain } from '../../../src/client/encode-domain.js';
import { type Replies, run } from '../kit.js';

const GPU: SemaphoreView = { name: 'gpu' as Domain, slots: 4, minSlots: 2, taken: 0, queueLength: 0 };

function reply(outcome: SemaphoreOutcome, more: Partial<SemaphoreView> = {}): Replies {
  return () => ({
    type: 'changeSemaphore',
    outcome,
    before: outcome === 'not_found' ? undefined : { ...GPU, ...more },
  });
}

describe('semaphore', () => {
  it('lists all pages', async () => {
    const pages: Replies = (call) =>
      call.type === 'listSemaphores' && call.after === ''
        ? { type: 'listSemaphores', semaphores: [GPU], next: 'gpu' }
        : { type: 'listSemaphores', semaphores: [{ ...GPU, name: 'x' as Domain, minSlots: 4, taken: 1 }], next: '' };
    expect((await run('semaphore', pages)).out).toBe(
      `NAME  SLOTS  TAKEN  WAITING  ALSO ACCEPTS
gpu       4      0        0  --slots from 2
x         4      1        0`,
    );
    const json = await run('semaphore list g --json', pages);
    expect(json.calls[0]).toMatchObject({ prefix: 'g' });
    expect(JSON.parse(json.out.split('\n')[0] ?? '')).toEqual(GPU);
  });

  it.each([
    ['shrink gpu 2', 'gpu#2 and all higher slots'],
    ['delete gpu', 'gpu#0 and all higher slots'],
    ['grow gpu 1001', 'from 2 to 1000, not "1001"'],
    ['shrink gpu 1 --yes', 'for an exclusive lease, delete the semaphore'],
    ['grow gpu', 'the number of slots must be'],
    ['delete gpu 2 --yes', 'unexpected argument "2"'],
    ['resize gpu 2', 'must be list, grow, shrink or delete'],
  ])('sends nothing for %s', async (line, message) => {
    const result = await run(`semaphore ${line}`, reply('done'));
    expect(result).toMatchObject({ code: 2, calls: [] });
    expect(result.err).toContain(message);
  });

  it.each<[string, Replies, number, string]>([
    ['grow gpu 6', reply('done'), 0, '6 slots (was 4)'],
    ['grow gpu 4', reply('done'), 0, 'already has 4 slots'],
    ['grow gpu 3', reply('wrong_direction'), 1, 'use shrink'],
    ['delete gpu --yes', reply('done'), 0, 'deleted'],
    ['delete gpu --yes', reply('not_found'), 1, 'no semaphore of this name'],
    ['shrink gpu 2 --yes', reply('in_use', { taken: 1 }), 1, '1 taken, 0 waiting'],
    ['shrink gpu 2 --yes', reply('in_use'), 1, 'grants are frozen'],
  ])('reports the outcome of %s (%#)', async (line, replies, code, message) => {
    const result = await run(`semaphore ${line}`, replies);
    expect(result).toMatchObject({ code, calls: [{ action: line.split(' ')[0] }] });
    expect(result.out).toContain(message);
  });

  it('encodes the name, and prints JSON', async () => {
    const result = await run('semaphore grow /gpu 6 --encode --json', reply('done'));
    expect(JSON.parse(result.out)).toEqual({ outcome: 'done', name: encodeDomain('/gpu'), slots: 6, before: GPU });
  });
});
