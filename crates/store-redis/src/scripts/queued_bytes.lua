-- Estimates the size of a bucket's queued requests from a sample. It is exact for a short queue.
--
-- ARGV: 3 digest of the only scope to count or '', 4 sample size.

local function estimate(index)
  local sample, bytes = redis.call('ZRANDMEMBER', index, ARGV[4]), 0
  for _, member in ipairs(sample) do
    if ARGV[3] == '' or ARGV[3] == member_scope(member) then
      local key = records .. member_id(member)
      local header = redis.call('GETRANGE', key, '0', HEADER_LENGTH - 1)
      if has_request(header) then bytes = bytes + redis.call('STRLEN', key) - metadata_length(header) end
    end
  end
  return bytes > 0 and bytes * redis.call('ZCARD', index) / #sample or 0
end

return estimate(waiting) + estimate(later)
