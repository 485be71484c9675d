-- Returns 1 if the bucket has a valid lease, otherwise 0.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

-- The reply alternates between a node's ID and the expiry of its lease.
local owners = redis.call('HGETALL', prefix .. 'owners')
for n = 2, #owners, 2 do
  if now < tonumber(owners[n]) then return 1 end
end
return 0
