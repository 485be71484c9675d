-- Adds a sweep to the audit log, which is the sorted set `trail` (see `admin/audit_log.rs`).
--
-- ARGV[3]: encoded entry
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

-- An operator may sweep in order to free memory.
allow_at_maxmemory(prefix)

-- Members start with the server's time, so that equal entries remain distinct.
redis.call('ZADD', prefix .. 'trail', format_integer(now), format_integer(server_time) .. ARGV[3])
return 'done'
