-- Reads a bucket's statistics without scanning its records.
--
-- The result is an array, whose elements are listed at the end of this file. The size of running and unknown records
-- is extrapolated from a sample.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

local SAMPLED_RECORDS_PER_INDEX = 16

-- Completed and failed records are in no index, so `add_total` keeps totals of them. A field's name is
-- a letter for the kind of total, followed by the time at which the total stops counting.
local TOTAL_NAMES = { c = 'completed', f = 'failed', b = 'bytes' }
local totals = { completed = 0, failed = 0, bytes = 0 }
local fields = redis.call('HGETALL', prefix .. 'totals')
for n = 1, #fields, 2 do
  local field, amount = fields[n], fields[n + 1]
  local name = TOTAL_NAMES[string.sub(field, 1, 1)]
  local period_end = tonumber(string.sub(field, 2))
  if now < period_end then totals[name] = totals[name] + amount end
end

local counts = {}
for _, index in pairs(INDEXES) do
  counts[index] = redis.call('ZCARD', prefix .. index)
  local sample = redis.call('ZRANDMEMBER', prefix .. index, SAMPLED_RECORDS_PER_INDEX)
  for _, id in ipairs(sample) do
    totals.bytes = totals.bytes + redis.call('STRLEN', record_prefix .. id) * counts[index] / #sample
  end
end

local first_to_expire = redis.call('ZRANGE', prefix .. 'expiring', '0', '0', 'WITHSCORES') -- {ID, expiry}
local earliest_unknown_expiry = first_to_expire[2] or false

-- `stats.rs` reads the elements in this order.
return {
  now,
  counts.running,
  counts.unknown,
  totals.completed,
  totals.failed,
  totals.bytes,
  earliest_unknown_expiry, -- nil if there are no unknown records
}
