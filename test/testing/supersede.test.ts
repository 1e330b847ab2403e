import { expect, it, vi } from 'vitest';
import { ClusterError } from '../../src/client/errors.js';
import { forceEnd } from '../../src/testing/supersede.js';

it('repeats a forced release whose response was lost, but not for ever', async () => {
  const lost = new ClusterError('TIMED_OUT', 'no response', { outcome: 'unknown' });
  const forceRelease = vi.fn().mockRejectedValue(lost).mockRejectedValueOnce(lost).mockResolvedValueOnce(false);
  await forceEnd({ forceRelease }, 'a', 5n, 'note');
  expect(forceRelease).toHaveBeenCalledTimes(2);
  await expect(forceEnd({ forceRelease }, 'a', 5n, 'note')).rejects.toBe(lost);
});
