/*
 * On Supabase, default privileges give each new table in `public` to the roles of its web API, which anyone can call. A
 * migration could not revoke them from later tables, so whatever creates tables runs one of these statements afterwards.
 */
import { BEFORE_UPGRADE, CLUSTER_TABLES, COUNTERS, COUNTS_TABLES, MIGRATIONS_TABLE, TABLES } from "../backup/tables.ts"
import { SCHEMA_OID } from "./schema.ts"

/** An arbitrary advisory lock key. Two sessions that change the rights on one table at once would conflict. */
const REVOKING = 7_042_651_933

/**
 * The statement that revokes the rights of `anon` and `authenticated` on those of these tables and sequences that exist,
 * and on the sequences of their columns. If its role does not own them, it fails with the statement for their owner.
 */
const revokeWebRoles = (names: ReadonlyArray<string>): string => `DO $$
DECLARE
  statement text;
  is_owner boolean;
BEGIN
  IF to_regrole('anon') IS NULL AND to_regrole('authenticated') IS NULL THEN RETURN; END IF;
  PERFORM pg_advisory_xact_lock(${REVOKING});

  WITH ours AS (SELECT oid FROM pg_class WHERE relnamespace = ${SCHEMA_OID} AND relname = ANY ('{${names.join()}}'))
  SELECT
    'revoke all on ' || string_agg(DISTINCT format('%s.%I', relnamespace::regnamespace, relname), ', ')
      || ' from ' || string_agg(DISTINCT grantee::regrole::text, ', ') || ';',
    bool_and(pg_has_role(relowner, 'USAGE'))
  INTO statement, is_owner
  FROM pg_class, aclexplode(relacl)
  WHERE grantee IN (to_regrole('anon'), to_regrole('authenticated')) AND grantee <> relowner
    AND (oid IN (TABLE ours) OR relkind = 'S' AND oid IN (SELECT objid FROM pg_depend WHERE refobjid IN (TABLE ours)));

  IF statement IS NULL THEN RETURN; END IF;
  IF NOT is_owner THEN
    RAISE EXCEPTION 'the roles of a web API have rights on its tables, which this role cannot revoke. Run as their owner: %', statement;
  END IF;
  EXECUTE statement;
END $$`

const COPIES = [...TABLES, MIGRATIONS_TABLE].map((table) => BEFORE_UPGRADE + table)

export const REVOKE_ON_COPIES = revokeWebRoles(COPIES)

export const REVOKE_ON_CLUSTER_TABLES = revokeWebRoles(CLUSTER_TABLES)

export const REVOKE_ON_ALL_TABLES = revokeWebRoles([
  ...TABLES,
  ...COUNTS_TABLES,
  ...CLUSTER_TABLES,
  ...COPIES,
  MIGRATIONS_TABLE,
  ...COUNTERS.map((name) => `numbers_${name}`),
])

/** Beside an event store, a table without our prefix is the program's, even if the runtime has one of that name. */
export const REVOKE_ON_EVENT_TABLES = revokeWebRoles([
  ...TABLES.filter((table) => table.startsWith("blockwatcher_")),
  "blockwatcher_migrations",
])
