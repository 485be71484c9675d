-- Reads several indexes at one instant, so that a record that moves between them is not missed.
--
-- ARGV: 3 score, 4 limit, 5... index names.
-- Returns members and scores. From each index, these are all members with the given score and the
-- highest `limit` members below it.

local reply = {}
local function add(...)
  for _, item in ipairs(redis.call('ZRANGE', ...)) do reply[#reply + 1] = item end
end
for n = 5, #ARGV do
  add(prefix .. ARGV[n], ARGV[3], ARGV[3], 'BYSCORE', 'WITHSCORES')
  add(prefix .. ARGV[n], '(' .. ARGV[3], '-inf', 'BYSCORE', 'REV', 'LIMIT', '0', ARGV[4], 'WITHSCORES')
end
return reply
