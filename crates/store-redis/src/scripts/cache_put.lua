-- Caches a record, unless it may have changed since it was read.
--
-- KEYS: 1 cache entry.
-- ARGV: 1 clock override (always ''), 2 server time before the read, 3 maximum age of the read
-- (µs), 4 tag and token, 5 payload, 6 TTL (ms).
-- Returns 'put', or the reason for not writing: 'barred', 'ended' or 'late'.
--
-- An entry starts with a one-letter tag: 'R' for a running record, 'C' for a completed one, 'E' for a
-- claim that has ended, or 'B' while writes are blocked. Except after 'B', the 16-byte claim token
-- follows (see `cache.rs`). `common.lua` is prepended and sets `now` to the server's time.
--
-- The caller has read the record from the durable store. If it changed since then, an 'E' or 'B' entry
-- stops this write ('ended' or 'barred'). Those entries expire, so a read that is old enough to have
-- outlived one is rejected too ('late').

local existing = redis.call('GETRANGE', KEYS[1], '0', '16')
local kind, token = string.sub(existing, 1, 1), string.sub(existing, 2)
if kind == 'B' then return 'barred' end
-- Never cache a claim as running once it is known to have completed or ended.
if string.sub(ARGV[4], 1, 1) == 'R' and kind ~= 'R' and token == string.sub(ARGV[4], 2) then return 'ended' end
local age = now - tonumber(ARGV[2])
if age < 0 or age > tonumber(ARGV[3]) then return 'late' end
redis.call('SET', KEYS[1], ARGV[4] .. ARGV[5], 'PX', ARGV[6])
return 'put'
