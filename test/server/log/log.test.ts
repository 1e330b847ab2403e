import { describe, expect, it } from 'vitest';
import { MAX_AUDIT_DETAILS } from '../../../src/server/log/audit-queue.js';
import { createLog, type LogLevel } from '../../../src/server/log/log.js';

function record(level: LogLevel) {
  const lines: unknown[] = [];
  const log = createLog(
    level,
    { node: 'n1' },
    {
      write: (chunk) => {
        for (const line of chunk.trimEnd().split('\n')) lines.push(JSON.parse(line));
      },
    },
  );
  return { log, lines };
}

describe('createLog', () => {
  it('writes one JSON line per event, with the node and the fields', () => {
    const { log, lines } = record('info');
    log.warn('disk is slow', { ms: 250 });
    expect(lines).toEqual([
      { level: 'warn', time: expect.any(String) as string, node: 'n1', ms: 250, message: 'disk is slow' },
    ]);
  });

  it('omits lines below the level, but never an audit line', async () => {
    const { log, lines } = record('error');
    log.info('a');
    log.warn('b');
    log.error('c');
    log.audit('d');
    await log.flush();
    expect(lines).toMatchObject([{ level: 'error' }, { level: 'audit', message: 'd' }]);
  });

  it('writes debug lines only at level debug, and drops them before any audit line', async () => {
    const quiet = record('info');
    quiet.log.debug('a');
    await quiet.log.flush();
    expect(quiet.lines).toEqual([]);
    const { log, lines } = record('debug');
    for (let at = 0; at < MAX_AUDIT_DETAILS + 3; at++) log.debug('a call ended');
    log.audit('lease granted', {}, true);
    log.flushNow();
    expect(lines.slice(0, 3)).toMatchObject([
      { level: 'audit', message: 'lease granted' },
      { level: 'debug', message: expect.stringContaining('debug lines were dropped') as string, lines: 3 },
      { level: 'debug', message: 'a call ended' },
    ]);
  });

  it('writes an audit line after the call, with the time of the call', async () => {
    const { log, lines } = record('info');
    const before = Date.now();
    log.audit('lease expired', { domain: 'a\nb', token: 5 });
    const after = Date.now();
    expect(lines).toEqual([]);
    while (Date.now() < after + 5);
    await log.flush();
    expect(lines).toEqual([
      {
        level: 'audit',
        time: expect.any(String) as string,
        node: 'n1',
        domain: 'a\nb',
        token: 5,
        message: 'lease expired',
      },
    ]);
    const at = Date.parse((lines[0] as { time: string }).time);
    expect(at).toBeGreaterThanOrEqual(before);
    expect(at).toBeLessThanOrEqual(after);
  });

  it('writes pending audit lines synchronously on flushNow()', () => {
    const { log, lines } = record('info');
    log.audit('a');
    log.audit('b');
    log.flushNow();
    expect(lines).toMatchObject([{ message: 'a' }, { message: 'b' }]);
    log.flushNow();
    expect(lines).toHaveLength(2);
  });
});
