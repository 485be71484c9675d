-- Saves a node's shadow mode counters for one namespace and day, and deletes expired counters.
--
-- KEYS[1]: index of days
-- KEYS[2]: this day's hash. All days are in the same cluster slot.
-- ARGV[1]: clock override (always '')
-- ARGV[2]: this day's name in the index
-- ARGV[3]: day number
-- ARGV[4]: first day to retain
-- ARGV[5]: key TTL (ms)
-- ARGV[6...]: pairs of field and count
--
-- The index is a sorted set scored by day number. The key of a day's hash is the index's key, a colon
-- and the day's name. `shadow.rs` encodes the fields.

local index, day_hash = KEYS[1], KEYS[2]
local day_name, day, first_retained_day, ttl = ARGV[2], ARGV[3], ARGV[4], ARGV[5]

for n = 6, #ARGV, 2 do
  -- Counts are running totals. Keep the larger one, so that a delayed write cannot lower a count.
  -- They can exceed the precision of Lua's numbers, so they are compared as decimal strings.
  local field, count = ARGV[n], ARGV[n + 1]
  local existing = redis.call('HGET', day_hash, field) or ''
  local is_larger = #existing < #count or (#existing == #count and existing < count)
  if is_larger then redis.call('HSET', day_hash, field, count) end
end
redis.call('ZADD', index, day, day_name)
redis.call('PEXPIRE', day_hash, ttl)
redis.call('PEXPIRE', index, ttl)
for _, expired_name in ipairs(redis.call('ZRANGEBYSCORE', index, '-inf', '(' .. first_retained_day)) do
  redis.call('DEL', index .. ':' .. expired_name)
  redis.call('ZREM', index, expired_name)
end
return 'done'
