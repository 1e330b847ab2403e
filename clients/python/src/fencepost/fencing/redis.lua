#!lua
local throw, error = error, nil; local work = function(KEYS, ARGV) --[[work]] 
local replies, number, at = {}, 0, 1
while ARGV[at] do
  local size = tonumber(ARGV[at])
  local reply = redis.pcall(unpack(ARGV, at + 1, at + size))
  if type(reply) == 'table' and reply.err then return {replies, reply.err} end
  number = number + 1
  replies[number] = reply
  at = at + size + 1
end
return {replies}
--[[work]] end
local function own(value)
  local word = type(value) == 'table' and type(value.err) == 'string' and string.match(value.err, '^%-?(%u+)')
  if not (word and string.find(' ASK MOVED TRYAGAIN CLUSTERDOWN LOADING NOSCRIPT READONLY MASTERDOWN ', ' ' .. word .. ' ', 1, true)) then return value end
  return {err = 'ERR the script failed: ' .. value.err}
end
error = function(value, level) throw(own(value), level == 0 and 0 or (level or 1) + 1) end
local count = tonumber(ARGV[1])
if KEYS[1] ~= ARGV[2] then return {'prefixed', KEYS[1]} end
local function fault(stored, ttl)
  if stored.err then return stored.err end
  if not (stored[1] and stored[2] and stored[3]) then return 'token, issuer or incarnation is not there' end
  local size = #stored[1]
  if not string.find(stored[1], '^[1-9]%d*$') or size > 19 or (size == 19 and stored[1] > '9223372036854775807') then
    return 'its token is ' .. stored[1]
  end
  if ttl ~= -1 then return 'it has a time to live' end
end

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
    local storedIssuer = string.find(stored[2], ':', 1, true) and stored[2] or 'fencepost:' .. stored[2]
    local reason = issuer ~= storedIssuer and 'issuer' or step < 0 and 'stale' or step > 631152000000000 and 'jump'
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
local last = KEYS[#KEYS] == KEYS[1] .. ':{absent}' and #KEYS - 1 or #KEYS
for i = count + 1, last do keys[i - count] = KEYS[i] end
for i = 3 * count + 3, #ARGV do args[i - 3 * count - 2] = ARGV[i] end
local value = work(keys, args)
if type(value) == 'table' and value.err then return own(value) end
return {'applied', earlier, value}
-- Generated from sql and src/guard by `npm run generate`. Do not edit.
