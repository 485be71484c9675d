-- Reads a bucket's statistics without scanning its records.
--
-- The result is an array, whose elements are listed at the end of this file. The size of running,
-- queued and unknown records is extrapolated from a sample. The earliest enqueue time is also
-- approximate, because only part of the queue is checked.
--
-- `common.lua`, `bucket.lua` and `queue.lua` are prepended. They define the helpers, KEYS, ARGV[1] and
-- ARGV[2].

local SAMPLED_RECORDS_PER_INDEX = 16
local MAX_CHECKED_SCOPES = 16
local MAX_CHECKED_DELAYED = 64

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

-- Redis converts false to nil in a reply.
local earliest_enqueue_time = false
local function update_earliest_enqueue_time(member)
  local time = member_enqueue_time(member)
  if not earliest_enqueue_time or time < earliest_enqueue_time then earliest_enqueue_time = time end
end

-- Ready operations are sorted by scope and then by age, so only the first of each scope matters.
local member = peek_next()
for _ = 1, math.min(MAX_CHECKED_SCOPES, redis.call('ZCARD', waiting)) do
  update_earliest_enqueue_time(member)
  member = peek_after(member_scope(member))
end
for _, delayed in ipairs(redis.call('ZRANGE', later, '0', MAX_CHECKED_DELAYED - 1)) do
  update_earliest_enqueue_time(delayed)
end

local first_to_expire = redis.call('ZRANGE', prefix .. 'expiring', '0', '0', 'WITHSCORES') -- {ID, expiry}
local earliest_unknown_expiry = first_to_expire[2] or false
local backlog = redis.call('ZCARD', waiting) + redis.call('ZCARD', later)

-- `stats.rs` reads the elements in this order.
return {
  now,
  counts.running,
  counts.queued,
  counts.unknown,
  totals.completed,
  totals.failed,
  totals.bytes,
  earliest_unknown_expiry, -- nil if there are no unknown records
  backlog,
  earliest_enqueue_time, -- nil if the queue is empty
}
