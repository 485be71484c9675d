-- Counts existing records toward the quotas of their scopes (see `records/quota.rs`).
--
-- ARGV[3...]: record IDs
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

for n = 3, #ARGV do
  local value = read_metadata(ARGV[n])
  if state_of(value) then count_in_scope(ARGV[n], value) end
end
return 'done'
