-- Queue helpers, prepended after `bucket.lua`.
--
-- A queue consists of two sorted sets. `waiting` holds operations that are ready, and `later` holds
-- reserved or rescheduled operations by due time. A member of either set consists of these bytes:
--   1-8    scope digest
--   9-16   enqueue time (big-endian µs)
--   17-32  record ID
--
-- All scores in `waiting` are 0, so it is sorted by scope and then by age.

local waiting, later = prefix .. 'waiting', prefix .. 'later'

local function member_scope(member)
  return string.sub(member, 1, 8)
end

local function member_enqueue_time(member)
  return (struct.unpack('>i8', member, 9))
end

local function member_id(member)
  return string.sub(member, 17)
end

-- Returns a BYLEX bound that follows every member of `scope`. No enqueue time starts with byte 255.
local function bound_after(scope)
  return '(' .. scope .. '\255'
end

-- Returns the oldest operation of the scope that follows `scope`, wrapping around.
local function peek_after(scope)
  local following = scope and redis.call('ZRANGE', waiting, bound_after(scope), '+', 'BYLEX', 'LIMIT', '0', '1')[1]
  return following or redis.call('ZRANGE', waiting, '0', '0')[1]
end

-- Returns the next operation in round-robin order (protocol rule L6), skipping `skipped_scope`. The
-- key `served` holds the scope that had the last turn.
local function peek_next(skipped_scope)
  local member = peek_after(redis.call('GET', prefix .. 'served'))
  if member and member_scope(member) == skipped_scope then member = peek_after(skipped_scope) end
  if member and member_scope(member) ~= skipped_scope then return member end
end

-- Counts the operations that can be reserved now. With a scope to skip, the count is a lower bound.
local function count_ready(skipped_scope)
  if skipped_scope == '' then
    return redis.call('ZCARD', waiting) + redis.call('ZCOUNT', later, '-inf', format_integer(now))
  end
  local limit = '16' -- Bounds the cost of counting.
  local before = redis.call('ZRANGE', waiting, '-', '(' .. skipped_scope, 'BYLEX', 'LIMIT', '0', limit)
  local after = redis.call('ZRANGE', waiting, bound_after(skipped_scope), '+', 'BYLEX', 'LIMIT', '0', limit)
  return #before + #after
end
