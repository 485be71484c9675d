-- Deletes an expired lease after its claims were swept, unless it has been renewed since.
--
-- ARGV: 1 time, 2 owner.

if not is_alive(ARGV[2]) then redis.call('HDEL', owners, ARGV[2]) end
return 'done'
