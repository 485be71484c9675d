-- Adds to the replay counts of records, skipping missing ones.
--
-- ARGV: 3... pairs of record ID and count.

local first, last = integer(REPLAYS - 1), integer(REPLAYS + 6)
for n = 3, #ARGV, 2 do
  local key = records .. ARGV[n]
  local count = redis.call('GETRANGE', key, first, last)
  if #count == 8 then redis.call('SETRANGE', key, first, struct.pack('>i8', struct.unpack('>i8', count) + ARGV[n + 1])) end
end
return 'done'
