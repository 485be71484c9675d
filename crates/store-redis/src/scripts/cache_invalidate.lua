-- Removes a cache entry and temporarily blocks writes to it.
--
-- KEYS[1]: cache entry
-- ARGV[1]: clock override (always '')
-- ARGV[2]: duration of the block (ms)
-- ARGV[3]: notification channel
-- ARGV[4]: notification message
--
-- The entry is replaced with the marker 'B', which `cache_put.lua` never overwrites. The message is
-- published on the channel to wake waiting duplicates. `common.lua` is prepended and defines
-- `notify`.

local set = redis.pcall('SET', KEYS[1], 'B', 'PX', ARGV[2])
-- At `maxmemory`, Redis rejects the marker. It then also rejects the stale writes that the marker
-- would block, so deleting the entry is enough.
if set.err then redis.call('DEL', KEYS[1]) end
notify(ARGV[3], ARGV[4])
return 'done'
