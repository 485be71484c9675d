-- Replaces or removes the marker of `oncekey copy`.
--
-- KEYS: 1 marker.
-- ARGV: 1 clock override (always ''), 2 new marker or ''.

allow_at_maxmemory(KEYS[1])
if ARGV[2] ~= '' then redis.call('SET', KEYS[1], ARGV[2]) end
return 'done'
