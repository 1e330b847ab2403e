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
  'floors are ignored': [['greatest(io_token, coalesce(max(f.token), 0))', 'io_token']],
  'the floor is the last pruned token': [['greatest(v_floor, v_token + 1)', 'v_token']],
  'the floor forgets its issuer': [['coalesce(max(f.issuer), io_issuer)', 'io_issuer']],
};
