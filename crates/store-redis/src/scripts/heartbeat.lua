-- Renews a node's lease in this bucket.
--
-- ARGV: 3 owner, 4 lease (µs).
-- Returns the time.

-- If a full server rejected the renewal, the node's running operations would become `unknown`.
allow_at_maxmemory(prefix)
redis.call('HSET', prefix .. 'owners', ARGV[3], integer(now + ARGV[4]))
return now
