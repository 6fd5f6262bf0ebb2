import { Predicate } from "effect"
import { revisionOf } from "../../model/canonical.ts"
import { monitorWording, networkWording } from "../../model/wording.ts"

export type Definition = Readonly<Record<string, unknown>>
type Execute = (sql: string, values?: Array<string>) => Promise<ReadonlyArray<Definition>>

const without = (definition: Definition, keys: object): Definition =>
  Object.fromEntries(Object.entries(definition).filter(([key]) => !Object.hasOwn(keys, key)))

/**
 * Removes `format` from a `log` sink. The releases up to b9a265bb would fail on it, and hold up the sink's
 * networks.
 */
const withoutFormat = (sink: Definition): Definition => {
  const { module, config } = sink
  if (module !== "log" || !Predicate.isObject(config)) return sink
  const { format, ...rest } = config
  return format === "json" || format === "message" ? { ...sink, config: rest } : sink
}

const EARLIER: Readonly<Record<string, (definition: Definition) => Definition>> = {
  monitors: (monitor) => without(monitor, monitorWording),
  networks: (network) => without(network, networkWording),
  sinks: withoutFormat,
}

/** Replaces each definition of some tables with its earlier form. */
export const rewriteDefinitions = async (execute: Execute, byTable: typeof EARLIER): Promise<void> => {
  for (const [table, earlier] of Object.entries(byTable)) {
    for (const row of await execute(`select id, definition from ${table}`)) {
      const stored: Definition = JSON.parse(String(row["definition"]))
      const definition = earlier(stored)
      if (revisionOf(definition) === revisionOf(stored)) continue
      const values = [JSON.stringify(definition), revisionOf(definition), String(row["id"])]
      await execute(`update ${table} set definition = ?, revision = ? where id = ?`, values)
    }
  }
}

/** Removes the keys for messages, because the releases up to b9a265bb refuse a definition with an unknown key. */
export const removeWording = (execute: Execute): Promise<void> => rewriteDefinitions(execute, EARLIER)
