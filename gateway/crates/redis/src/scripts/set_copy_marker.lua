-- Replaces or removes the key that marks this store as the source or destination of `oncekey copy`.
--
-- KEYS[1]: the marker's key
-- ARGV[1]: clock override (always '')
-- ARGV[2]: new marker, or '' to remove it
--
-- `common.lua` is prepended and defines the helpers.

-- This call also deletes the old marker.
allow_at_maxmemory(KEYS[1])
if ARGV[2] ~= '' then redis.call('SET', KEYS[1], ARGV[2]) end
return 'done'
