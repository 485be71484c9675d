-- Reads a bucket's statistics without scanning its records.
--
-- Returns {time, running, queued, unknown, completed, failed, bytes, earliest expiry of an unknown
-- record or nil, backlog, earliest enqueue time found or nil}.
--
-- The size of indexed records is extrapolated from a sample. The earliest enqueue time is also
-- approximate: only 16 scopes and 64 delayed operations are checked.

local totals = { c = 0, f = 0, b = 0 }
local fields = redis.call('HGETALL', prefix .. 'totals')
for n = 1, #fields, 2 do
  local name, period_end = string.sub(fields[n], 1, 1), tonumber(string.sub(fields[n], 2))
  if now < period_end then totals[name] = totals[name] + fields[n + 1] end
end

local counts = {}
for state, index in pairs(INDEXES) do
  counts[state] = redis.call('ZCARD', prefix .. index)
  local sample = redis.call('ZRANDMEMBER', prefix .. index, '16')
  for _, id in ipairs(sample) do
    totals.b = totals.b + redis.call('STRLEN', records .. id) * counts[state] / #sample
  end
end

local oldest = false
local function consider(member)
  local since = struct.unpack('>i8', member, 9)
  if not oldest or since < oldest then oldest = since end
end
-- Each scope's first member is its oldest.
local member = peek_next()
for _ = 1, math.min(16, redis.call('ZCARD', waiting)) do
  consider(member)
  member = peek_after(member_scope(member))
end
for _, delayed in ipairs(redis.call('ZRANGE', later, '0', '63')) do consider(delayed) end

local first_expiry = redis.call('ZRANGE', prefix .. 'expiring', '0', '0', 'WITHSCORES')[2] or false
local backlog = redis.call('ZCARD', waiting) + redis.call('ZCARD', later)
return { now, counts.r, counts.q, counts.u, totals.c, totals.f, totals.b, first_expiry, backlog, oldest }
