-- Reserves queued operations in one bucket, starting with delayed ones that are now due.
--
-- ARGV[3]: maximum number of operations
-- ARGV[4]: duration of the reservation (µs)
-- ARGV[5]: digest of a scope to skip, or ''
--
-- Returns {stamp, ready count, {ID, {owner alive, value}}...}. `stamp` is the current time, and the
-- ready count is the number of operations that can still be reserved. Each value includes its request.
--
-- Reserving an operation moves it to `later`, which hides it from other workers. If the worker dies,
-- the reservation ends and the operation is due again.
--
-- `common.lua`, `bucket.lua` and `queue.lua` are prepended. They define the helpers, KEYS, ARGV[1] and
-- ARGV[2].

local remaining = tonumber(ARGV[3])
local reserved_until = format_integer(now + ARGV[4])
local skipped_scope = ARGV[5]

-- Removes the next member from the queue. Its first write is a deletion, so it works at `maxmemory`.
local function pop()
  -- `later` is not sorted by scope, so it is left alone when a scope must be skipped.
  local member = skipped_scope == ''
    and redis.call('ZRANGE', later, '-inf', format_integer(now), 'BYSCORE', 'LIMIT', '0', '1')[1]
  if member then
    redis.call('ZREM', later, member)
    return member
  end
  member = peek_next(skipped_scope)
  if not member then return end
  redis.call('ZREM', waiting, member)
  redis.call('SET', prefix .. 'served', member_scope(member))
  return member
end

-- After a mass eviction, removing every stale member at once would block the server.
local MAX_STALE_MEMBERS = 1000

local reply = { stamp, 0 } -- The ready count is filled in at the end.
local stale_members = 0
while remaining > 0 and stale_members < MAX_STALE_MEMBERS do
  local member = pop()
  if not member then break end
  local id = member_id(member)
  local value = redis.call('GET', record_prefix .. id)
  if value and has_request(value) then
    redis.call('ZADD', later, reserved_until, member)
    reply[#reply + 1] = { id, { is_owner_alive(value) and 1 or 0, value } }
    remaining = remaining - 1
  else
    -- The server has evicted the record, so there is no request to run.
    unindex_except(id, state_of(value))
    stale_members = stale_members + 1
  end
end
reply[2] = count_ready(skipped_scope)
return reply
