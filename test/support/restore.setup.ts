import { afterAll, vi } from 'vitest';

// The files of the tiers `unit` and `io` share their workers, so a fake must not outlive its file.
afterAll(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
