import { callbackify } from "node:util"
import type { Client } from "pg"
import { schemaInOptions } from "./address.ts"
import { SCHEMA_NAME } from "./schema.ts"

/** The schema of an installation, and what its connections must do to use it. */
export interface SchemaChoice {
  readonly schema: string
  /** Set if a connection does not find the schema by itself. */
  readonly needsSearchPath?: true
  readonly isMissing?: boolean
  /** The default schema, if it has our tables and the named one has none. Nothing tells whose they are. */
  readonly rival?: string
  /** The default schema, if it has our tables too. They may be another installation's, so this is no fault. */
  readonly passedOver?: string | undefined
  /** A schema with our tables whose name differs from the missing one only in case. */
  readonly lookalike?: string
}

const FACTS = `SELECT ${SCHEMA_NAME} AS found, to_regnamespace(quote_ident($1)) IS NULL AS "isMissing",
  (SELECT source IN ('client', 'session') FROM pg_settings WHERE name = 'search_path') AS "hasOptions",
  EXISTS (SELECT FROM pg_tables WHERE schemaname = $1 AND tablename = 'blockwatcher_events') AS "hasTables",
  ARRAY(SELECT nspname::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relname = 'blockwatcher_events' AND has_table_privilege(c.oid, 'SELECT')) AS installed`

type Facts = {
  found: string | null
  isMissing: boolean
  hasOptions: boolean
  hasTables: boolean
  installed: ReadonlyArray<string>
}

/** Chooses the schema that `options` or else Prisma's `schema` names, also if a pooler drops `options`. */
export const chooseSchema = async (client: Client, address: URL): Promise<SchemaChoice> => {
  const inOptions = schemaInOptions(address)
  const named = inOptions ?? address.searchParams.get("schema")
  const { found, isMissing, hasOptions, hasTables, installed } = (await client.query<Facts>(FACTS, [named || null]))
    .rows[0]!
  if (!named || named === "$user" || named === found) return { schema: found ?? "public" }
  const inDefault = found !== null && installed.includes(found) ? found : undefined
  // Also if the role may not read them: the start then fails, instead of going on with stale tables.
  if (hasTables) return { schema: named, needsSearchPath: true, passedOver: inDefault }
  if (found !== null && inOptions !== undefined && hasOptions) return { schema: found }
  if (inDefault !== undefined) return { schema: named, rival: inDefault }
  const lookalike = isMissing ? installed.find((name) => name.toLowerCase() === named.toLowerCase()) : undefined
  if (lookalike !== undefined) return { schema: named, lookalike }
  return { schema: named, needsSearchPath: true, isMissing }
}

export const createSchema = (client: Client, schema: string): Promise<unknown> => {
  const create = () => client.query(`CREATE SCHEMA IF NOT EXISTS ${client.escapeIdentifier(schema)}`)
  // The first try fails if another server creates it at the same moment.
  return create().catch(create)
}

/** Makes a client set its search path as part of connecting. A statement passes the poolers that refuse `options`. */
export const connectingTo = (schema: string, client: Client): Client["connect"] => {
  const logIn = client.connect.bind(client)
  const connect = async () => {
    await logIn()
    // A lost connection also fails the statement, which reports it.
    client.on("error", () => {})
    await client.query(`SET search_path = ${client.escapeIdentifier(schema)}`).catch((error: unknown) => {
      void client.end()
      throw error
    })
    return client
  }
  return ((done?: (error: Error | null) => void) =>
    done ? callbackify(connect)(done) : connect()) as Client["connect"]
}
