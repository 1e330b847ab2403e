/** The names and terms of requests in the reference model. */
import type { Domain } from '../../../src/base/ids.js';
import type { LeaseOptions } from '../../../src/base/lease-options.js';
import type { CommandOf } from '../../../src/core/lease/commands.js';
import type { AcquireTerms } from '../../../src/core/lease/types.js';

export function optionsOf({ minHoldMs, shared, crashGraceMs, lifelineId, schedule }: LeaseOptions): LeaseOptions {
  return {
    ...(schedule && { schedule }),
    ...(minHoldMs !== undefined && { minHoldMs }),
    ...(shared && { shared }),
    ...(lifelineId && { crashGraceMs, lifelineId }),
  };
}

export function conflictingField(
  known: { readonly owner: string; readonly domain: Domain },
  asked: AcquireTerms | undefined,
  command: CommandOf<'acquire'>,
): string | undefined {
  if (known.owner !== '' && known.owner !== command.owner) return 'owner';
  if (bare(known.domain) !== command.domain) return 'domain';
  const fields = { ttlMs: 'ttl_ms', holder: 'holder', coolDownMs: 'cool_down_ms', slots: 'slots' } as const;
  for (const field of ['ttlMs', 'holder', 'coolDownMs', 'slots'] as const) {
    if (asked !== undefined && asked[field] !== command[field]) return fields[field];
  }
  return undefined;
}

export function numbered(name: Domain, length: number): Domain[] {
  return Array.from({ length }, (_, number) => `${name}#${number}` as Domain);
}

/** A slot's name without its number. */
export function bare(domain: Domain): Domain {
  return domain.replace(/#.*$/, '') as Domain;
}
