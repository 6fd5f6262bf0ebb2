/* Finds the tables of the event store that row-level security closes to a client, although its role has all grants. */
import type { DatabaseClient } from "../define/database-client.ts"

interface Right {
  readonly name: string
  readonly needed: string
}

/** The rights without which no run can commit. Only some runs need the others, such as those that emit an event. */
const OF_EVERY_RUN: ReadonlyArray<Right> = [
  { name: "blockwatcher_runs", needed: "select" },
  { name: "blockwatcher_handled_deliveries", needed: "insert" },
]

/** Where row-level security applies, PostgreSQL denies a command that no permissive policy of the role covers. */
const readDenied = (rights: ReadonlyArray<string>) => `
  select name, needed from (values ${rights.join()}) rights (name, needed)
    join pg_class c on c.relname = name join pg_namespace n on n.oid = c.relnamespace
  where quote_ident(n.nspname) = $1 and row_security_active(c.oid) and not exists (
    select from pg_policy p, unnest(p.polroles) grantee
    where p.polrelid = c.oid and p.polpermissive
      and p.polcmd::text in ('*', case needed when 'select' then 'r' when 'insert' then 'a' when 'update' then 'w' else 'd' end)
      and case when grantee = 0 then true else pg_has_role(grantee, 'usage') end)
  order by name`

/**
 * Says which tables a client lacks a policy for, if any. It does not judge the conditions of policies, so one that hides
 * our rows shows only when runs fail.
 * @param access the quoted names of the store's schema and the client's role, and SQL rows of a table and a command
 */
export const findDeniedByPolicies = async (
  client: DatabaseClient,
  tx: unknown,
  access: { readonly schema: string; readonly role: string; readonly rights: ReadonlyArray<string> },
): Promise<{ readonly problem: string; readonly advice: string; readonly stopsEveryRun: boolean } | undefined> => {
  const { schema, role, rights } = access
  const denied = (await client.query(tx, readDenied(rights), [schema])) as ReadonlyArray<Right>
  if (denied.length === 0) return undefined
  const tables = [...new Set(denied.map(({ name }) => name))]
  // Each is named after its role, so that the policies of several clients do not clash.
  const policies = tables.map((table) => `create policy ${role} on ${schema}.${table} to ${role} using (true);`)
  return {
    problem: `lacks a permission: row-level security is on, and its role ${role} lacks a policy for ${tables.join(", ")}`,
    advice: `Run: ${policies.join(" ")}`,
    stopsEveryRun: denied.some((one) =>
      OF_EVERY_RUN.some(({ name, needed }) => one.name === name && one.needed === needed),
    ),
  }
}
