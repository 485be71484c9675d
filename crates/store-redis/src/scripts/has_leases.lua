-- Returns 1 if the bucket has a valid lease, otherwise 0.

local owners = redis.call('HGETALL', prefix .. 'owners')
for n = 2, #owners, 2 do
  if now < tonumber(owners[n]) then return 1 end
end
return 0
