-- Inserts a batch of `processing` records, except those that exist (protocol rule E1).
--
-- ARGV[3...]: pairs of record ID and value. Each value lacks its first field, the start time.
--
-- Returns {stamp, results...}, where `stamp` is the current time. A result is 1 if the record was
-- inserted, otherwise the `snapshot` of the existing record.
--
-- The number of commands does not depend on the size of the batch. A batch of replays only reads.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

-- Claim `n` has its ID in ARGV[2 * n + 1] and its value in ARGV[2 * n + 2].
local keys = {}
for n = 1, #ARGV / 2 - 1 do keys[n] = record_prefix .. ARGV[2 * n + 1] end
local values = redis.call('MGET', unpack(keys))

local reply = { stamp }
local inserted = {} -- New values by record ID, in case the batch names a record twice.
local set_args, index_args, arg_count = {}, {}, 0 -- The arguments of MSETNX and ZADD.
-- Order listings by the server's clock even in tests, whose clock gives many claims the same time.
local score = format_integer(server_time)
for n, key in ipairs(keys) do
  local id = ARGV[2 * n + 1]
  local existing = values[n] or inserted[id]
  if existing then
    reply[n + 1] = snapshot(existing)
  else
    local value = stamp .. ARGV[2 * n + 2]
    inserted[id] = value
    set_args[arg_count + 1], set_args[arg_count + 2] = key, value
    index_args[arg_count + 1], index_args[arg_count + 2] = score, id
    arg_count = arg_count + 2
    reply[n + 1] = 1
  end
end
if arg_count == 0 then return reply end

-- This is the first write, so a full server rejects the batch before anything has changed. MGET
-- reports a key of another type as missing, and MSETNX keeps such a key from being overwritten.
if redis.call('MSETNX', unpack(set_args)) == 0 then
  return redis.error_reply('WRONGTYPE a record key holds a value of another type')
end
local running = prefix .. 'running'
if arg_count >= 8 then -- At least four new claims.
  -- Redis stores a small sorted set as a list, which it searches twice for every insertion. A member
  -- longer than 64 bytes converts it to a skip list, which is faster when many claims are running.
  local long_member = string.rep('-', 65)
  redis.call('ZADD', running, '0', long_member, unpack(index_args))
  redis.call('ZREM', running, long_member)
else
  redis.call('ZADD', running, unpack(index_args))
end
return reply
