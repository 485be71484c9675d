-- Renews a node's lease in this bucket.
--
-- ARGV[3]: the node's owner ID
-- ARGV[4]: lease duration (µs), or 0 to end the lease
--
-- Returns the current time.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

-- If a full server rejected the renewal, the node's running operations would become `unknown`.
allow_at_maxmemory(prefix)
redis.call('HSET', prefix .. 'owners', ARGV[3], ARGV[4] == '0' and '0' or format_integer(now + ARGV[4]))
return now
