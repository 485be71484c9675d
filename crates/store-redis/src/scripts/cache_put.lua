-- Caches a record, unless it may have changed since it was read.
--
-- KEYS[1]: cache entry
-- ARGV[1]: clock override (always '')
-- ARGV[2]: server time before the read
-- ARGV[3]: maximum age of the read (µs)
-- ARGV[4]: tag and token of the new entry
-- ARGV[5]: payload
-- ARGV[6]: TTL (ms)
-- Returns 'put', or the reason for not writing: 'barred', 'ended' or 'late'.
--
-- An entry starts with a one-letter tag: 'R' for a running record, 'C' for a completed one, 'E' for a
-- claim that has ended, or 'B' while writes are blocked. Except after 'B', the 16-byte claim token
-- follows (see `cache.rs`). `common.lua` is prepended and sets `now` to the server's time.
--
-- The caller has read the record from the durable store. If it changed since then, an 'E' or 'B' entry
-- stops this write ('ended' or 'barred'). Those entries expire, so a read that is old enough to have
-- outlived one is rejected too ('late').

local read_at, max_age = tonumber(ARGV[2]), tonumber(ARGV[3])
local head, payload, ttl = ARGV[4], ARGV[5], ARGV[6]
local tag, token = string.sub(head, 1, 1), string.sub(head, 2)

local existing = redis.call('GETRANGE', KEYS[1], '0', '16')
local existing_tag, existing_token = string.sub(existing, 1, 1), string.sub(existing, 2)
if existing_tag == 'B' then return 'barred' end
-- Never cache a claim as running once it is known to have completed or ended.
if tag == 'R' and existing_tag ~= 'R' and existing_token == token then return 'ended' end
local age = now - read_at
if age < 0 or age > max_age then return 'late' end
redis.call('SET', KEYS[1], head .. payload, 'PX', ttl)
return 'put'
