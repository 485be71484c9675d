-- Reads a bucket's statistics without scanning its records.
--
-- ARGV: 1 time or '', 2 last rank of running claims to return, 3 records to sample, 4 record key
-- prefix.
-- Returns {time, running, completed, failed, unknown, overdue, leases, running claims by deadline,
-- earliest expiry per state, sampled sizes, backlog, enqueue time of the next operation or ''}.

local first = {}
for _, state in ipairs({ 'completed', 'failed', 'unknown' }) do
  first[#first + 1] = redis.call('ZRANGE', ended[state], '0', '0', 'WITHSCORES')[2] or ''
end
local sizes = {}
for _, member in ipairs(redis.call('ZRANDMEMBER', claims, ARGV[3])) do
  -- The size is omitted if MEMORY USAGE is not permitted.
  local size = redis.pcall('MEMORY', 'USAGE', ARGV[4] .. string.sub(member, 1, 16), 'SAMPLES', '0')
  if type(size) == 'number' then sizes[#sizes + 1] = size end
end
local upcoming = peek_next()
return { now, redis.call('ZCARD', running), redis.call('ZCARD', ended.completed), redis.call('ZCARD', ended.failed),
  redis.call('ZCARD', ended.unknown), redis.call('ZCOUNT', running, '-inf', now), redis.call('HGETALL', owners),
  redis.call('ZRANGE', running, '0', ARGV[2], 'WITHSCORES'), first, sizes,
  redis.call('ZCARD', waiting) + redis.call('ZCARD', delayed), upcoming and string.sub(upcoming, 9, -17) or '' }
