-- Discards a queued request so that no worker executes it. The record is retained.
--
-- ARGV: 1 '', 2 enqueue token.

local current = redis.call('HMGET', record, 'accepted', 'member', 'queued')
if current[1] == ARGV[2] then discard(current[2], current[3]) end
return 'done'
