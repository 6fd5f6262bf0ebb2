/*
 * Which resources each of the last versions changed, so that other processes read only those. The rows are a ring.
 * Each has a random stamp, because a version number can come again after a restore, with other definitions.
 */
import type { EntityManager } from "@mikro-orm/core"
import { Record } from "effect"
import { RESOURCE_KINDS } from "../model/resource.ts"
import { addressKey } from "../model/watch.ts"
import { LOGGED_VERSIONS, RESOURCES } from "./operations/resources.ts"
import { execute, select } from "./orm.ts"
import { deletedIds, type ResourceChanges, type ResourceIds, type StampedVersion } from "./stored.ts"

/**
 * The statements that restart SQLite's log after definitions were replaced without a change. Every process then reads
 * them all.
 */
export const RESTART_LOG = `DELETE FROM main.resource_changes;
  INSERT INTO main.resource_changes
  SELECT value % ${LOGGED_VERSIONS}, value, hex(randomblob(16)), '{}' FROM main.counters WHERE name = '${RESOURCES}'`

const LOGGED_KINDS = [...RESOURCE_KINDS, "derivation"] as const

const byKind = (idsOf: (kind: keyof ResourceIds) => ReadonlyArray<string>): ResourceIds =>
  Object.fromEntries(LOGGED_KINDS.map((kind): [string, unknown] => [kind, [...new Set(idsOf(kind))]])) as ResourceIds

const idsIn = (changes: ResourceChanges): ResourceIds => {
  const { putNetworks, putMonitors, putSinks, putRoutes, putSilences, pauseSinks = [], seeds = [] } = changes
  const { putWatches, putDerivations = [], deleteDerivations = [] } = changes
  const put = {
    network: putNetworks,
    monitor: putMonitors,
    sink: putSinks,
    route: putRoutes,
    silence: putSilences,
    watch: putWatches,
  }
  return byKind((kind) =>
    kind === "derivation"
      ? [...putDerivations.map(addressKey), ...deleteDerivations]
      : [
          // Lists have their own log. Only their seeds are followed here.
          ...(kind === "list" ? [] : (put[kind] ?? [])).map(({ definition }) => definition.id),
          ...(kind === "sink" ? pauseSinks : []).map(({ id }) => id),
          ...seeds.filter((seed) => seed.kind === kind).map(({ id }) => id),
          ...deletedIds(changes, kind),
        ],
  )
}

export const logChange = async (em: EntityManager, version: number, changes: ResourceChanges): Promise<void> => {
  await execute(
    em,
    `INSERT INTO resource_changes (slot, version, stamp, ids) VALUES (?, ?, ?, ?)
      ON CONFLICT (slot) DO UPDATE SET version = excluded.version, stamp = excluded.stamp, ids = excluded.ids`,
    version % LOGGED_VERSIONS,
    version,
    changes.stamps?.next ?? crypto.randomUUID(),
    JSON.stringify(Record.filter(idsIn(changes), ({ length }) => length > 0)),
  )
}

export const stampOf = async (em: EntityManager, version: number): Promise<string | null> => {
  const statement = "SELECT stamp FROM resource_changes WHERE slot = ? AND version = ?"
  const [row] = await select(em, statement, version % LOGGED_VERSIONS, version)
  return row?.["stamp"] ?? null
}

/**
 * The stamp of the latest version, and what changed after a known one. `ids` is null if the log cannot tell: the known
 * version is too old, or was undone by a restore.
 */
export const readLog = async (
  em: EntityManager,
  known: StampedVersion | null,
  latest: number,
): Promise<{ readonly stamp: string | null; readonly ids: ResourceIds | null }> => {
  if (known === null || latest < known.version || latest - known.version >= LOGGED_VERSIONS) {
    return { stamp: await stampOf(em, latest), ids: null }
  }
  const versions = Array.from({ length: latest - known.version + 1 }, (_, i) => known.version + i)
  const slots = versions.map((version) => version % LOGGED_VERSIONS)
  const found = await select(em, `SELECT version, stamp, ids FROM resource_changes WHERE slot IN (${slots.join()})`)
  const rows = new Map(found.map((row) => [Number(row["version"]), row]))
  const stampAt = (version: number): string | null => rows.get(version)?.["stamp"] ?? null
  const later = versions.slice(1)
  const stamp = stampAt(latest)
  if (stampAt(known.version) !== known.stamp || !later.every((version) => rows.has(version)))
    return { stamp, ids: null }
  const logged = later.map((version): Partial<ResourceIds> => JSON.parse(rows.get(version)!["ids"]))
  return { stamp, ids: byKind((kind) => logged.flatMap((ids) => ids[kind] ?? [])) }
}
