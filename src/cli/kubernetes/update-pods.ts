import { setTimeout as sleep } from 'node:timers/promises';
import { errorMessage } from '../../base/error-message.js';
import type { CommandSpec } from '../arguments/command.js';
import { EXIT } from '../io.js';
import { printable } from '../output/printable.js';
import { type ApiAccess, completeUpdate, evict, getPod, getStatefulSet } from './api.js';
import { permitFirstStart } from './first-start.js';
import { nextUpdate, UP_TO_DATE } from './next-update.js';
import { fetchVerdicts } from './verdicts.js';

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const POLL_MS = 2_000;

/** `fencepost update-pods <stateful-set>`. */
export const spec: CommandSpec = {
  operands: '<stateful-set>',
  options: [
    {
      flag: 'service-account',
      value: 'FOLDER',
      about: `the directory with the service account's files token, ca.crt and namespace (default ${SERVICE_ACCOUNT})`,
    },
  ],
  notes: `The Helm chart runs this command in a pod, where it keeps running until it is stopped. The command evicts the
outdated pods of a StatefulSet whose update strategy is OnDelete. It evicts one pod at a time, and only while the
others are available and a majority of the members works without it. The command also permits the first
bootstrap, and records that in the ConfigMap <stateful-set>-bootstrap. Pods that lose their volumes get no second
permit.`,
  exitCodes: 'Exit codes: 0 stopped by SIGTERM or SIGINT; 2 usage error, or not in a pod.',
  async run(input, io) {
    const name = input.operand('stateful-set');
    if (name !== '' && !/^[a-z0-9-]{1,63}$/.test(name))
      input.addProblem(`${JSON.stringify(name)} is not the name of a StatefulSet: use 1–63 characters of [a-z0-9-]`);
    const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = io.environment;
    if (host === '') input.addProblem('KUBERNETES_SERVICE_HOST is not set: run this command in a pod');
    const access = { host, port, directory: input.text('service-account') ?? SERVICE_ACCOUNT };
    input.finish();
    // The first process of a container ignores the signals that it does not handle.
    const stop = new AbortController();
    for (const signal of ['SIGTERM', 'SIGINT']) {
      process.once(signal, () => {
        stop.abort();
      });
    }
    let lastWarning = '';
    const warn = (warning: string): void => {
      if (warning !== lastWarning) io.err(printable(warning));
      lastWarning = warning;
    };
    // The question whether a pod may stop spans several rounds, so that the last one also sees the pods' current state. Any
    // other outcome ends it, or evidence from before a long wait would allow a later eviction.
    let askedAt: number | undefined;
    for (let last = ''; !stop.signal.aborted;) {
      const waitedMs = askedAt === undefined ? 0 : performance.now() - askedAt;
      const { line, awaitsEvidence } = await updateOnce(access, name, waitedMs, warn).catch(
        (error: unknown): Round => ({ line: `trying again: ${errorMessage(error)}` }),
      );
      askedAt = awaitsEvidence === true ? (askedAt ?? performance.now()) : undefined;
      if (line !== last) io.out(printable(line));
      last = line;
      await sleep(POLL_MS, undefined, stop).catch(() => undefined);
    }
    return EXIT.ok;
  },
};

/** The outcome of one look at the pods. */
interface Round {
  /** A line for the log. */
  readonly line: string;
  readonly awaitsEvidence?: true | undefined;
}

/** Evicts at most one pod. */
async function updateOnce(
  access: ApiAccess,
  name: string,
  waitedMs: number,
  warn: (warning: string) => void,
): Promise<Round> {
  const set = await getStatefulSet(access, name);
  const pods = await Promise.all(Array.from({ length: set.spec.replicas }, (_, at) => getPod(access, `${name}-${at}`)));
  // Older manifests lack the ConfigMap and the permission. Their updates must still go on.
  const firstStart = await permitFirstStart(access, name, pods).catch((error: unknown): undefined => {
    warn(
      `cannot permit or record the bootstrap; check that this release's chart or manifests are applied: ${errorMessage(error)}`,
    );
  });
  const next = await nextUpdate(set, pods, (present) => fetchVerdicts(present, warn), waitedMs);
  if ('wait' in next) {
    if (next.wait === UP_TO_DATE) await completeUpdate(access, name, set);
    return { line: firstStart ?? next.wait, awaitsEvidence: next.awaitsEvidence };
  }
  const pod = next.evict.metadata.name;
  const isEvicted = await evict(access, next.evict);
  return { line: isEvicted ? `evicted ${pod}` : `waiting until the disruption budget allows evicting ${pod}` };
}
