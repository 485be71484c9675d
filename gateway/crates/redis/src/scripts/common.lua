-- The clock and notifications, prepended to every script.
--
-- ARGV[1]: clock override (8 big-endian bytes), or '' for the server's time
--
-- `now` is in microseconds since 1970, which Lua's numbers hold exactly until the year 2255. `stamp` is
-- the same time in its stored form, 8 big-endian bytes.

local time = redis.call('TIME') -- {seconds, microseconds}
local server_time = time[1] * 1000000 + time[2]
local now, stamp = server_time, ARGV[1]
if stamp == '' then
  stamp = struct.pack('>i8', now)
else
  now = struct.unpack('>i8', stamp)
end

-- Formats a command argument. Some servers would write a large number with an exponent.
local function format_integer(number)
  return string.format('%d', number)
end

-- Notifies waiters on other nodes. A missing PUBLISH permission must not abort the script, since
-- waiters also poll.
local function notify(channel, ids)
  redis.pcall('PUBLISH', channel, ids)
end

-- At `maxmemory`, Redis rejects a script only at its first write, and never rejects a deletion. A
-- script that must work on a full server therefore starts by deleting `key`.
local function allow_at_maxmemory(key)
  redis.call('DEL', key)
end
