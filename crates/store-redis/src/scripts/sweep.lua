-- Deletes a bucket's expired leases and totals, and stops counting expired records toward quotas.
--
-- ARGV[3]: maximum number of counted records to check
--
-- Returns 1 if it reached that limit, otherwise 0.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

allow_at_maxmemory(prefix)

-- Deleting an expired lease is safe, because a missing lease also counts as expired.
local owners = redis.call('HGETALL', prefix .. 'owners')
for n = 1, #owners, 2 do
  local owner, expires = owners[n], tonumber(owners[n + 1])
  if expires <= now then redis.call('HDEL', prefix .. 'owners', owner) end
end

-- The name of a total is one letter followed by the end of its period (see `add_total`).
for _, field in ipairs(redis.call('HKEYS', prefix .. 'totals')) do
  local period_end = tonumber(string.sub(field, 2))
  if period_end <= now then redis.call('HDEL', prefix .. 'totals', field) end
end

-- A member of `counted` is a 16-byte record ID followed by an 8-byte scope digest.
local due = redis.call('ZRANGE', prefix .. 'counted', '-inf', format_integer(now), 'BYSCORE', 'LIMIT', '0', ARGV[3])
for _, member in ipairs(due) do
  local id, scope = string.sub(member, 1, 16), string.sub(member, 17)
  local header = redis.call('GETRANGE', record_prefix .. id, '0', HEADER_LENGTH - 1)
  local is_unsettled = INDEXES[state_of(header)] ~= nil
  if is_unsettled and scope == string.sub(header, SCOPE, SCOPE + 7) then
    count_in_scope(id, header) -- This only schedules the next check.
  else
    uncount_in_scope(id, scope)
  end
end
return #due == tonumber(ARGV[3]) and 1 or 0
