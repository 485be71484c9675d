-- Deletes a bucket's expired leases and totals, and stops counting expired records toward quotas.
--
-- ARGV: 3 maximum number of counted records to check.
-- Returns 1 if it reached that limit, otherwise 0.

allow_at_maxmemory(prefix)

-- A missing lease also counts as expired.
local owners = redis.call('HGETALL', prefix .. 'owners')
for n = 1, #owners, 2 do
  if tonumber(owners[n + 1]) <= now then redis.call('HDEL', prefix .. 'owners', owners[n]) end
end

for _, field in ipairs(redis.call('HKEYS', prefix .. 'totals')) do
  if tonumber(string.sub(field, 2)) <= now then redis.call('HDEL', prefix .. 'totals', field) end
end

local due = redis.call('ZRANGE', prefix .. 'counted', '-inf', integer(now), 'BYSCORE', 'LIMIT', '0', ARGV[3])
for _, member in ipairs(due) do
  local id = string.sub(member, 1, 16)
  local header = redis.call('GETRANGE', records .. id, '0', HEADER_LENGTH - 1)
  local scope = string.sub(member, 17)
  if INDEXES[state_of(header)] and scope == string.sub(header, SCOPE, SCOPE + 7) then
    count_in_scope(id, header)
  else
    uncount_in_scope(id, scope)
  end
end
return #due == tonumber(ARGV[3]) and 1 or 0
