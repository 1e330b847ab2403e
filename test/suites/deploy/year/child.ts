/**
 * Runs one year in the working directory. The arguments are JSON: the seed, the programs, and the folder of OpenSSH
 * or null. The transcript goes to standard output, and a failure to standard error.
 */
import { symlinkSync } from 'node:fs';
import { basename } from 'node:path';
import { note } from './note.js';
import { drawAccidents, drawYear } from './plan.js';
import { Sshd } from './sshd.js';
import { type Programs, Year } from './year.js';

const LOG_LINES = 15;

const words = process.argv.slice(2).map((word): unknown => JSON.parse(word));
const [seed, programs, openssh] = words as [number, Programs, string | null];
for (const { archive } of [programs.current, programs.lastRelease]) symlinkSync(archive, basename(archive));
const year = new Year(programs, openssh === null ? undefined : new Sshd(openssh));
const begun: string[] = [];
/** The length of each host's log before the present event. */
let logged: number[] = [];

// The workers and the probes fail in the background.
process.on('uncaughtException', (error) => {
  const logs = year.network.machines.flatMap(({ address, log }, at) => {
    const lines = log.slice(logged[at]).match(/.+/g);
    return lines === null ? [] : [`\nThe log of ${address}:`, ...lines.slice(-LOG_LINES)];
  });
  console.error([error.message, '\nThe events so far:', ...begun, ...logs].join('\n'));
  process.exit(1);
});

for (const [at, event] of drawYear(seed).entries()) {
  begun.push(JSON.stringify(event));
  logged = year.network.machines.map(({ log }) => log.length);
  note(`EVENT ${JSON.stringify(event)}`);
  await year.live(event, drawAccidents(seed, at));
}
process.exit(0);
