import type { GuardSubject } from '../../src/guard/conformance/index.js';
import { freshLevelStore, memoryStore } from './backing-store.js';
import { IN_PROCESS_SKIPS, ServiceStore, type Transport } from './service-store.js';

/** A race over a network is slow. service-races.full.io.test.ts runs the kit's full 1 000 rounds, from another seed. */
export const SHORT_RACE = { rounds: 100, seed: 2 };

/** Subjects of the conformance kit: a service that speaks `protocol`, in front of each of two stores. */
export function serviceSubjects(protocol: string, transport: Transport): GuardSubject[] {
  return [
    {
      name: `${protocol}, in-process`,
      create: () => ServiceStore.create(transport, memoryStore(), true),
      skips: IN_PROCESS_SKIPS,
    },
    {
      name: `${protocol}, LevelDB`,
      create: async () => ServiceStore.create(transport, await freshLevelStore(), false),
    },
  ];
}
