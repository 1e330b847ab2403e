/** Declares the test of generated programs for each ORM of a language. */
import { expect, it } from 'vitest';
import { EXTENDED_TAG, FULL_TAG, IS_SOAK, type Row, sized } from '../../support/gate.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { ProgramDatabase } from './database.js';
import { Interpreter, type Launch } from './interpreter.js';
import { drawProgram, type Features } from './program.js';
import { ProgramRun } from './run.js';

export interface Orm extends Features, Row {
  readonly name: string;
  /** Why the test must be skipped, or undefined if it can run. */
  readonly missing?: string | undefined;
  readonly launch: () => Promise<Launch>;
}

const SEEDS = process.env['FENCEPOST_ORM_SEEDS'] ?? (IS_SOAK ? '1-2000' : sized('1-60', '1-200'));
/** Each breach can cost a timeout, and a few show what is wrong. */
const MAX_BREACHES = 3;

export function testPrograms(orms: readonly Orm[]): void {
  const [first = 1, last = first] = SEEDS.split('-').map(Number);
  for (const orm of orms) {
    const options = { timeout: 3_600_000, tags: [orm.full === true ? FULL_TAG : EXTENDED_TAG] };
    it(`programs in ${orm.name} commit a right result or fail`, options, async (context) => {
      if (orm.missing !== undefined) context.skip(orm.missing);
      const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
      await using database = await ProgramDatabase.start(kind);
      await using interpreter = new Interpreter(await orm.launch(), database.port);
      const breaches: string[] = [];
      let ordinaryCalls = 0;
      for (let seed = first; seed <= last && breaches.length < MAX_BREACHES; seed++) {
        const verdict = await new ProgramRun(database, interpreter, drawProgram(seed, orm), orm).judge();
        if (verdict.breach !== undefined) breaches.push(verdict.breach);
        ordinaryCalls += verdict.ordinaryCalls;
      }
      expect(breaches.length, breaches.join('\n\n')).toBe(0);
      expect(ordinaryCalls).toBeGreaterThanOrEqual(Math.floor((last - first) / 4));
    });
  }
}
