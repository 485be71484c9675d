-- Adds to the replay counts of records, skipping missing ones.
--
-- ARGV[3...]: pairs of record ID and number of new replays
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

-- The count is a big-endian integer in the record's header. GETRANGE and SETRANGE use 0-based offsets.
local COUNT_LENGTH = 8
local first_byte = REPLAYS - 1
local last_byte = first_byte + COUNT_LENGTH - 1

for n = 3, #ARGV, 2 do
  local key, new_replays = record_prefix .. ARGV[n], ARGV[n + 1]
  local stored = redis.call('GETRANGE', key, first_byte, last_byte)
  if #stored == COUNT_LENGTH then
    local total = struct.unpack('>i8', stored) + new_replays
    redis.call('SETRANGE', key, first_byte, struct.pack('>i8', total))
  end
end
return 'done'
