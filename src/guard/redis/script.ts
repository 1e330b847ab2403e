/** The Lua scripts of the guard. One script checks the fences, raises them and runs the caller's work. */
import { clusterIssuer } from '../../base/issuer.js';
import { MAX_JUMP, MAX_TOKEN } from '../core/fence.js';
import { type RedisArgument, type Script, scriptOf } from './client.js';

/** The key prefix of fences. Each fence is a hash at `fencepost:fence:{domain}`. */
export const PREFIX = 'fencepost:fence:';

/** The key of a fence. The braces are a hash tag: Redis Cluster puts the fence in one slot with `{domain}` keys. */
export function fenceKey(domain: string): string {
  return `${PREFIX}{${domain}}`;
}

/** Ends with a brace, so that an ACL pattern such as `~fencepost:fence:{orders/*}` also covers the absent key. */
const ABSENT_SUFFIX = ':{absent}';

/**
 * A key in the fence's hash slot that never exists. Declared after a script's other keys, it keeps the script from
 * starting while that slot moves between cluster nodes: a node rejects a multi-key request unless it has all keys.
 *
 * Declaring the keys of the data would not be enough. The server checks each command of a script again, so on the
 * slot's old node a script would fail halfway if it deleted a key and then wrote to it.
 */
export function absentKey(domain: string): string {
  return fenceKey(domain) + ABSENT_SUFFIX;
}

/** Detects a driver's `keyPrefix`. A driver prefixes KEYS, but not the keys of a command list, which travel in ARGV. */
const KEY_PREFIX_CHECK = "if KEYS[1] ~= ARGV[2] then return {'prefixed', KEYS[1]} end";

/**
 * A Lua function that describes the damage to a stored fence, given its fields and TTL. It returns nil for a valid
 * fence. It compares tokens as strings, because decimal strings of equal length sort like their numbers.
 */
export const FENCE_DAMAGE_LUA = `local function fault(stored, ttl)
  if stored.err then return stored.err end
  if not (stored[1] and stored[2] and stored[3]) then return 'token, issuer or incarnation is not there' end
  local size = #stored[1]
  if not string.find(stored[1], '^[1-9]%d*$') or size > 19 or (size == 19 and stored[1] > '${MAX_TOKEN}') then
    return 'its token is ' .. stored[1]
  end
  if ttl ~= -1 then return 'it has a time to live' end
end
`;

/** The first words of the error replies after which some driver sends a script again. */
const RESENT_ERRORS = 'ASK MOVED TRYAGAIN CLUSTERDOWN LOADING NOSCRIPT READONLY MASTERDOWN';

/**
 * Wraps `work` in the script that checks and raises the fences.
 *
 * With the `#!lua` header, Redis 7 checks before the script starts whether it may write at all (replica, out of memory,
 * full disk, too few replicas). Those conditions therefore cannot leave an operation half applied.
 *
 * Lua numbers are doubles, so each token is split into two exact halves of ten digits. `step`, the difference between
 * two tokens, is exact up to 2^53. A larger one is rounded, but its magnitude is still far above MAX_JUMP (6.3e14).
 *
 * KEYS: the fences; the keys of the work; on a cluster, the {@link absentKey} of the first fence.
 *
 * ARGV: the number of leases; the first key without any driver prefix; token, issuer and incarnation of each lease;
 * then the arguments of the work. A token may be followed by a slash and the token that its fence is known to have reached.
 *
 * A driver repeats a script after certain error replies, so the work's own errors of that form get a prefix.
 */
