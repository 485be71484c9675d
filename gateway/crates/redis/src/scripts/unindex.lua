-- Removes the index entries that do not match a record's state. Such entries are left behind when the
-- server evicts a record.
--
-- ARGV[3]: record ID
--
-- `common.lua` and `bucket.lua` are prepended. They define the helpers, KEYS, ARGV[1] and ARGV[2].

unindex_except(ARGV[3], state_of(read_metadata(ARGV[3])))
return 'done'
