import { expect, test } from 'vitest';
import { OUTAGE_GRACE_MS, OutageLog } from '../../../src/server/transport/outage-log.js';

const REFUSED = { reason: 'connection refused', transient: true };
const WAITING = 'info waiting for a peer';
const CONNECTED = 'info connected to a peer';
const WARNING = 'warn no connection to a peer';

function recorded(): { log: OutageLog; lines: string[] } {
  const lines: string[] = [];
  return { log: new OutageLog((level, message) => lines.push(`${level} ${message}`), 'n2', 'host:1'), lines };
}

test('a short outage is logged once, without a warning, and does not count towards the next one', () => {
  const { log, lines } = recorded();
  for (const start of [0, 2 * OUTAGE_GRACE_MS]) {
    for (const kind of ['control', 'append'] as const) log.failed(kind, REFUSED, start);
    log.failed('control', REFUSED, start + OUTAGE_GRACE_MS - 1);
    for (const kind of ['control', 'append'] as const) log.opened(kind);
  }
  expect(lines).toEqual([WAITING, CONNECTED, WAITING, CONNECTED]);
});

test('each long outage logs one warning', () => {
  const { log, lines } = recorded();
  for (const start of [0, 5 * OUTAGE_GRACE_MS]) {
    for (const periods of [0, 1, 2]) log.failed('control', REFUSED, start + periods * OUTAGE_GRACE_MS);
    log.opened('control');
  }
  expect(lines).toEqual([WAITING, WARNING, CONNECTED, WAITING, WARNING, CONNECTED]);
});

test('a stream that stays down logs a warning even though another stream has opened', () => {
  const { log, lines } = recorded();
  log.failed('append', REFUSED, 0);
  log.opened('control');
  log.failed('append', REFUSED, OUTAGE_GRACE_MS);
  expect(lines).toEqual([WAITING, CONNECTED, WARNING]);
});

test('a permanent failure logs a warning immediately', () => {
  const { log, lines } = recorded();
  log.failed('control', { reason: 'wrong cluster name', transient: false }, 0);
  expect(lines).toEqual([WARNING]);
});
