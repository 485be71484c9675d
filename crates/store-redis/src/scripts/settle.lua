-- Completes, fails or deletes a batch of records that are still running their first attempt under the
-- given token (protocol rule E4). All other outcomes are written by `update.lua`.
--
-- ARGV: 3... pairs of operation and encoded response. An operation is the record ID, the token, and
-- the new state, kind and status. Those last three are omitted to delete the record.
-- Returns {stamp, results...}. A result is the record's retention if it was written, otherwise its
-- snapshot.

local ids, keys = {}, {}
for n = 1, #ARGV / 2 - 1 do
  ids[n] = string.sub(ARGV[2 * n + 1], 1, 16)
  keys[n] = records .. ids[n]
end
local values = redis.call('MGET', prefix .. 'quota', unpack(keys))
local has_quota = values[1]
allow_at_maxmemory(prefix)

-- `groups` has the key TTL and the totals for each retention. `written` serves a batch that names
-- a record twice.
local reply, ended, groups, written = { stamp }, {}, {}, {}
for n, id in ipairs(ids) do
  local operation, value = ARGV[2 * n + 1], written[id]
  if value == nil then value = values[n + 1] end
  local is_first_attempt = value and #value >= HEADER_LENGTH and string.sub(value, STATE, KIND) == 'r1'
  if not is_first_attempt or string.sub(value, TOKEN, TOKEN + 15) ~= string.sub(operation, 17, 32) then
    reply[n + 1] = snapshot(value)
  elseif #operation == 32 then
    redis.call('DEL', keys[n])
    if has_quota then uncount_in_scope(id, string.sub(value, SCOPE, SCOPE + 7)) end
    ended[#ended + 1], written[id], reply[n + 1] = id, false, 0
  else
    local retention = struct.unpack('>i8', value, RETENTION)
    local group = groups[retention] or { ttl = key_ttl(now + retention), c = 0, f = 0, b = 0 }
    groups[retention] = group
    value = string.sub(value, 1, STATE - 1) .. string.sub(operation, 33) .. stamp .. string.sub(value, TOKEN)
      .. ARGV[2 * n + 2]
    redis.call('SET', keys[n], value, 'PX', group.ttl)
    local state = string.sub(operation, 33, 33)
    group[state], group.b = group[state] + 1, group.b + #value
    if has_quota then count_in_scope(id, value) end
    ended[#ended + 1], written[id], reply[n + 1] = id, value, retention
  end
end
if #ended == 0 then return reply end

redis.call('ZREM', prefix .. 'running', unpack(ended))
for retention, group in pairs(groups) do
  add_total('c', group.c, now + retention, retention)
  add_total('f', group.f, now + retention, retention)
  add_total('b', group.b, now + retention, retention)
end
notify(channel, table.concat(ended))
return reply
