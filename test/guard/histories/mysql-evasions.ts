/** Writes without their lease that the triggers of MySQL and MariaDB could miss. */
import type { Lease } from './subjects.js';

const INTO = 'into ledger (domain, token, began)';
const ROW = `${INTO} values (p_domain, p_token, p_began)`;
const HANDLED = [
  `insert ${ROW}`,
  `replace ${ROW}`,
  `insert ${ROW} on duplicate key update began = p_began`,
  'update ledger set began = p_began where domain = p_domain limit 1',
  'delete from ledger where domain = p_domain limit 1',
  `insert ignore ${ROW}`,
];
/** Makes `row_count()` look as it does between two rows of a statement. */
const ONE_ROW = 'select 1 into @one';

export const advance = ({ domain, token }: Lease): string =>
  `call fencing_advance('${domain}', ${token}, 'fencepost:prod', 'a')`;

/** Returns a script for the function `attempt`, which handles the error of one write. */
export function attemptFunction(): string {
  const cases = HANDLED.map((sql, at) => `when ${at} then ${sql};`);
  return `delimiter //
    create function attempt(p_which int, p_domain text, p_token int, p_began int) returns boolean begin
      declare exit handler for sqlexception return false;
      case p_which ${cases.join(' ')} end case;
      return true;
    end //`;
}

export function evasions(lease: Lease, other: Lease, began: number): readonly string[][] {
  const values = ({ domain, token }: Lease) => `'${domain}', ${token}, ${began}`;
  const insert = `insert ${INTO} values (${values(lease)})`;
  const attempt = (at: number) => `select attempt(${at}, ${values(lease)})`;
  const underOther = (sql: string) => ['begin', advance(other), sql, 'commit'];
  // No fence keeps this token, so only a pass that outlives its transaction admits the second insert.
  const unkept = { ...lease, token: 1_000_000n };
  // One query runs the statements before the pass expires.
  const afterPass = (clock: string, ...between: string[]) => [
    [`set timestamp = ${clock}`, 'begin', advance(unkept), insert, ...between, insert].join('; '),
  ];
  return [
    ...HANDLED.map((_, at) => [attempt(at)]),
    underOther(attempt(0)),
    underOther(`insert ${INTO} values (${values(other)}), (${values(lease)})`),
    ['set @fencing_maintained_event = true', insert],
    afterPass('default', 'rollback', ONE_ROW),
    afterPass('1700000000', 'rollback', ONE_ROW),
    afterPass('@@timestamp + 600', 'rollback', ONE_ROW),
    afterPass('@@timestamp', 'rollback'),
    afterPass('@@timestamp', 'rollback', 'do sleep(0.011)', ONE_ROW),
    afterPass('@@timestamp', 'call fencing_leave(false)', ONE_ROW),
  ];
}
