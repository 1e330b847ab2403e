/** Decodes the two most frequent commands in their plain form. `command.ts` decodes all others, and reports errors. */
import { NO_METADATA } from '../../base/api.js';
import { NO_ITEMS } from '../../base/collections/short-list.js';
import { domainProblem, leasedDomainProblem, MAX_SLOTS } from '../../base/domain.js';
import { type Domain, isRequestId } from '../../base/ids.js';
import type { Revision } from '../../base/revision.js';
import type { Command } from '../../lease/commands.js';
import { FieldScanner } from '../codec/scanner.js';
import { FORMAT } from '../codec/schema.js';

const scanner = new FieldScanner(new Uint8Array(0));

/** Returns a valid Acquire without metadata or a valid Release without a skip list, and otherwise undefined. */
export function scanCommand(bytes: Uint8Array): Command | undefined {
  scanner.restart(bytes);
  if (scanner.uint32(1) !== FORMAT) return undefined;
  const acquire = scanner.enter(2);
  const outer = acquire === 0 ? scanner.enter(4) : acquire;
  if (outer === 0) return undefined;
  const command = acquire === 0 ? scanRelease() : scanAcquire();
  scanner.leave(outer);
  return scanner.complete ? command : undefined;
}

function scanAcquire(): Command | undefined {
  const domain = scanner.string(1) as Domain;
  const requestId = scanner.uniqueString(2);
  const holder = scanner.string(3);
  const ttlMs = scanner.uint32(4);
  const seenRevision = scanner.uint64(6) as Revision;
  const atUnixMs = scanner.uint64(7);
  const owner = scanner.string(8);
  const waitMs = scanner.uint32(9);
  const coolDownMs = scanner.uint32(10);
  const slots = scanner.uint32(11);
  const principal = scanner.string(12);
  if (domainProblem(domain) !== undefined || !isRequestId(requestId)) return undefined;
  if (holder === '' || principal === '' || ttlMs === 0 || slots === 0 || slots > MAX_SLOTS) return undefined;
  return {
    type: 'acquire',
    domain,
    requestId,
    holder,
    ttlMs,
    metadata: NO_METADATA,
    seenRevision,
    atUnixMs,
    owner,
    waitMs,
    coolDownMs,
    slots,
    principal,
  };
}

function scanRelease(): Command | undefined {
  const domain = scanner.string(1) as Domain;
  const token = scanner.uint64(2) as Revision;
  const owner = scanner.string(3);
  const atUnixMs = scanner.uint64(5);
  if (leasedDomainProblem(domain) !== undefined || token === 0) return undefined;
  return { type: 'release', domain, token, owner, detached: NO_ITEMS, atUnixMs };
}
