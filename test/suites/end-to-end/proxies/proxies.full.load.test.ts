/** Plays the table of docs/guides/takeover.md behind real proxies. test/suites/end-to-end/README.md has the method. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { patchedPackage, ROOT } from '../../../support/processes/package.js';
import { seedsFrom } from '../../../support/seeds.js';
import { haproxyMissing } from '../../../support/third-party/haproxy.js';
import { nginxMissing } from '../../../support/third-party/nginx.js';
import { buildAdapter, goMissing } from '../../clients/go/toolchain.js';
import { javaAdapter, javaMissing } from '../../clients/java/toolchain.js';
import { installedWheel, pythonMissing } from '../../clients/python/environment.js';
import { holdBehindBuffer } from './buffering.js';
import { packetFilterMissing } from './packets.js';
import { drawPlan, type Round, ROUND_MS } from './plan.js';
import { Team } from './team.js';
import { type Programs, together, World } from './world.js';

const SEEDS = seedsFrom('FENCEPOST_PROXY_SEEDS', '1,8');
/** Every seed kills the holder of a scheduled job. This one also has a TypeScript holder behind the buffer. */
const KILLING_SEED = 1;
const TRANSCRIPTS = join(ROOT, '.cache/proxies');
const missing = nginxMissing ?? haproxyMissing ?? packetFilterMissing ?? goMissing ?? javaMissing ?? pythonMissing;

async function play(name: string, seed: number, programs: Programs): Promise<void> {
  const plan = drawPlan(seed);
  await using world = await World.start(programs);
  try {
    await world.untilAllServe();
    const teams = plan.teams.map((team, index) => new Team(world, team, index));
    await together(teams.map((team) => team.start()));
    for (const [index, round] of plan.rounds.entries()) {
      await together(teams.map((team) => team.prepare(index)));
      const beside = index === 0 ? [holdBehindBuffer(world, plan.buffered)] : [];
      await together([playRound(world, teams, round), ...beside]);
    }
  } catch (error) {
    world.note(`FAILED: ${String(error)}\n${world.cluster.logs()}`);
    throw error;
  } finally {
    mkdirSync(TRANSCRIPTS, { recursive: true });
    writeFileSync(join(TRANSCRIPTS, `${name}.txt`), `${world.transcript.join('\n')}\n`);
  }
}

async function playRound(world: World, teams: readonly Team[], round: Round): Promise<void> {
  const { nodeFault, atMs, transfersAfterDeaths } = round;
  const termBeforeFaults = await world.term();
  const faults = teams.map((team) => team.disturb());
  if (nodeFault !== 'none') faults.push(sleep(atMs).then(() => world.inject(nodeFault)));
  await together([...faults, sleep(ROUND_MS)]);
  // A stalled machine may have caused an election at any time.
  const electionAtMs = (await world.term()) > termBeforeFaults ? 0 : Infinity;
  const nodeFaultAtMs = nodeFault === 'none' ? electionAtMs : atMs;
  await together(teams.map((team) => team.checkSurvival(nodeFaultAtMs)));

  const termBeforeDeaths = await world.term();
  await together(teams.map((team) => team.killHolder()));
  if (transfersAfterDeaths) await world.inject('transfer');
  await together(teams.map((team) => team.checkTakeover(termBeforeDeaths)));
}

describe.skipIf(missing).concurrent(missing ?? 'behind nginx and HAProxy', { timeout: 900_000 }, () => {
  const built: AsyncDisposable[] = [];
  let others: Omit<Programs['adapters'], 'TypeScript'>;

  function programsOf(root: string): Programs {
    const adapter = join(ROOT, 'test/suites/clients/conformance/typescript-adapter.mjs');
    return { server: root, adapters: { ...others, TypeScript: [process.execPath, adapter, root] } };
  }

  beforeAll(async () => {
    const [go, wheel, java] = await Promise.all([buildAdapter({ race: false }), installedWheel(), javaAdapter()]);
    built.push(go, wheel);
    const python = [wheel.python, join(ROOT, 'clients/python/tests/conformance_adapter.py')];
    others = { Go: [go.path], Python: python, Java: java };
  });

  afterAll(async () => {
    for (const each of built) await each[Symbol.asyncDispose]();
  });

  it.for(SEEDS)('seed %i has the outcomes of the manual', (seed) => play(String(seed), seed, programsOf(ROOT)));

  it.for([
    {
      bug: 'a leader that denies a scheduled run at once',
      patch: {
        file: 'core/replica/lifelines/successors.js',
        text: 'state.troubled.size === 0 ||',
        replacement: 'true ||',
      },
      message: /^scheduled.*waits for the TTL, against the row "The holder is killed"/,
    },
    {
      bug: 'a client that closes its silent lifeline',
      patch: {
        file: 'client/lifeline/attempts.js',
        text: '#onSilence(attempt) {',
        replacement: '#onSilence(attempt) { this.#close(attempt);',
      },
      message: /a live holder behind a buffer must keep its lease/,
    },
  ])('the test finds $bug', async ({ bug, patch, message }) => {
    await using broken = await patchedPackage(patch);
    await expect(play(bug, KILLING_SEED, programsOf(broken.path))).rejects.toThrow(message);
  });
});
