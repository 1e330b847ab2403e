import type { Mutants } from './mutants.js';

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
  'any claim admits a write': [["fencing.claim_for_write(domain) ->> 'status'", "'applied'"]],
  'a generated trigger ignores the domain': [[', %3$s, pg_catalog.chr(10))', ')']],
  'a domain stays admitted after its claim has changed': [
    ["case when claim ->> 'status' = 'applied' then domain end", 'domain'],
  ],
  "a write raises the fence for its connection's lease": [
    ['if presented <= coalesce(highest, (fencing.floor_of(domain)).token - 1) then', 'if true then'],
  ],
  "a connection's stale lease passes": [
    ['try_advance(domain, presented, lease[3]', 'try_advance(domain, highest, lease[3]'],
  ],
  'any role may use maintenance': [["pg_has_role(writer, c.relowner, 'usage')", 'true']],
  'floors are ignored': [['if absent then old := fencing.floor_of(try_advance.domain); end if;', '']],
  'the floor is the lowest pruned token': [['greatest(max(d.token) + 1, old.token)', 'least(min(d.token), old.token)']],
  'the floor forgets its issuer': [['floor.issuer := coalesce(each.issuer, floor.issuer);', '']],
  'an old snapshot misses a prune': [['perform from fencing.settings for share;', 'null;']],
};

/** These do no harm until the server crashes. */
export const POSTGRES_CRASH_MUTANTS: Mutants = {
  'a reading call does not flush its raise': [["setval('fencing.flushed', 1)", '1']],
  'the work commits as lazily as its raise': [
    ["set_config('synchronous_commit', 'off', true)", "set_config('synchronous_commit', 'off', false)"],
  ],
};
