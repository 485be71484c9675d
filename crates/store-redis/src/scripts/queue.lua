-- Queue helpers, prepended after `bucket.lua`.
--
-- `waiting` holds operations that are ready, and `later` holds reserved or rescheduled operations by
-- due time. A member of either is the scope digest (8 bytes), the enqueue time (8 bytes) and the
-- record ID. All scores in `waiting` are 0, so it is sorted by scope and then by age.

local waiting, later = prefix .. 'waiting', prefix .. 'later'

local function member_scope(member)
  return string.sub(member, 1, 8)
end

local function member_id(member)
  return string.sub(member, 17)
end

-- Returns a range bound just past the last member of `scope`.
local function past(scope)
  return '(' .. scope .. '\255'
end

-- Returns the oldest operation of the scope that follows `scope`, wrapping around.
local function peek_after(scope)
  local following = scope and redis.call('ZRANGE', waiting, past(scope), '+', 'BYLEX', 'LIMIT', '0', '1')[1]
  return following or redis.call('ZRANGE', waiting, '0', '0')[1]
end

-- Returns the next operation in round-robin order (protocol rule L6), skipping the scope `except`.
local function peek_next(except)
  local member = peek_after(redis.call('GET', prefix .. 'served'))
  if member and member_scope(member) == except then member = peek_after(except) end
  if member and member_scope(member) ~= except then return member end
end

-- Counts the operations that can be reserved now. With a scope to skip, the count is a lower bound.
local function ready(except)
  if except == '' then return redis.call('ZCARD', waiting) + redis.call('ZCOUNT', later, '-inf', integer(now)) end
  return #redis.call('ZRANGE', waiting, '-', '(' .. except, 'BYLEX', 'LIMIT', '0', '16')
    + #redis.call('ZRANGE', waiting, past(except), '+', 'BYLEX', 'LIMIT', '0', '16')
end
