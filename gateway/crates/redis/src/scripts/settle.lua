-- Completes, fails or deletes a batch of records that are still running their first attempt under the
-- given token (protocol rule E4). All other outcomes are written by `update.lua`.
--
-- ARGV[3...]: pairs of operation and encoded response. An operation consists of these bytes:
--   1-16   record ID
--   17-32  claim token
--   33-36  new state, kind and status (see `schema/record.rs`), omitted to delete the record
--
-- Returns {stamp, results...}, where `stamp` is the current time. A result is the record's retention
-- if it was written, 0 if it was deleted, and otherwise its `snapshot`.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

-- Operation `n` is in ARGV[2 * n + 1], its response in ARGV[2 * n + 2] and its record in `values[n]`.
local ids, keys = {}, {}
for n = 1, #ARGV / 2 - 1 do
  ids[n] = string.sub(ARGV[2 * n + 1], 1, 16)
  keys[n] = record_prefix .. ids[n]
end
local values = redis.call('MGET', unpack(keys))
allow_at_maxmemory(prefix)

local reply = { stamp }
local ended = {} -- The IDs of the records that were written or deleted.
local groups = {} -- The key TTL and the totals for each retention.
local written = {} -- New values by record ID (false if deleted), in case the batch names a record twice.
for n, id in ipairs(ids) do
  local operation, value = ARGV[2 * n + 1], written[id]
  if value == nil then value = values[n] end
  -- The state 'r' means running, and the kind '1' means a first attempt.
  local is_first_attempt = value and #value >= HEADER_LENGTH and string.sub(value, STATE, KIND) == 'r1'
  if not is_first_attempt or string.sub(value, TOKEN, TOKEN + 15) ~= string.sub(operation, 17, 32) then
    reply[n + 1] = snapshot(value)
  elseif #operation == 32 then -- There is no new state, so delete the record.
    redis.call('DEL', keys[n])
    ended[#ended + 1] = id
    written[id] = false
    reply[n + 1] = 0
  else
    local retention = struct.unpack('>i8', value, RETENTION)
    local group = groups[retention] or { ttl = key_ttl(now + retention), completed = 0, failed = 0, bytes = 0 }
    groups[retention] = group
    -- Replace the state, kind, status and end time, which are adjacent, and append the response.
    value = string.sub(value, 1, STATE - 1) .. string.sub(operation, 33) .. stamp .. string.sub(value, TOKEN)
      .. ARGV[2 * n + 2]
    redis.call('SET', keys[n], value, 'PX', group.ttl)
    local total = string.sub(operation, 33, 33) == 'c' and 'completed' or 'failed'
    group[total] = group[total] + 1
    group.bytes = group.bytes + #value
    ended[#ended + 1] = id
    written[id] = value
    reply[n + 1] = retention
  end
end
if #ended == 0 then return reply end

redis.call('ZREM', prefix .. 'running', unpack(ended))
for retention, group in pairs(groups) do
  add_total('c', group.completed, now + retention, retention)
  add_total('f', group.failed, now + retention, retention)
  add_total('b', group.bytes, now + retention, retention)
end
notify(channel, table.concat(ended))
return reply
