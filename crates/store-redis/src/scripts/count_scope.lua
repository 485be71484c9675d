-- Returns the number of a scope's records in this bucket, or nil if they are not all counted yet (see
-- `records/quota.rs`).
--
-- ARGV[3]: scope digest
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

if redis.call('GET', prefix .. 'quota') ~= 'ready' then return false end
return redis.call('HGET', prefix .. 'scopes', ARGV[3]) or 0
