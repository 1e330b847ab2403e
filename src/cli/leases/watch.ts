import { MAX_DOMAIN_BYTES } from '../../base/domain.js';
import { CompactedError, FencepostError } from '../../client/errors.js';
import type { DomainChange } from '../../client/views.js';
import type { Observation } from '../../client/watch/observe.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { printFailure } from '../output/failure.js';
import { printable, printableJson } from '../output/printable.js';
import { toned } from '../output/table.js';
import { reasonOf } from './views.js';

/** `fencepost watch [prefix]`. */
export const spec: CommandSpec = {
  operands: '[prefix]',
  options: [
    { flag: 'from', value: 'REV', about: 'the first revision to show (default: only new changes)' },
    ...CLUSTER_OPTIONS.filter(({ flag }) => flag !== 'timeout-ms' && flag !== 'json'),
    { flag: 'timeout-ms', value: 'MS', about: 'give up if no node is available for this long (default 10s)' },
    {
      flag: 'json',
      about:
        'print one line of JSON for each change, and "progress" lines with the revision that the watch has reached',
    },
  ],
  notes: `Prints grants, ended leases and queue lengths for the domains under the prefix, until you interrupt the command.
Each change appears once and in order, even if the command has to switch to another node.

Each change has a revision, which is its position in the cluster's log. To resume later, add 1 to the last revision
that was printed, and pass the result as --from.`,
  exitCodes: `Exit codes: 1 changes were missed, because the cluster no longer keeps them; 2 usage error; 3 the cluster was
unreachable or returned an error. The command does not otherwise exit by itself.`,
  async run(input, io) {
    const prefix = input.optionalOperand() ?? '';
    const bytes = Buffer.byteLength(prefix);
    if (bytes > MAX_DOMAIN_BYTES)
      input.addProblem(`the prefix has ${bytes} bytes; at most ${MAX_DOMAIN_BYTES} are allowed`);
    const from = input.revision('from');
    const json = input.has('json');
    return await runOnCluster(input, io, async (cluster) => {
      let known: bigint | undefined;
      try {
        for await (const observation of cluster.observe(prefix, from === undefined ? undefined : BigInt(from))) {
          if (known === undefined && !json) io.err(`watching from revision ${observation.revision + 1n}`);
          known = observation.revision;
          show(io, json, observation);
          await io.drained?.();
        }
      } catch (error) {
        if (!(error instanceof FencepostError)) throw error;
        const revision = known === undefined ? null : String(known);
        const code = printFailure(io, json, 'watch', error, { json: { revision }, ifUnknown: '' });
        return error instanceof CompactedError ? EXIT.no : code;
      }
      return EXIT.ok;
    });
  },
};

function show(io: Io, json: boolean, { revision, changes }: Observation): void {
  for (const change of changes) io.out(json ? printableJson(asJson(change)) : asLine(change, io.colour));
  if (json) io.out(printableJson({ type: 'progress', revision: String(revision) }));
}

function asJson(change: DomainChange): Readonly<Record<string, unknown>> {
  const { type } = change;
  const revision = String(change.revision);
  switch (change.type) {
    case 'granted': {
      const { domain, token, holder, metadata, ttlMs, grantedAt } = change.lease;
      const grantedAtUnixMs = grantedAt.getTime();
      return { type, revision, domain, token: String(token), holder, metadata, ttlMs, grantedAtUnixMs };
    }
    case 'ended': {
      const { domain, token, ended } = change;
      const { reason, by, note, currentToken } = ended;
      const now = currentToken === 0n ? null : String(currentToken);
      return { type, revision, domain, token: String(token), reason, by, note, currentToken: now };
    }
    case 'queueChanged': {
      const { domain, queueLength } = change;
      return { type, revision, domain, queueLength };
    }
  }
}

function asLine(change: DomainChange, colour: boolean): string {
  const at = toned(String(change.revision), 'dim', colour);
  switch (change.type) {
    case 'granted': {
      const { domain, holder, ttlMs } = change.lease;
      return `${at}  ${toned('granted', 'good', colour)}  ${toned(domain, 'strong', colour)}  to ${printable(holder)} for ${ttlMs} ms`;
    }
    case 'ended': {
      const { domain, token, ended } = change;
      const by = ended.by === '' ? '' : printable(` (${ended.by}: ${ended.note})`);
      const next = ended.currentToken === 0n ? '' : `; granted to the next waiter`;
      return `${at}  ${toned('ended', 'bad', colour)}    ${toned(domain, 'strong', colour)}  token ${token} ${reasonOf(ended)}${by}${next}`;
    }
    case 'queueChanged': {
      const { domain, queueLength } = change;
      return `${at}  queue    ${toned(domain, 'strong', colour)}  ${queueLength} waiting`;
    }
  }
}
