import { stat } from 'node:fs/promises';
import { afterAll, expect, it } from 'vitest';
import type { MemberAddress } from '../../../src/core/raft/types.js';
import { prepareDirectory } from '../../../src/server/storage/directory.js';
import { type Files, nodeFiles } from '../../../src/base/os/files.js';
import { storeGenesis } from '../../../src/server/storage/initialize.js';
import { moveMember } from '../../../src/server/storage/move.js';
import { openStore } from '../../../src/server/storage/open.js';
import { nodeStorage } from '../../../src/server/storage/ports.js';
import { DirectoryRefused } from '../../../src/server/storage/refused.js';
import { EXPECTED, freshPath, genesisFor, logWrite, memberA, removePaths, Reports } from './fixtures.js';

afterAll(removePaths);

async function stoppedMember(): Promise<{ from: string; to: string; addresses: MemberAddress[] }> {
  const from = await freshPath();
  const directory = await prepareDirectory(from, EXPECTED);
  const genesis = genesisFor(directory);
  await storeGenesis(from, genesis, memberA(directory));
  const addresses = genesis.members.map(({ node }) => ({ node, peerAddress: `${node}.new:7201` }));
  return { from, to: await freshPath(), addresses };
}

async function opens(path: string): Promise<boolean> {
  try {
    await (await openStore(path, EXPECTED)).close();
    return true;
  } catch (error) {
    if (error instanceof DirectoryRefused) return false;
    throw error;
  }
}

it('the incarnation depends on the addresses, but not on their order', async () => {
  const moved = async (change: (addresses: MemberAddress[]) => MemberAddress[]) => {
    const { from, to, addresses } = await stoppedMember();
    return (await moveMember(from, to, change(addresses))).incarnation;
  };
  const first = await moved((same) => same);
  expect(await moved((all) => all.toReversed())).toBe(first);
  expect(await moved((all) => all.map(({ node }) => ({ node, peerAddress: `${node}.other:7201` })))).not.toBe(first);
});

it('a move rejects a missing address, a target with data, a running node and a second move', async () => {
  const { from, to, addresses } = await stoppedMember();
  await expect(moveMember(from, to, addresses.slice(1))).rejects.toThrow(`no new address: ${EXPECTED.node}.`);
  await expect(moveMember(from, (await stoppedMember()).from, addresses)).rejects.toThrow('is not empty');
  const running = await openStore(from, EXPECTED);
  await expect(moveMember(from, to, addresses)).rejects.toThrow(DirectoryRefused);
  await running.close();
  await moveMember(from, to, addresses);
  expect([await opens(from), await opens(to)]).toEqual([false, true]);
  await expect(moveMember(from, await freshPath(), addresses)).rejects.toThrow(`it was moved to ${to}`);
});

it('a move writes a private directory', async () => {
  const { from, to, addresses } = await stoppedMember();
  await moveMember(from, to, addresses);
  expect((await stat(to)).mode & 0o777).toBe(0o700);
});

it('a move fails if the node has run in the meantime', async () => {
  const { from, to, addresses } = await stoppedMember();
  const makeDirectory: Files['makeDirectory'] = async (path) => {
    const store = await openStore(from, EXPECTED);
    store.listen(new Reports());
    store.write(logWrite(1, store.loaded.hard.term + 1, []));
    await store.close();
    await nodeFiles.makeDirectory(path);
  };
  const moving = moveMember(from, to, addresses, { ...nodeStorage, files: { ...nodeFiles, makeDirectory } });
  await expect(moving).rejects.toThrow('changed during the move');
  expect([await opens(from), await opens(to)]).toEqual([true, false]);
});

it.each([
  ['RETIRED', true],
  ['IDENTITY', false],
])('a crash before %s is written never leaves two directories of the member', async (name, oldOpens) => {
  const { from, to, addresses } = await stoppedMember();
  const rename: Files['rename'] = (source, target) =>
    target.endsWith(name) ? Promise.reject(new Error('crash')) : nodeFiles.rename(source, target);
  await expect(moveMember(from, to, addresses, { ...nodeStorage, files: { ...nodeFiles, rename } })).rejects.toThrow(
    'crash',
  );
  expect([await opens(from), await opens(to)]).toEqual([oldOpens, false]);
});
