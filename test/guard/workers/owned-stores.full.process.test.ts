/** Runs the stale-holder scenario on single-process stores. The store's process runs the guard and serves HTTP. */
import { describe, it } from 'vitest';
import { SQLITE } from '../../support/third-party/sqlite.js';
import { describeStaleHolder, startStore } from './frame.js';

describeStaleHolder('LevelDB', startStore('LevelDB'));
describeStaleHolder('in-process', startStore('in-process'));

const [driver] = SQLITE;
if (driver?.open !== undefined) describeStaleHolder('SQLite', startStore('SQLite'));
else {
  describe('SQLite', () => {
    it.skip(`a worker that was paused past its TTL: ${driver?.name ?? ''}`);
  });
}
