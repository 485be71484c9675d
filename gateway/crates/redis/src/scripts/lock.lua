-- Takes an operation's lock, or extends it if the caller holds it.
--
-- KEYS[1]: the lock
-- ARGV[1]: clock override (always '')
-- ARGV[2]: the caller's value
-- ARGV[3]: TTL (ms)

local value, ttl = ARGV[2], ARGV[3]
if not redis.call('SET', KEYS[1], value, 'NX', 'PX', ttl) and redis.call('GET', KEYS[1]) == value then
  redis.call('PEXPIRE', KEYS[1], ttl)
end
return 'done'
