-- Saves a node's shadow mode counters for one namespace and day, and deletes expired counters.
--
-- KEYS: 1 index of days, 2 this day's hash. All days are in the same cluster slot.
-- ARGV: 1 clock override (always ''), 2 this day's name in the index, 3 day, 4 first day to retain,
-- 5 key TTL (ms), 6... pairs of field and count.
--
-- The index is a sorted set scored by day number. The key of a day's hash is the index's key, a colon
-- and the day's name. `shadow.rs` encodes the fields.

for n = 6, #ARGV, 2 do
  -- Counts are running totals. Keep the larger one, so that a delayed write cannot lower a count.
  -- They can exceed the precision of Lua's numbers, so they are compared as decimal strings.
  local existing, count = redis.call('HGET', KEYS[2], ARGV[n]) or '', ARGV[n + 1]
  if #existing < #count or (#existing == #count and existing < count) then redis.call('HSET', KEYS[2], ARGV[n], count) end
end
redis.call('ZADD', KEYS[1], ARGV[3], ARGV[2])
redis.call('PEXPIRE', KEYS[2], ARGV[5])
redis.call('PEXPIRE', KEYS[1], ARGV[5])
for _, day in ipairs(redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', '(' .. ARGV[4])) do
  redis.call('DEL', KEYS[1] .. ':' .. day)
  redis.call('ZREM', KEYS[1], day)
end
return 'done'
