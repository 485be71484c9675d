-- Reads several indexes at one instant, so that a record that moves between them is not missed.
--
-- ARGV[3]: score to start from
-- ARGV[4]: limit
-- ARGV[5...]: index names
--
-- Returns alternating members and scores. From each index, these are all members with the given score
-- and the highest `limit` members below it.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

local score, limit = ARGV[3], ARGV[4]

local reply = {}
local function append_range(...)
  for _, item in ipairs(redis.call('ZRANGE', ...)) do reply[#reply + 1] = item end
end
for n = 5, #ARGV do
  local index = prefix .. ARGV[n]
  append_range(index, score, score, 'BYSCORE', 'WITHSCORES')
  append_range(index, '(' .. score, '-inf', 'BYSCORE', 'REV', 'LIMIT', '0', limit, 'WITHSCORES')
end
return reply
