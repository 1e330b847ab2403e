import { MAX_NOTE_BYTES } from '../../base/limits.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { print } from '../output/print.js';
import { nowLive } from './slots.js';

/** `fencepost force-release <domain> <token> --note TEXT`. */
export const spec: CommandSpec = {
  operands: '<domain> <token>',
  options: [
    {
      flag: 'note',
      value: 'TEXT',
      about: `the reason, for the audit log and the holder (required, 1–${MAX_NOTE_BYTES} bytes)`,
    },
    ...CLUSTER_OPTIONS,
  ],
  notes: `The holder may keep working until it learns of the loss, or until its own clock says that the TTL has run out. Only
a guard stops its writes, once a successor has raised the fence.

Take the token from "fencepost get". The token is required so that you cannot end a newer lease by accident.`,
  exitCodes: `Exit codes: 0 the lease was ended; 1 no current lease of the domain has this token; 2 usage error;
3 the cluster was unreachable or returned an error.`,
  async run(input, io) {
    const domain = input.leasedDomain();
    const token = input.token();
    const note = input.note();
    return await runOnCluster(input, io, async (cluster) => {
      const { answer } = await cluster.call({ type: 'forceRelease', domain, token, note });
      const { released, currentToken } = answer;
      const live = currentToken === 0 ? null : String(currentToken);
      const liveText = released || input.has('json') ? '' : await nowLive(cluster, { domain, token }, currentToken);
      print(io, input.has('json'), { released, domain, token: String(token), currentToken: released ? null : live }, [
        ['released', released ? { text: 'yes', tone: 'good' } : { text: 'no, this lease was not live', tone: 'bad' }],
        ['domain', domain],
        ...(released ? [] : [['now live', liveText] as const]),
      ]);
      return released ? EXIT.ok : EXIT.no;
    });
  },
};
