-- Counts existing records toward the quotas of their scopes (see `records/quota.rs`).
--
-- ARGV: 3... record IDs.

for n = 3, #ARGV do
  local value = read_metadata(ARGV[n])
  if state_of(value) then count_in_scope(ARGV[n], value) end
end
return 'done'
