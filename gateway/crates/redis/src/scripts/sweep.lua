-- Deletes a bucket's expired leases and totals.
--
-- ARGV[3]: '1' to keep the leases, because claims that end with them remain to be swept
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

allow_at_maxmemory(prefix)

-- Deleting an expired lease is safe, because a missing lease also counts as expired.
local owners = ARGV[3] == '1' and {} or redis.call('HGETALL', prefix .. 'owners')
for n = 1, #owners, 2 do
  local owner, expires = owners[n], tonumber(owners[n + 1])
  if expires <= now then redis.call('HDEL', prefix .. 'owners', owner) end
end

-- The name of a total is one letter followed by the end of its period (see `add_total`).
for _, field in ipairs(redis.call('HKEYS', prefix .. 'totals')) do
  local period_end = tonumber(string.sub(field, 2))
  if period_end <= now then redis.call('HDEL', prefix .. 'totals', field) end
end

return 'done'
