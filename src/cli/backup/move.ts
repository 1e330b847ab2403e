import { resolve } from 'node:path';
import { parseAddress } from '../../base/address.js';
import type { MemberAddress } from '../../base/generated/internal.js';
import { isNodeId } from '../../base/ids.js';
import { moveMember } from '../../server/backup/files.js';
import { parseSetting } from '../../server/config/values.js';
import { copyHistory } from '../../server/history/copy.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { JSON_OPTION } from '../connection/options.js';
import { isWithin, required } from './options.js';
import { printOutcome, withHistory } from './views.js';

const NEXT = 'move every other member, check that all print this incarnation, and start them at their new addresses';

/** `fencepost move`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'from', value: 'DIR', about: 'the data directory of the member, which must be stopped (required)' },
    { flag: 'data-dir', value: 'DIR', about: 'the empty data directory to write (required)' },
    { flag: 'members', value: 'ID=HOST:PORT,…', about: 'the new peer addresses of all members (required)' },
    JSON_OPTION,
  ],
  notes: `Use this command if a majority of the members change their peer addresses at once. A peer address is where the other
members reach a node. To move a single member, use "fencepost member set-address" instead.

Stop all members, and run this command on each of them with the same --members. All leases, tokens and the lease
history are kept. The moved cluster gets a new incarnation, which is the id that tells it from the old cluster. It
therefore rejects any member that was not moved. After the move, no node can start on the --from directory.

See docs/operations/by-hand.md.`,
  exitCodes: 'Exit codes: 0 success; 1 a directory was rejected, or cannot be read or written; 2 usage error.',
  async run(input, io) {
    const from = resolve(io.folder, required(input, 'from', "give the member's data directory"));
    const dataDir = resolve(io.folder, required(input, 'data-dir', 'give an empty directory'));
    const addresses = readAddresses(input);
    if (input.problems.length === 0 && (await isWithin(from, dataDir)))
      input.addProblem("--data-dir must be outside --from: rename the member's directory first");
    input.finish();
    return await printOutcome(io, input.has('json'), 'move', async () => {
      const { cluster, node, incarnation } = await moveMember(from, dataDir, addresses);
      const rows = Object.entries({ cluster, node, incarnation, 'moved into': dataDir, next: NEXT });
      const json = { cluster, node, incarnation, dataDir };
      return withHistory({ json, rows }, await copyHistory(from, dataDir, 'move'));
    });
  },
};

function readAddresses(input: Input): MemberAddress[] {
  const text = required(input, 'members', 'give the new peer addresses of all members');
  if (text === '') return [];
  const addresses: MemberAddress[] = [];
  for (const item of parseSetting('members', text) as readonly (string | Record<'nodeId' | 'peerAddress', string>)[]) {
    const shown = JSON.stringify(typeof item === 'string' ? item : `${item.nodeId}=${item.peerAddress}`);
    if (typeof item === 'string' || !isNodeId(item.nodeId) || parseAddress(item.peerAddress) === undefined)
      input.addProblem(`--members must be ID=HOST:PORT,…; ${shown} is not one`);
    else if (addresses.some(({ node, peerAddress }) => node === item.nodeId || peerAddress === item.peerAddress))
      input.addProblem(`--members repeats the id or the address of ${shown}: give each member its own`);
    else addresses.push({ node: item.nodeId, peerAddress: item.peerAddress });
  }
  return addresses;
}
