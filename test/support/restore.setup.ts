import { afterAll, vi } from 'vitest';

// The files of the unit tier share their workers, so a fake must not outlive its file.
afterAll(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
