/**
 * Observes all domains through the client library. After an error the observer resumes from its last revision. It
 * restarts from the current revision only when the cluster reports that the missed changes were compacted.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client, DomainChange, Observation } from '../../../src/client/index.js';
import { now } from './clock.js';
import { codeOf } from './codes.js';
import type { EventLog } from './event-log.js';
import type { ClientEvent, SeenLease } from './events.js';

const RETRY_MS = 100;

/** The dependencies of an observer. */
export interface ObserverPorts {
  readonly name: string;
  readonly client: Client;
  readonly eventLog: EventLog<ClientEvent>;
  readonly stop: AbortSignal;
}

/** Records every observation until `stop` is aborted. */
export async function observe({ name, client, eventLog, stop }: ObserverPorts): Promise<void> {
  let next: bigint | undefined;
  while (!stop.aborted) {
    eventLog.append({ type: 'observing', at: now(), observer: name, from: Number(next ?? 0n) });
    try {
      for await (const observation of client.observe('', {
        signal: stop,
        ...(next === undefined ? {} : { from: next }),
      })) {
        eventLog.append({ type: 'observed', at: now(), observer: name, ...toObservedFields(observation) });
        next = observation.revision + 1n;
      }
    } catch (error) {
      if (codeOf(error) === 'COMPACTED') next = undefined;
      await pause(RETRY_MS);
    }
  }
}

/** Converts an observation to the fields of an `observed` {@link ClientEvent}. */
export function toObservedFields({ revision, changes }: Observation): {
  readonly to: number;
  readonly leases: readonly SeenLease[];
} {
  return { to: Number(revision), leases: changes.flatMap(toSeenLeases) };
}

function toSeenLeases(change: DomainChange): SeenLease[] {
  const revision = Number(change.revision);
  switch (change.type) {
    case 'granted':
      return [{ revision, domain: change.lease.domain, token: Number(change.lease.token), live: true }];
    case 'ended':
      return [{ revision, domain: change.domain, token: Number(change.token), live: false }];
    case 'queueChanged':
      return [];
  }
}
