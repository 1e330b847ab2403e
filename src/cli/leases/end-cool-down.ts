import { MAX_NOTE_BYTES } from '../../base/limits.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { print } from '../output/print.js';

/** `fencepost end-cool-down <domain> --note TEXT`. */
export const spec: CommandSpec = {
  operands: '<domain>',
  options: [
    { flag: 'note', value: 'TEXT', about: `the reason, for the audit log (required, 1–${MAX_NOTE_BYTES} bytes)` },
    ...CLUSTER_OPTIONS,
  ],
  notes: `A cool-down is an optional time after an expiry in which the domain is not granted. A minimum hold also delays
the next grant, but is counted from the start of the lease. This command ends either of them, provided that the lease itself has ended.

The domain can then be granted at once, so make sure that the last holder has stopped. For a semaphore, name one of
its slots, such as gpu#2.`,
  exitCodes: `Exit codes: 0 the delay was ended; 1 no delay was ended, for example because the domain is held; 2 usage error;
3 the cluster was unreachable or returned an error.`,
  async run(input, io) {
    const domain = input.leasedDomain();
    const note = input.note();
    return await runOnCluster(input, io, async (cluster) => {
      const { answer, header } = await cluster.call({ type: 'get', domain, freshness: 'linearizable' });
      // The revision keeps a late retry from ending the next cool-down.
      const ended =
        answer.lease === undefined &&
        header !== undefined &&
        (await cluster.call({ type: 'forceRelease', domain, token: header.revision, note, coolDown: true })).answer
          .released;
      const why =
        answer.lease !== undefined
          ? `no, the domain is held: fencepost force-release ends lease ${answer.lease.token} and its minimum hold`
          : answer.coolDownLeftMs > 0
            ? 'no: for a semaphore, name one of the slots that fencepost list shows'
            : 'no, the domain is not in a cool-down';
      print(io, input.has('json'), { ended, domain }, [
        ['ended', ended ? { text: 'yes', tone: 'good' } : { text: why, tone: 'bad' }],
        ['domain', domain],
      ]);
      return ended ? EXIT.ok : EXIT.no;
    });
  },
};
