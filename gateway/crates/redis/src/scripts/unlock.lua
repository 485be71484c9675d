-- Frees an operation's lock if the caller holds it, and wakes the waiters.
--
-- KEYS[1]: the lock
-- ARGV[1]: clock override (always '')
-- ARGV[2]: the caller's value
-- ARGV[3]: notification channel
-- ARGV[4]: operation ID
--
-- `common.lua` is prepended and defines `notify`.

if redis.call('GET', KEYS[1]) == ARGV[2] then redis.call('DEL', KEYS[1]) end
notify(ARGV[3], ARGV[4])
return 'done'
