-- Queue helpers. `waiting` holds operations that are ready, and `delayed` holds reserved or
-- rescheduled operations by due time.

local waiting, delayed = KEYS[10], KEYS[11]

-- Members of `waiting` sort by scope, then by enqueue time. Times have a fixed width from 2001 to
-- 2286.
local function queue_member(member, queued)
  return string.sub(member, 17) .. queued .. string.sub(member, 1, 16)
end

-- Returns the oldest operation of the next scope in round-robin order (protocol rule L6).
local function peek_next()
  local served = redis.call('HGET', scopes, 'served') or ''
  -- Digits follow the scope digest, and ':' sorts after all digits.
  local following = redis.call('ZRANGE', waiting, '(' .. served .. ':', '+', 'BYLEX', 'LIMIT', '0', '1')
  return following[1] or redis.call('ZRANGE', waiting, '0', '0')[1]
end

-- Counts the operations that can be reserved now.
local function ready()
  return redis.call('ZCARD', waiting) + redis.call('ZCOUNT', delayed, '-inf', now)
end

-- Prevents an operation from being reserved for `delay` microseconds.
local function defer(member, delay)
  redis.call('ZADD', delayed, now, member)
  redis.call('ZINCRBY', delayed, delay, member)
end

-- Deletes the queued request, if any, and its queue entry. This also works on a full server.
local function discard(member, queued)
  if not queued then return end
  redis.call('HDEL', record, 'accepted', 'queued', 'request')
  redis.call('ZREM', waiting, queue_member(member, queued))
  redis.call('ZREM', delayed, member)
end

