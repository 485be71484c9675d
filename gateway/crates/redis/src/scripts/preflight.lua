-- Runs each required command on temporary keys to check permissions.
--
-- Returns {current time, {names of the rejected commands}}.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

local rejected = {}
local function try(command, ...)
  local reply = redis.pcall(command, ...)
  if type(reply) == 'table' and reply.err then rejected[#rejected + 1] = command end
end
local hash, index, text = prefix .. 'trial', prefix .. 'trial-index', prefix .. 'trial-text'
-- A full server accepts the writes below only if the script's first write is a deletion.
try('DEL', hash, index, text)
try('EXISTS', hash)
try('HSET', hash, 'n', '0')
try('HINCRBY', hash, 'n', '1')
try('HGET', hash, 'n')
try('HGETALL', hash)
try('HKEYS', hash)
try('PEXPIRE', hash, '1000')
try('HDEL', hash, 'n')
try('ZADD', index, '0', 'n')
try('ZRANGE', index, '0', '0')
try('ZRANGEBYSCORE', index, '0', '0')
try('ZSCORE', index, 'n')
try('ZCARD', index)
try('ZCOUNT', index, '0', '0')
try('ZRANDMEMBER', index, '1')
try('ZREM', index, 'n')
try('MSETNX', text, 'n')
try('SET', text, 'n', 'PX', '1000')
try('SETRANGE', text, '0', 'n')
try('GET', text)
try('MGET', text)
try('GETRANGE', text, '0', '0')
try('STRLEN', text)
try('SCAN', '0', 'COUNT', '1')
try('DEL', hash, index, text)
return { now, rejected }
