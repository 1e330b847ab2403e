/** Mutants of the SQL files. Each removes one safety rule: it replaces every `from` by `to`. */
export type Mutants = Readonly<Record<string, readonly (readonly [from: string, to: string])[]>>;

export const POSTGRES_MUTANTS: Mutants = {
  'a holder takes no shared lock': [['perform pg_advisory_xact_lock_shared(1718969203, key);', 'null;']],
  'the short path takes no shared lock': [['pg_try_advisory_xact_lock_shared(1718969203, hashtext(name))', 'true']],
  'a lower token lowers the fence': [
    ['elsif old.token > try_advance.token then', 'elsif false then'],
    ['where f.token <= excluded.token and', 'where'],
  ],
  'an early raise takes no lock': [['pg_try_advisory_xact_lock(1718969203, hashtext(name))', 'true']],
  'an early raise lowers the fence': [['f.token < presented and', 'f.token <> presented and']],
  'an early raise ignores floors': [['floor := fencing.floor_of(name);', '']],
  'a batch ignores its rejection': [
    [
      "report::json ->> 'status' = 'ready'",
      "fencing.set_claim(leases::json -> 0 ->> 'domain', '{\"status\": \"applied\"}') <> ''",
    ],
  ],
  'an old snapshot decides': [['where f.domain = try_advance.domain for share', 'where f.domain = try_advance.domain']],
  'the raise shares the transaction of the work': [["then status := 'raised'; end if;", 'then null; end if;']],
  'issuers are not compared': [['fencing.full_issuer(old.issuer) <> fencing.full_issuer(try_advance.issuer)', 'false']],
  'a shared lease may write': [["jsonb_build_object('status', 'shared',", "jsonb_build_object('status', 'applied',"]],
  'any claim admits a write': [
    ["if status = 'applied' then return true;", 'if fencing.claims() is not null then return true;'],
  ],
  'any role may use maintenance': [["c.relowner, 'usage')", "c.relowner, 'usage') or true"]],
  'floors are ignored': [['if absent then old := fencing.floor_of(try_advance.domain); end if;', '']],
  'the floor is the lowest pruned token': [['greatest(max(d.token) + 1, old.token)', 'least(min(d.token), old.token)']],
  'the floor forgets its issuer': [['floor.issuer := coalesce(each.issuer, floor.issuer);', '']],
  'an old snapshot misses a prune': [['perform from fencing.settings for share;', 'null;']],
};

export const MYSQL_MUTANTS: Mutants = {
  'a holder takes no shared lock': [
    ['/*M! lock in share mode */ /*!80029 for share */ skip locked', ''],
    ['lock in share mode', ''],
  ],
  'a lower token lowers the fence': [
    ['elseif o_token > p_token then', 'elseif false then'],
    ['if o_token < p_token or', 'if o_token <> p_token or'],
  ],
  'issuers are not compared': [['call fencing_same_issuer(o_issuer, p_issuer, v_same);', '']],
  'any claim admits a write': [['and locate(cast(', 'and 1 + locate(cast(']],
  'any account may use maintenance': [['elseif hex(trim(trailing', 'elseif true or hex(trim(trailing']],
  'floors are ignored': [['greatest(io_token, coalesce(max(f.token), 0))', 'io_token']],
  'the floor is the last pruned token': [['greatest(v_floor, v_token + 1)', 'v_token']],
  'the floor forgets its issuer': [['coalesce(max(f.issuer), io_issuer)', 'io_issuer']],
};

export function mutated(sql: string, changes: Mutants[string]): string {
  return changes.reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`the SQL no longer has: ${from}`);
    return text.replaceAll(from, () => to);
  }, sql);
}
