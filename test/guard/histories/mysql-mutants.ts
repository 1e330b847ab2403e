import type { Mutants } from './mutants.js';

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
  'any session may claim to be an event': [["or substring_index(user(), '@', 1) <> 'event_scheduler'", '']],
  'rows are checked only after the write': [["v_name, ' ', v_timing, ' ',", "v_name, ' after ',"]],
  'any lease admits an insert': [["p_event = 'after delete'", "p_event in ('after delete', 'after insert')"]],
  'a handler can catch a late rejection': [['kill query connection_id();', '']],
  'a pass covers every domain': [
    ['sysdate(2), p_new)', 'sysdate(2))'],
    ["sysdate(2), ', v_first, ')", 'sysdate(2))'],
  ],
  'a pass covers later statements': [['now(6), sysdate(2),', 'sysdate(2),']],
  'a pass never expires': [['now(6), sysdate(2),', 'now(6),']],
  'a pass outlives a rollback': [['row_count() = 1 and ', '']],
  'a pass outlives a guard': [[' and @fencing_judged is not null', '']],
  'a clock at a whole second earns a pass': [['microsecond(now(6)) > 0 and ', '']],
  'a clock in the future earns a pass': [['now(6) < sysdate(6) and ', '']],
  'floors are ignored': [['greatest(io_token, coalesce(max(f.token), 0))', 'io_token']],
  'the floor is the last pruned token': [['greatest(v_floor, v_token + 1)', 'v_token']],
  'the floor forgets its issuer': [['coalesce(max(f.issuer), io_issuer)', 'io_issuer']],
};
