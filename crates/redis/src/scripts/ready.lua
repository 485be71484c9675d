-- Counts a bucket's queued operations that can be reserved now.
--
-- ARGV[3]: digest of a scope to skip, or ''
--
-- `common.lua`, `bucket.lua` and `queue.lua` are prepended. They define the helpers, KEYS, ARGV[1] and
-- ARGV[2].

return count_ready(ARGV[3])
