-- Returns the number of a scope's records in this bucket, or nil if they are not all counted yet.
--
-- ARGV: 3 scope digest.

if redis.call('GET', prefix .. 'quota') ~= 'ready' then return false end
return redis.call('HGET', prefix .. 'scopes', ARGV[3]) or 0
