-- Helpers for the records and indexes of one bucket, prepended after `common.lua`. A bucket is a
-- partition of the store whose keys share a cluster slot.
--
-- KEYS[1]: prefix of all keys in the bucket
-- KEYS[2]: prefix of its record keys
-- ARGV[1]: clock override, or '' for the server's time
-- ARGV[2]: notification channel
--
-- Each script's own arguments follow. `keys.rs` describes the indexes. `schema/record.rs`
-- describes a record's value: a fixed-size header, further metadata, and then the response.

local prefix, record_prefix, channel = KEYS[1], KEYS[2], ARGV[2]

-- The 1-based positions of the fields in a record's header. TOKEN and OWNER are 16 bytes long.
local STATE, KIND, STATUS, ENDED, TOKEN, OWNER = 9, 10, 11, 13, 21, 37
local RETENTION, REPLAYS, METADATA_LENGTH = 53, 61, 77
local HEADER_LENGTH = 80

-- Maps the stored letter of a state to the name of its index. Completed ('c') and failed ('f') records
-- are called settled. They are in no index, and Redis expires them.
local INDEXES = { r = 'running', u = 'unknown' }

-- Returns the letter of a record's state, or nil if the value is missing or has no header.
local function state_of(value)
  if value and #value >= HEADER_LENGTH then return string.sub(value, STATE, STATE) end
end

-- Returns the length of a value without its response.
local function metadata_length(value)
  if #value < HEADER_LENGTH then return #value end
  return math.max(HEADER_LENGTH, (struct.unpack('>I4', value, METADATA_LENGTH)))
end

-- For a record that has ended, returns its expiry and its retention (the time from end to expiry).
local function expiry(value)
  local retention = struct.unpack('>i8', value, RETENTION)
  return struct.unpack('>i8', value, ENDED) + retention, retention
end

-- Reads a record without its response. Returns false if it does not exist.
local function read_metadata(id)
  local key = record_prefix .. id
  -- The first 512 bytes usually include all metadata.
  local value = redis.call('GETRANGE', key, '0', '511')
  -- GETRANGE does not distinguish a missing key from an empty, corrupt value.
  if value == '' then return redis.call('EXISTS', key) == 1 and '' end
  local length = metadata_length(value)
  if length > #value then return redis.call('GETRANGE', key, '0', format_integer(length - 1)) end
  return string.sub(value, 1, length)
end

-- Reads a record with its response. Returns false if it does not exist.
local function read_record(id)
  local value = read_metadata(id)
  -- A record has a response if its status is not 0.
  if value and string.sub(value, STATUS, STATUS + 1) ~= '\0\0' then return redis.call('GET', record_prefix .. id) end
  return value
end

-- Caches the lease expiry of each owner for the duration of this call.
local leases = {}

-- Returns the lease expiry of the node that made a record's claim, or 0 if it has no lease.
local function lease_expiry(value)
  local owner = string.sub(value, OWNER, OWNER + 15)
  leases[owner] = leases[owner] or tonumber(redis.call('HGET', prefix .. 'owners', owner)) or 0
  return leases[owner]
end

-- Builds the reply for a record: {lease expiry, value}, or {} if it does not exist.
local function snapshot(value)
  if not value then return {} end
  return { lease_expiry(value), value }
end

-- Returns the key TTL of a settled record in milliseconds. The margin keeps rounding from deleting a
-- record early. A test clock may stand still, so it gets a much larger margin.
local function key_ttl(expires)
  return format_integer(math.max(expires - now, 0) / 1000 + (ARGV[1] == '' and 1000 or 3600000))
end

-- Adds to a total of settled records. `name` is 'c' for completed, 'f' for failed or 'b' for their
-- bytes. The field in the `totals` hash is that letter followed by the end of a period.
--
-- Redis does not report the keys that it expires, so the totals are grouped by expiry time. A period
-- lasts about 1% of the retention, and its total no longer counts once the period has ended.
local function add_total(name, amount, expires, retention)
  if amount == 0 then return end
  -- The period is a power of two near retention / 2^7, and at least 2^20 µs (about a second).
  local _, exponent = math.frexp(retention)
  local period = 2 ^ math.max(exponent - 7, 20)
  local period_end = (math.floor(expires / period) + 1) * period
  redis.call('HINCRBY', prefix .. 'totals', name .. format_integer(period_end), format_integer(amount))
end

-- Removes a record from all state indexes except those of `state`.
local function unindex_except(id, state)
  for letter, index in pairs(INDEXES) do
    if letter ~= state then redis.call('ZREM', prefix .. index, id) end
  end
  if state ~= 'u' then redis.call('ZREM', prefix .. 'expiring', id) end
end
