-- Counts a bucket's queued operations that can be reserved now.
--
-- ARGV: 1 time or ''.

return ready()