function guarded(work: string): string {
  return `#!lua
local throw, error = error, nil; local work = function(KEYS, ARGV) --[[work]] ${work}
--[[work]] end
local function own(value)
  local word = type(value) == 'table' and type(value.err) == 'string' and string.match(value.err, '^%-?(%u+)')
  if not (word and string.find(' ${RESENT_ERRORS} ', ' ' .. word .. ' ', 1, true)) then return value end
  return {err = 'ERR the script failed: ' .. value.err}
end
error = function(value, level) throw(own(value), level == 0 and 0 or (level or 1) + 1) end
local count = tonumber(ARGV[1])
${KEY_PREFIX_CHECK}
${FENCE_DAMAGE_LUA}
local function halves(token)
  local padded = string.rep('0', 20 - #token) .. token
  return tonumber(string.sub(padded, 1, 10)), tonumber(string.sub(padded, 11))
end
local raised, earlier = {}, {}
for i = 1, count do
  local token, reached = string.match(ARGV[3 * i], '^(%d+)/?(%d*)$')
  local issuer, incarnation = ARGV[3 * i + 1], ARGV[3 * i + 2]
  local ttl = redis.call('PTTL', KEYS[i])
  if ttl == -2 then
    if reached ~= '' then return {'moved', i, '0'} end
    raised[#raised + 1] = i
  else
    local stored = redis.pcall('HMGET', KEYS[i], 'token', 'issuer', 'incarnation')
    local damage = fault(stored, ttl)
    if damage then return {'damaged', i, damage} end
    local high, low = halves(token)
    local storedHigh, storedLow = halves(stored[1])
    local step = (high - storedHigh) * 1e10 + (low - storedLow)
    local same = incarnation == stored[3]
    local storedIssuer = string.find(stored[2], ':', 1, true) and stored[2] or '${clusterIssuer('')}' .. stored[2]
    local reason = issuer ~= storedIssuer and 'issuer' or step < 0 and 'stale' or step > ${MAX_JUMP} and 'jump'
      or step == 0 and not same and 'incarnation'
    if reason then return {'refused', i, stored[1], stored[2], stored[3], reason} end
    if #stored[1] < #reached or #stored[1] == #reached and stored[1] < reached then return {'moved', i, stored[1]} end
    if step > 0 then
      raised[#raised + 1] = i
      if not same and not earlier[1] then earlier[1] = stored[3] end
    end
  end
end
for _, i in ipairs(raised) do
  redis.call('HSET', KEYS[i], 'token', string.match(ARGV[3 * i], '%d+'), 'issuer', ARGV[3 * i + 1], 'incarnation', ARGV[3 * i + 2])
end
local keys, args = {}, {}
local last = KEYS[#KEYS] == KEYS[1] .. '${ABSENT_SUFFIX}' and #KEYS - 1 or #KEYS
for i = count + 1, last do keys[i - count] = KEYS[i] end
for i = 3 * count + 3, #ARGV do args[i - 3 * count - 2] = ARGV[i] end
local value = work(keys, args)
if type(value) == 'table' and value.err then return own(value) end
return {'applied', earlier, value}`;
}

/** Runs a command list. Redis cannot roll back, so the script returns the first error with the prior replies. */
const COMMANDS = scriptOf(
  guarded(`
local replies, number, at = {}, 0, 1
while ARGV[at] do
  local size = tonumber(ARGV[at])
  local reply = redis.pcall(unpack(ARGV, at + 1, at + size))
  if type(reply) == 'table' and reply.err then return {replies, reply.err} end
  number = number + 1
  replies[number] = reply
  at = at + size + 1
end
return {replies}`),
);

/** Builds an operator script for one fence. ARGV is as in `guarded`, with the script's arguments in place of leases. */
function operatorScript(flags: string, work: string): Script {
  return scriptOf(`#!lua${flags}
${KEY_PREFIX_CHECK}
${FENCE_DAMAGE_LUA}
local function look()
  local ttl = redis.call('PTTL', KEYS[1])
  if ttl == -2 then return end
  local stored = redis.pcall('HMGET', KEYS[1], 'token', 'issuer', 'incarnation')
  return stored, fault(stored, ttl)
end
${work}`);
}

export const READ = operatorScript(
  ' flags=no-writes',
  `local stored, damage = look()
if damage then return {'damaged', 1, damage} end
return {'applied', {}, stored or {}}`,
);
export const ALLOW = operatorScript(
  '',
  `local stored, damage = look()
if damage then return {'damaged', 1, damage} end
if stored then redis.call('HSET', KEYS[1], 'issuer', ARGV[3]) end
return {'applied', {}, stored and 1 or 0}`,
);
/**
 * Deletes a damaged fence first, which removes a value of the wrong type and any TTL. An intact fence is overwritten,
 * because a node from which the slot is moving could not create the key again.
 */
export const RESET = operatorScript(
  '',
  `local _, damage = look()
if damage then redis.call('DEL', KEYS[1]) end
redis.call('HSET', KEYS[1], 'token', ARGV[3], 'issuer', ARGV[4], 'incarnation', ARGV[5])
return {'applied', {}}`,
);

/** A command name and its arguments, such as `['HSET', 'stock:{orders/eu}', 'a', 9]`. Numbers are sent as strings. */
export type RedisCommand = readonly [name: string, ...args: (string | number | Buffer)[]];

/** A script with its keys and arguments, created by a {@link FencedScript}. Pass it to the guard's `fenced`. */
export interface ScriptCall {
  /** The complete Lua source, including the fence check, and its SHA-1. */
  readonly script: { readonly lua: string; readonly sha1: string };
  /** The keys, which the script sees as `KEYS[1]`, `KEYS[2]` and so on. */
  readonly keys: readonly string[];
  /** The arguments, which the script sees as the strings `ARGV[1]`, `ARGV[2]` and so on. */
  readonly args: readonly (string | number | Buffer)[];
}

