-- Stall check: returns what a stalled server makes our statements wait for, or else NULL (protocol rule D7).
--
-- A false alarm refuses requests, or lets them fail open. So this query counts only waits that the next write would
-- have too.
--
-- It calls the functions behind `pg_stat_activity` and `pg_locks`, and joins no table, not even of the catalog. Reading
-- a table or its statistics can clean up a page, which writes WAL. The check would then hang in the stall, and pile up.
WITH our_database AS MATERIALIZED (
    SELECT datid
    FROM pg_catalog.pg_stat_get_activity(pg_catalog.pg_backend_pid())
),
-- Our own statements that are overdue, and all such commits. PostgreSQL does not say when a wait for the WAL or a
-- standby began, and a bulk write on a healthy server has many short ones. Our statements are brief, so their age can
-- stand in for it.
overdue AS MATERIALIZED (
    SELECT pid,
        wait_event,
        is_commit
    FROM pg_catalog.pg_stat_get_activity(NULL)
    JOIN our_database USING (datid)
    -- Skip a comment at the start, which a tracer may have added.
    CROSS JOIN pg_catalog.regexp_replace(query, '^/[*][^*]*[*]/ *', '') AS command
    CROSS JOIN pg_catalog.starts_with(command, 'COMMIT') AS is_commit
    WHERE state = 'active'
        AND query_start < pg_catalog.now() - interval '{TIMEOUT}'
        AND (
            is_commit
            OR command ~ '^-- Stall check:'
            -- The Python package calls one of our functions. Skip quoted text, which a client may have chosen.
            OR command ~ '^SELECT([^'']|''[^'']*'')*[ "]{NAME}"?[.][a-z_]+[(]'
            -- The PostgreSQL store starts each statement with this comment. Its installer is a DO block.
            OR query ~ '^/[*]NO LOAD BALANCE[*]/ (?!DO).*[ "]{NAME}"?[.]'
        )
),
-- The locks of those statements, and those that anyone has awaited for too long.
table_locks AS MATERIALIZED (
    SELECT l.pid,
        l.mode,
        l.waitstart,
        -- Compare the names too, because the application may share our schema. No request uses the audit log.
        (
            t.schema = pg_catalog.quote_ident('{NAME}')
            AND t.name ~ '^idempotency_(keys|nodes|abandoned|steps|copy)$'
        ) IS TRUE AS is_ours
    FROM pg_catalog.pg_lock_status() AS l
    CROSS JOIN pg_catalog.pg_identify_object(1259, l.relation, 0) AS t -- 1259 is the fixed OID of `pg_class`.
    WHERE l.database = (SELECT datid FROM our_database)
        AND (l.pid IN (SELECT pid FROM overdue) OR l.waitstart < pg_catalog.now() - interval '{TIMEOUT}')
        -- Leave out the locks of rows, which also name a table, and those of indexes and sequences. Keep a relation
        -- that has no name yet, because an open transaction has created it.
        AND l.locktype = 'relation'
        AND (t.type = 'table' OR t.name IS NULL)
        -- Keep the modes of ordinary reads and writes. VACUUM or an index build can wait without delaying a request.
        AND l.mode IN ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock')
),
-- The overdue statements whose transactions write to our tables and to no others. This leaves out a handler's.
overdue_writes AS MATERIALIZED (
    SELECT wait_event
    FROM overdue
    JOIN table_locks USING (pid)
    WHERE mode <> 'AccessShareLock'
    GROUP BY pid, wait_event
    HAVING pg_catalog.bool_and(is_ours)
)
SELECT CASE
    -- Count a wait for a page. Once the WAL's buffers are full, a writer waits for the WAL while it holds a page, and
    -- that writer may be a handler or VACUUM. This comes first, because the others look names up in the catalog. If an
    -- earlier check hangs there, this one finds it, and does not follow.
    WHEN EXISTS (
        SELECT FROM overdue
        WHERE wait_event = 'BufferContent'
            AND NOT is_commit
    ) THEN 'the WAL'
    WHEN EXISTS (
        SELECT FROM table_locks
        WHERE is_ours
            AND waitstart < pg_catalog.now() - interval '{TIMEOUT}'
    ) THEN 'a table lock'
    WHEN EXISTS (
        SELECT FROM overdue_writes
        -- Ignore the case, because PostgreSQL 17 renamed events such as WALSync to WalSync.
        WHERE wait_event ~* '^wal'
    ) THEN 'the WAL'
    WHEN EXISTS (
        SELECT FROM overdue_writes
        WHERE wait_event = 'SyncRep'
            -- Ignore a standby that the caller would not wait for. An operator can end an outage by lowering this
            -- setting, which does not wake the commits that are already waiting.
            AND ({FORCES_SYNCHRONOUS_COMMIT} OR pg_catalog.current_setting('synchronous_commit') NOT IN ('local', 'off'))
    ) THEN 'a standby'
END
