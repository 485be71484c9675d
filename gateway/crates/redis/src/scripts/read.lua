-- Reads records.
--
-- ARGV[3]: '' to leave out the responses, or any other text to include them
-- ARGV[4...]: record IDs
--
-- Returns {stamp, results...}: the current time, and the `snapshot` of each record.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

local read = ARGV[3] == '' and read_metadata or read_record
local reply = { stamp }
for n = 4, #ARGV do reply[#reply + 1] = snapshot(read(ARGV[n])) end
return reply
