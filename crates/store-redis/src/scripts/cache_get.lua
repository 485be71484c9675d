-- Reads a cache entry (see `cache.rs`).
--
-- KEYS[1]: cache entry
-- ARGV[1]: clock override (always '')
-- Returns {current time, value or ''}.
--
-- `common.lua` is prepended and sets `now` to the server's time. The caller later passes that time to
-- `cache_put.lua`.

return { now, redis.call('GET', KEYS[1]) or '' }
