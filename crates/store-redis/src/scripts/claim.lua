-- Inserts a batch of `processing` records, except those that exist (protocol rule E1).
--
-- ARGV: 3... pairs of record ID and value. Each value lacks its first field, the start time.
-- Returns {stamp, results...}. A result is 1 if the record was inserted, otherwise its snapshot.
--
-- The number of commands does not depend on the size of the batch. A batch of replays only reads.

local keys = {}
for n = 1, #ARGV / 2 - 1 do keys[n] = records .. ARGV[2 * n + 1] end
local values = redis.call('MGET', prefix .. 'quota', unpack(keys))

local reply, inserted, strings, members, length = { stamp }, {}, {}, {}, 0
-- Order listings by the server's clock even in tests, whose clock gives many claims the same time.
local score = integer(server_time)
for n, key in ipairs(keys) do
  local id = ARGV[2 * n + 1]
  local existing = values[n + 1] or inserted[id]
  if existing then
    reply[n + 1] = snapshot(existing)
  else
    local value = stamp .. ARGV[2 * n + 2]
    inserted[id] = value
    strings[length + 1], strings[length + 2] = key, value
    members[length + 1], members[length + 2] = score, id
    length = length + 2
    reply[n + 1] = 1
  end
end
if length == 0 then return reply end

-- This is the first write, so a full server rejects the batch before anything has changed. MGET
-- reports a key of another type as missing, and MSETNX keeps such a key from being overwritten.
if redis.call('MSETNX', unpack(strings)) == 0 then
  return redis.error_reply('WRONGTYPE a record key holds a value of another type')
end
local running = prefix .. 'running'
if length >= 8 then
  -- Redis stores a small sorted set as a list, which it searches twice for every insertion. A member
  -- longer than 64 bytes converts it to a skip list, which is faster when many claims are running.
  local long_member = string.rep('-', 65)
  redis.call('ZADD', running, '0', long_member, unpack(members))
  redis.call('ZREM', running, long_member)
else
  redis.call('ZADD', running, unpack(members))
end
if values[1] then
  for id, value in pairs(inserted) do count_in_scope(id, value) end
end
return reply
