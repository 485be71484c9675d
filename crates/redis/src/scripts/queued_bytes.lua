-- Estimates the size of a bucket's queued requests from a sample. It is exact for a short queue.
--
-- ARGV[3]: digest of the only scope to count, or '' for all scopes
-- ARGV[4]: sample size
--
-- `common.lua`, `bucket.lua` and `queue.lua` are prepended. They define the helpers, KEYS, ARGV[1] and
-- ARGV[2].

local only_scope, sample_size = ARGV[3], ARGV[4]

local function estimate(index)
  local sample = redis.call('ZRANDMEMBER', index, sample_size)
  local bytes = 0
  for _, member in ipairs(sample) do
    if only_scope == '' or only_scope == member_scope(member) then
      local key = record_prefix .. member_id(member)
      local header = redis.call('GETRANGE', key, '0', HEADER_LENGTH - 1)
      if has_request(header) then bytes = bytes + redis.call('STRLEN', key) - metadata_length(header) end
    end
  end
  return bytes > 0 and bytes * redis.call('ZCARD', index) / #sample or 0
end

return estimate(waiting) + estimate(later)