/** Binds keys and arguments to a script created by {@link fencedScript}. */
export type FencedScript = (keys: readonly string[], args?: readonly (string | number | Buffer)[]) => ScriptCall;

/**
 * Creates a Lua script that runs atomically after the fence check. Use it for operations that read and then write.
 * `lua` is the body of a function with the parameters `KEYS` and `ARGV`, and its return value becomes the outcome's
 * value. Pass every key that the script accesses in `KEYS`.
 *
 * If the script fails or returns an error, `fenced` throws the server's error. Earlier writes are not rolled back, so do
 * all checks before the first write. The server serves no other client while the script runs, and only a shutdown can
 * stop a script that has written. Avoid unbounded loops.
 */
export function fencedScript(lua: string): FencedScript {
  const script = scriptOf(guarded(lua));
  return (keys, args = []) => ({ script, keys, args });
}

/** Returns the form of a script in which the server rejects every write. It cannot raise a fence. */
export function readOnly({ lua }: Script): Script {
  return scriptOf(lua.replace('#!lua', '#!lua flags=no-writes'));
}

/** The work of a run, ready to be sent. */
export interface Prepared {
  readonly script: Script;
  readonly keys: readonly string[];
  readonly args: readonly RedisArgument[];
  /** Whether the run only checks and raises the fences. Such a run is safe while their hash slot moves. */
  readonly isEmpty: boolean;
}

/** Commands that would delete or move the fences. */
const FORBIDDEN_COMMANDS = ['FLUSHALL', 'FLUSHDB', 'SWAPDB'];
/** Limit on the parts of one command. Lua's `unpack` returns at most 8 000 values. */
const MAX_PARTS = 7_000;
/** Limit on the values of one operation. Drivers spread them as function arguments, which uses stack space. */
const MAX_VALUES = 30_000;

const WRONG_WORK = "the work on Redis must be a list of commands, such as [['INCR', key]], or a call of a fencedScript";

/** Encodes a command list for the script. Throws a TypeError that lists every problem if the list is invalid. */
export function preparedCommands(commands: readonly RedisCommand[]): Prepared {
  if (!commands.every(Array.isArray)) throw new TypeError(WRONG_WORK);
  const problems: string[] = [];
  const args = commands.flatMap((given: readonly unknown[], at) => {
    const [name] = given;
    const where = `command ${at + 1} of ${commands.length} (${String(name)})`;
    if (typeof name !== 'string' || name === '') problems.push(`command ${at + 1} of ${commands.length} has no name`);
    else if (FORBIDDEN_COMMANDS.includes(name.toUpperCase())) problems.push(`${where} would delete or move the fences`);
    if (given.length > MAX_PARTS) problems.push(`${where} has ${given.length} parts; at most ${MAX_PARTS} are allowed`);
    return [String(given.length), ...argumentsOf(given, where, problems)];
  });
  checkSize(args, problems);
  if (problems.length > 0) throw new TypeError(`invalid Redis commands: ${problems.join('; ')}`);
  return { script: COMMANDS, keys: [], args, isEmpty: commands.length === 0 };
}

/** Encodes a script call. Throws a TypeError that lists every problem if a driver could not send the call. */
export function preparedCall({ script, keys, args }: ScriptCall): Prepared {
  if (![keys, args].every(Array.isArray)) throw new TypeError(WRONG_WORK);
  const problems: string[] = [];
  const sent = argumentsOf(args, 'ARGV', problems);
  for (const [at, key] of keys.entries())
    if (typeof key !== 'string') problems.push(`KEYS[${at + 1}] must be a string`);
  checkSize([...keys, ...args], problems);
  if (problems.length > 0) throw new TypeError(`invalid script call: ${problems.join('; ')}`);
  return { script, keys, args: sent, isEmpty: false };
}

function checkSize({ length }: readonly unknown[], problems: string[]): void {
  if (length > MAX_VALUES)
    problems.push(`the operation has ${length} values; at most ${MAX_VALUES} are allowed: split it`);
}

function argumentsOf(given: readonly unknown[], where: string, problems: string[]): RedisArgument[] {
  return given.map((value, at) => {
    if (typeof value === 'string' || Buffer.isBuffer(value)) return value;
    if (typeof value === 'number' && Number.isFinite(value)) return String(value);
    problems.push(`${where}: value ${at + 1} must be a string, a finite number or a Buffer, not ${String(value)}`);
    return '';
  });
}
