-- Marks a claim as ended, so that it cannot be cached as running, and notifies waiters.
--
-- KEYS[1]: cache entry
-- ARGV[1]: clock override (always '')
-- ARGV[2]: claim token
-- ARGV[3]: marker TTL (ms)
-- ARGV[4]: notification channel
-- ARGV[5]: notification message
--
-- An entry starts with a one-letter tag: 'R' for a running record, 'C' for a completed one, 'E' for a
-- claim that has ended, or 'B' while writes are blocked. Except after 'B', the 16-byte claim token
-- follows (see `cache.rs`). The message is published on the channel to wake waiting duplicates.
-- `common.lua` is prepended and defines `notify`.

local token, marker_ttl, channel, message = ARGV[2], ARGV[3], ARGV[4], ARGV[5]

local existing = redis.call('GETRANGE', KEYS[1], '0', '16')
local tag, existing_token = string.sub(existing, 1, 1), string.sub(existing, 2)
-- Keep a block on writes, and keep the completed record of this same claim.
if tag ~= 'B' and (tag ~= 'C' or existing_token ~= token) then
  local set = redis.pcall('SET', KEYS[1], 'E' .. token, 'PX', marker_ttl)
  -- At `maxmemory`, Redis rejects the marker. It then also rejects the stale writes that the marker
  -- would block, so deleting the entry is enough.
  if set.err then redis.call('DEL', KEYS[1]) end
end
notify(channel, message)
return 'done'
