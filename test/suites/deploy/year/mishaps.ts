/** An operator's mistakes and omissions, each with the repair that the product's messages ask for. */
import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { until } from '../../../support/until.js';
import type { Checker, Site } from './checker.js';
import { actionsIn, type Operator, SHOP } from './operator.js';
import { credentialsIn } from './probe.js';

const DAY_MS = 86_400_000;
const REPLACE_TOKEN = 'rotate-token billing --leaked';

/** One operator replaces a leaked token, and another renews the certificates from an earlier copy of the directory. */
export async function useOlderCopy({ operator, members }: Site, checker: Checker, newerIsLost: boolean): Promise<void> {
  cpSync(SHOP, 'older', { recursive: true });
  checker.dropped.push({ token: credentialsIn(`${SHOP}/billing`).token });
  await operator.run(operator.command(SHOP, REPLACE_TOKEN));
  await untilWarning(operator, 'no node has the latest run');
  await operator.task(REPLACE_TOKEN);

  if (operator.usesSsh) await operator.expectRefusal('older', 'renew', 'out of date');
  const installs = commandsWith('install.sh', await operator.run(operator.command('older', 'renew')));
  assert.equal(installs.length, members.size);
  for (const install of installs) {
    const { code, stdout } = await operator.try(`${install} 2>&1`);
    assert.ok(code !== 0 && /rotate(-token)? billing/.test(stdout), `a host did not reject an older folder: ${stdout}`);
  }
  if (!newerIsLost) return;

  checker.dropped.push({ token: credentialsIn(`${SHOP}/billing`).token });
  rmSync(SHOP, { recursive: true });
  renameSync('older', SHOP);
  await untilWarning(operator, 'is out of date');
  for (const machine of members.values()) await machine.ssh('rm /etc/fencepost/runs.txt');
  await operator.task(REPLACE_TOKEN);
}

/** Gives the hosts the certificates of a year ago, which have a day left or have expired during a power cut. */
export async function ageCertificates({ operator, members }: Site, checker: Checker, expired: boolean): Promise<void> {
  cpSync(SHOP, 'last-year', { recursive: true });
  writeFileSync('last-year.cjs', `const now = Date.now; Date.now = () => now() - ${(expired ? 366 : 364) * DAY_MS};`);
  await operator.run(`NODE_OPTIONS='--require ./last-year.cjs' ${operator.command('last-year', 'renew')}`);
  for (const [node, machine] of members) {
    // The installer would reject expired certificates, so the files are placed as it did a year ago.
    await operator.run(`scp last-year/${node}/*.pem root@${machine.address}:/etc/fencepost`);
    await machine.ssh('sha256sum /etc/fencepost/*.pem >>/etc/fencepost/installed.sha256');
    if (!expired) continue;
    machine.powerOff();
    await machine.boot();
    await until(`${node} to exit`, () => !machine.runsNode);
    assert.match(machine.log, /expired on .*: renew it/);
  }
  if (expired) await checker.unhealthy();
  else await untilWarning(operator, 'renew it');
}

/** While the cluster can spare no member, the operator pastes the steps that replace a sound one. */
export async function replaceWrongNode({ operator, members }: Site, checker: Checker): Promise<void> {
  const [[node, sound] = assert.fail('no members'), ...others] = members;
  const down = others.slice(0, Math.floor(others.length / 2)).map(([, machine]) => machine);
  for (const machine of down) await machine.ssh('systemctl stop fencepost');
  const { exits } = sound;
  if (operator.usesSsh)
    await operator.expectRefusal(SHOP, `reinstall ${node}`, others.length > 1 ? 'cannot spare' : 'majority');
  else {
    const printed = await operator.run(operator.command(SHOP, `reinstall ${node}`));
    await Promise.all(commandsWith(`root@${sound.address} `, printed).map((command) => operator.try(command)));
  }
  assert.equal(sound.exits, exits, `a step has stopped ${node}, which the majority needs`);
  await checker.serves(sound);
  // The steps of a renewal start the stopped nodes.
  await operator.task('renew');
}

function commandsWith(text: string, printed: string): string[] {
  return actionsIn(printed)
    .map(({ command }) => command)
    .filter((command) => command.includes(text));
}

async function untilWarning(operator: Operator, text: string): Promise<void> {
  const warns = async (): Promise<boolean> => (await operator.try('fencepost health')).stdout.includes(text);
  await until(`health to warn "${text}"`, warns, { everyMs: 1000 });
}
