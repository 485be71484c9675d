-- Replaces or deletes a record and updates the indexes, if the record has not changed since it was
-- read. `records/update.rs` decides what to write.
--
-- The arguments are named below. An argument is '' if it does not apply.
--
-- Returns {stamp, 1} if the record was written, where `stamp` is the current time. Otherwise the second
-- element is the `snapshot` of the current record.
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

local id = ARGV[3]
local expected = ARGV[4] -- The metadata that the caller read.
local value = ARGV[5] -- The new value, or '' to delete the record.
local owner_must_be_dead = ARGV[6] ~= '' -- Whether a valid lease of the old owner prevents the write.
local is_allowed_when_full = ARGV[7] ~= '' -- Whether to write even at `maxmemory`.
local claimed_at = ARGV[8] -- The time for listings: a number, 'now', or '' to keep the current one.
local audit_entry, audit_time = ARGV[9], ARGV[10]

local key = record_prefix .. id
local old = read_metadata(id) or ''
if old ~= expected or (owner_must_be_dead and now < lease_expiry(old)) then
  return { stamp, snapshot(read_record(id)) }
end

-- The states are 'r' (running), 'u' (unknown), 'c' (completed) and 'f' (failed). The last
-- two are called settled. They have a key TTL and count toward totals instead of being indexed.
local old_state, state = state_of(old), state_of(value)
local was_settled = old_state == 'c' or old_state == 'f'
local old_length = was_settled and redis.call('STRLEN', key)
if claimed_at == '' and INDEXES[old_state] then
  claimed_at = redis.call('ZSCORE', prefix .. INDEXES[old_state], id)
end
if not tonumber(claimed_at) then claimed_at = format_integer(server_time) end

if is_allowed_when_full then allow_at_maxmemory(prefix) end
if not state then
  redis.call('DEL', key)
elseif INDEXES[state] then
  redis.call('SET', key, value)
  redis.call('ZADD', prefix .. INDEXES[state], claimed_at, id)
  if state == 'u' then redis.call('ZADD', prefix .. 'expiring', format_integer((expiry(value))), id) end
else
  if was_settled and expiry(old) == expiry(value) then
    redis.call('SET', key, value, 'KEEPTTL')
  else
    redis.call('SET', key, value, 'PX', key_ttl(expiry(value)))
  end
  add_total(state, 1, expiry(value))
  add_total('b', #value, expiry(value)) -- 'b' is the total of bytes.
end
unindex_except(id, state)
if was_settled then
  add_total(old_state, -1, expiry(old))
  add_total('b', -old_length, expiry(old))
end

-- `trail` is the audit log (see `audit_log.rs`).
if audit_entry ~= '' then
  redis.call('ZADD', prefix .. 'trail', audit_time, format_integer(server_time) .. audit_entry)
end
-- Wake the waiters of an operation whose state has changed, unless it has just started running.
if old_state and state ~= old_state and state ~= 'r' then notify(channel, id) end
return { stamp, 1 }
