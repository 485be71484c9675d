-- Counts a bucket's queued operations that can be reserved now.
--
-- ARGV: 3 digest of a scope to skip or ''.

return ready(ARGV[3])
