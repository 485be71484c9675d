-- Returns what a stalled server makes our statements wait for, or NULL if it is not stalled (protocol rule D7).
--
-- A false alarm refuses requests, or lets them fail open. So this query counts only waits that the next write would
-- have too. It reads only the catalog, because reading our own tables would make it wait as well.
WITH table_locks AS MATERIALIZED (
    SELECT l.pid,
        l.mode,
        l.waitstart,
        -- Compare the names too, because the application may share our schema. No request uses the audit log.
        (n.nspname = '{NAME}' AND c.relname ~ '^idempotency_(keys|nodes|abandoned|steps|copy)$') IS TRUE AS is_ours
    FROM pg_catalog.pg_locks AS l
    JOIN pg_catalog.pg_database AS d ON d.oid = l.database
    -- Keep a table that is not in the catalog yet, because an open transaction has created it.
    LEFT JOIN pg_catalog.pg_class AS c ON c.oid = l.relation
    LEFT JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
    WHERE d.datname = pg_catalog.current_database()
        -- Leave out the locks of rows, which also name a table, and those of indexes and sequences.
        AND l.locktype = 'relation'
        AND coalesce(c.relkind, 'r') = 'r'
        -- Keep the modes of ordinary reads and writes. VACUUM or an index build can wait without delaying a request.
        AND l.mode IN ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock')
),
-- The transactions that write to our tables and to no others. This leaves out a handler that has written.
our_writers AS MATERIALIZED (
    SELECT pid
    FROM table_locks
    WHERE mode <> 'AccessShareLock'
    GROUP BY pid
    HAVING pg_catalog.bool_and(is_ours)
),
-- Our own statements and commits that are overdue. PostgreSQL does not say when a wait for the WAL or a standby began,
-- and a bulk write on a healthy server has many short ones. Our statements are brief, so their age can stand in for it.
overdue_writes AS MATERIALIZED (
    SELECT a.wait_event
    FROM our_writers
    JOIN pg_catalog.pg_stat_activity AS a USING (pid)
    WHERE a.query_start < pg_catalog.now() - interval '{TIMEOUT}'
        AND (
            -- The Python package calls one of our functions, or commits. A tracer may have put a comment in front.
            a.query ~ '^(/[*].*[*]/ *)?(SELECT .*{NAME}"?[.][a-z_]+[(]|COMMIT)'
            -- The PostgreSQL store starts each statement with this comment. Its installer is a DO block.
            OR a.query ~ '^/[*]NO LOAD BALANCE[*]/ (?!DO)'
        )
)
SELECT CASE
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
