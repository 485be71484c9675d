-- Adds a sweep to the audit log (see `admin/audit_log.rs`).
--
-- ARGV: 3 encoded entry.

redis.call('ZADD', prefix .. 'trail', integer(now), integer(server_time) .. ARGV[3])
return 'done'
