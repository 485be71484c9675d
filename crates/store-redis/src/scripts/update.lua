-- Replaces or deletes a record and updates the indexes, if the record has not changed since it was
-- read. `records/update.rs` decides what to write.
--
-- ARGV: see the names below. An argument is '' if it does not apply.
-- Returns {stamp, 1} if the record was written, otherwise {stamp, snapshot}.

local id, expected, value = ARGV[3], ARGV[4], ARGV[5] -- An empty `value` deletes the record.
local keeps_payload, owner_must_be_dead, is_allowed_when_full = ARGV[6] ~= '', ARGV[7] ~= '', ARGV[8] ~= ''
local claimed_at = ARGV[9] -- The time for listings: a number, 'now', or '' to keep the current one.
local dequeued, enqueued, due = ARGV[10], ARGV[11], ARGV[12] -- Members of the queue; see `queue.lua`.
local audit_entry, audit_time = ARGV[13], ARGV[14]

local key = records .. id
local old = read_metadata(id) or ''
if old ~= expected or (owner_must_be_dead and is_owner_alive(old)) then return { stamp, snapshot(read_record(id)) } end

local old_state, state = state_of(old), state_of(value)
local was_settled = old_state == 'c' or old_state == 'f'
local old_length = was_settled and redis.call('STRLEN', key)
if keeps_payload then value = value .. redis.call('GETRANGE', key, integer(#old), '-1') end
if claimed_at == '' and INDEXES[old_state] then claimed_at = redis.call('ZSCORE', prefix .. INDEXES[old_state], id) end
if not tonumber(claimed_at) then claimed_at = integer(server_time) end

if is_allowed_when_full then allow_at_maxmemory(prefix) end
if not state then
  redis.call('DEL', key)
elseif INDEXES[state] then
  redis.call('SET', key, value)
  redis.call('ZADD', prefix .. INDEXES[state], claimed_at, id)
  if state == 'u' then redis.call('ZADD', prefix .. 'expiring', integer((expiry(value))), id) end
else
  if was_settled and expiry(old) == expiry(value) then
    redis.call('SET', key, value, 'KEEPTTL')
  else
    redis.call('SET', key, value, 'PX', key_ttl(expiry(value)))
  end
  add_total(state, 1, expiry(value))
  add_total('b', #value, expiry(value))
end
unindex_except(id, state)
if was_settled then
  add_total(old_state, -1, expiry(old))
  add_total('b', -old_length, expiry(old))
end

if not state then
  uncount_in_scope(id, string.sub(old, SCOPE, SCOPE + 7))
elseif redis.call('EXISTS', prefix .. 'quota') == 1 then
  count_in_scope(id, value)
end

if dequeued ~= '' then
  redis.call('ZREM', prefix .. 'waiting', dequeued)
  redis.call('ZREM', prefix .. 'later', dequeued)
end
if enqueued ~= '' then redis.call('ZADD', prefix .. (due == '' and 'waiting' or 'later'), due == '' and '0' or due, enqueued) end

if audit_entry ~= '' then redis.call('ZADD', prefix .. 'trail', audit_time, integer(server_time) .. audit_entry) end
if old_state and state ~= old_state and state ~= 'r' then notify(channel, id) end
return { stamp, 1 }
