/*
 * Merges the watches of the database that a restore replaces into the copy of the backup. An address that was added
 * after the backup stays watched, as its monitors stay. Each address ends in one watch, and the backup's choice wins.
 */
import { revisionOf } from "../../model/canonical.ts"
import { addressKey, type Derivation, type WatchDefinition } from "../../model/watch.ts"
import { type Native, rows } from "../sqlite/native.ts"
import { column } from "./sqlite-file.ts"

type DatabaseName = "main" | "replaced"

const watchesIn = (native: Native, database: DatabaseName) =>
  rows<readonly [string, string]>(
    native,
    `SELECT definition, canonical FROM ${database}.watches WHERE json_valid(definition) ORDER BY id`,
  )
    .all()
    .map(([text, canonical]) => {
      const definition: WatchDefinition = JSON.parse(text)
      const addresses: Array<string> = JSON.parse(canonical)
      const entries = definition.addresses.map((written, i) => ({ ...written, address: addresses[i]!, written }))
      return { definition, entries }
    })

const derivationsIn = (native: Native, database: DatabaseName): ReadonlyArray<Derivation> =>
  column(native, `SELECT derivation FROM ${database}.derivations`).map((text) => JSON.parse(text))

/**
 * Merges the watches and derivations of the replaced database, and returns the ids of the watches that the backup
 * lacks. Call it before the later monitors and seeds are copied.
 */
export const takeWatches = (native: Native): ReadonlyArray<string> => {
  const restored = new Map(watchesIn(native, "main").map((watch) => [watch.definition.id, watch]))
  const watchOf = new Map([...restored].flatMap(([id, { entries }]) => entries.map((one) => [addressKey(one), id])))
  const added: Array<string> = []
  for (const later of watchesIn(native, "replaced")) {
    const { id } = later.definition
    const before = restored.get(id)
    const fresh = later.entries.filter((entry) => !watchOf.has(addressKey(entry)))
    // It has lost addresses to a watch of the backup, so its file must be applied again.
    if (before === undefined && fresh.length < later.entries.length)
      native.prepare("INSERT OR REPLACE INTO main.seeds (kind, id, path, hash) VALUES ('watch', ?, '', '')").run(id)
    if (fresh.length === 0) continue
    if (before === undefined) added.push(id)
    for (const entry of fresh) watchOf.set(addressKey(entry), id)
    const entries = [...(before?.entries ?? []), ...fresh]
    const definition = { ...(before ?? later).definition, addresses: entries.map(({ written }) => written) }
    native
      .prepare("INSERT OR REPLACE INTO main.watches (id, definition, revision, canonical) VALUES (?, ?, ?, ?)")
      .run(
        id,
        JSON.stringify(definition),
        revisionOf(definition),
        JSON.stringify(entries.map(({ address }) => address)),
      )
  }

  const derivations = new Map(derivationsIn(native, "main").map((one) => [addressKey(one), one]))
  const ordinary = new Set(column(native, "SELECT id FROM main.monitors")).difference(
    new Set(derivations.values().flatMap(({ monitors }) => monitors)),
  )
  for (const later of derivationsIn(native, "replaced")) {
    const key = addressKey(later)
    const watch = watchOf.get(key)
    const before = derivations.get(key)
    if (watch === undefined) continue
    const monitors = [...new Set([...(before?.monitors ?? []), ...later.monitors])].filter((id) => !ordinary.has(id))
    native
      .prepare("INSERT OR REPLACE INTO main.derivations (id, derivation) VALUES (?, ?)")
      .run(key, JSON.stringify({ ...(before ?? later), watch, monitors }))
  }
  return added
}
