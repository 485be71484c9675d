-- Removes the index entries that do not match a record's state. They remain if the server evicts the
-- record.
--
-- ARGV: 3 record ID.

unindex_except(ARGV[3], state_of(read_metadata(ARGV[3])))
return 'done'
