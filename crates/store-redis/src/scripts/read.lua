-- Reads records.
--
-- ARGV: 3 '' to leave out the responses, 4... record IDs.
-- Returns {stamp, snapshots...}.

local read = ARGV[3] == '' and read_metadata or read_record
local reply = { stamp }
for n = 4, #ARGV do reply[n - 2] = snapshot(read(ARGV[n])) end
return reply
