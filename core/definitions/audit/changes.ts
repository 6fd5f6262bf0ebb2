import { Clock, Effect, Predicate, Record } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { revisionOf } from "../../model/canonical.ts"
import type { Json } from "../../model/fields.ts"
import { jsonSize } from "../../model/json-size.ts"
import type { NetworkDefinition, ResourceKind, SinkDefinition } from "../../model/resource.ts"
import type { Catalog } from "../catalog/catalog.ts"
import { isFile } from "../seeds/origins.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"
import { shownConfig } from "../../plugin/secrets/mask.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { AuditRow } from "../../storage/operations/audit.ts"
import type { ResourceChanges, Stored } from "../../storage/stored.ts"
import { type OpenOperation, openOperation } from "./operation.ts"
import { Actor, ACTORS, type Arguments, makeRequest, rowOf } from "./request.ts"

/** Who asks for a change. */
export interface Requester {
  readonly actor: string
  readonly operation: OpenOperation | null
}

export const currentRequester: Effect.Effect<Requester> = Effect.all({ actor: Actor, operation: openOperation })

/** The resources before a change. */
interface Resources {
  readonly catalog: Catalog
  readonly sinks: SinkRegistry
  readonly plugins: Plugins["Service"]
}

/** What a change does to one resource. `operation` is the mutation that would do the same. */
interface Difference {
  readonly operation: string
  readonly id: string
  readonly args?: Arguments
  readonly before?: Json
  readonly after?: Json
}

/** The most bytes of a definition in a row. */
const MAX_DEFINITION = 32 * 1024

const MAX_PATH = 500

/** The bytes that the stand-in for a large part needs. */
const MIN_PART = 100

/** Replaces the large parts of a value by their size and hash, so that a difference still shows which have changed. */
const bounded = (value: unknown, limit: number): unknown => {
  if (jsonSize(value, limit) <= limit) return value
  const share = Predicate.isObject(value) ? Math.floor(limit / (Object.keys(value).length + 1)) : 0
  if (Predicate.isObject(value) && share >= MIN_PART) {
    const parts = Record.map(value, (part) => bounded(part, share))
    if (jsonSize(parts, limit) <= limit) return parts
  }
  return `(${jsonSize(value, Infinity)} bytes with the hash ${revisionOf(value)})`
}

const asStored = <D>(definition: D): D => definition

function* ofKind<D extends { readonly id: string }>(
  name: Capitalize<ResourceKind>,
  stored: (id: string) => Stored<D> | undefined,
  mask: (definition: D) => object,
  puts: ReadonlyArray<Stored<D>> = [],
  deletions: ReadonlyArray<string> = [],
): Generator<Difference> {
  const shown = (one: Stored<D> | undefined) => (one ? (bounded(mask(one.definition), MAX_DEFINITION) as Json) : null)
  for (const id of deletions) yield { operation: `delete${name}`, id, before: shown(stored(id)) }
  for (const next of puts) {
    const { id } = next.definition
    if (stored(id)?.revision === next.revision) continue
    const before = shown(stored(id))
    const after = shown(next)
    const args = before !== null && revisionOf(before) === revisionOf(after) ? { onlySecretsChanged: true } : {}
    yield { operation: `put${name}`, id, args, before, after }
  }
}

/** The most values of a list in a row. */
const MAX_VALUES = 100

/** Counts the values that pass a test, and keeps the first of them. Only repeats of those are recognised. */
const tally = Effect.fnUntraced(function* (all: ReadonlyArray<string>, test: (value: string) => boolean) {
  const values = new Set<string>()
  let count = 0
  yield* forEachYielding(all, (value) => {
    if (test(value) && !values.has(value) && ++count <= MAX_VALUES) values.add(value)
  })
  return { count, values: [...values] }
})

const ofLists = Effect.fnUntraced(function* (
  { lists: stored }: Catalog,
  { lists = [], deleteLists = [] }: ResourceChanges,
) {
  const found = deleteLists.map((id): Difference => {
    const list = stored.get(id)
    const { count } = list
    return {
      operation: "deleteList",
      id,
      before: { count, ...(count <= MAX_VALUES && { values: [...list.members()] }) },
    }
  })
  for (const { id, add, remove, heads, isNew } of lists) {
    if (!isNew && add.length + remove.length === 0) continue
    const list = stored.get(id)
    const added = yield* tally(add, (value) => !list.has(value))
    const removed = yield* tally(remove, (value) => list.has(value))
    found.push({
      operation: isNew ? "putList" : "changeList",
      id,
      before: stored.all.has(id) ? { count: list.count } : null,
      after: {
        count: list.count + added.count - removed.count,
        added: added.count,
        removed: removed.count,
        ...(added.count + removed.count <= MAX_VALUES && { addedValues: added.values, removedValues: removed.values }),
        ...(heads !== undefined && { heads: Object.fromEntries(heads) }),
      },
    })
  }
  return found
})

function* apartFromLists({ catalog, sinks, plugins }: Resources, changes: ResourceChanges): Generator<Difference> {
  const maskNetwork = (network: NetworkDefinition) => ({
    ...network,
    config: shownConfig(network.config, plugins.source(network.module)),
  })
  const maskSink = (sink: SinkDefinition) => ({
    ...sink,
    config: shownConfig(sink.config, plugins.sink(sink.module)),
  })
  const { networks, monitors, routes, silences, watches } = catalog
  yield* ofKind("Network", (id) => networks.get(id), maskNetwork, changes.putNetworks, changes.deleteNetworks)
  yield* ofKind("Sink", (id) => sinks.get(id), maskSink, changes.putSinks, changes.deleteSinks)
  yield* ofKind("Monitor", (id) => monitors.get(id)?.stored, asStored, changes.putMonitors, changes.deleteMonitors)
  yield* ofKind("Route", (id) => routes.all.get(id), asStored, changes.putRoutes, changes.deleteRoutes)
  yield* ofKind("Silence", (id) => silences.all.get(id), asStored, changes.putSilences, changes.deleteSilences)
  yield* ofKind("Watch", (id) => watches.all.get(id), asStored, changes.putWatches, changes.deleteWatches)
  for (const { id, paused } of changes.pauseSinks ?? [])
    yield { operation: paused === null ? "resumeSink" : "pauseSink", id }
  for (const { network, monitor } of changes.cancelRereads ?? []) {
    yield monitor === "" ? { operation: "cancelRecheck", id: network } : { operation: "cancelBackfill", id: monitor }
  }
  for (const { monitor, from, sinks: named, recheck, request } of changes.startRereads ?? []) {
    // The caller of a recheck waits for it, so its start is not yet its outcome.
    if (recheck !== null) continue
    const { to = null, sendUnknown = false, sendMatches = [], again } = request ?? {}
    const args = {
      from,
      sinks: named,
      ...(to !== null && { to }),
      ...(again && { again }),
      ...(sendUnknown && { sendUnknown }),
      ...(sendMatches.length > 0 && { sendMatches }),
    }
    yield { operation: "backfillMonitor", id: monitor, args }
  }
}

/** One row for each resource that a change alters. The first completes the row of the operation, if there is one. */
export const rowsOfChange = Effect.fnUntraced(function* (
  resources: Resources,
  changes: ResourceChanges,
  { actor, operation: open }: Requester,
) {
  const now = yield* Clock.currentTimeMillis
  const rows: Array<AuditRow> = []
  const files = new Map(
    changes.seeds?.filter(({ path }) => isFile(path)).map(({ kind, id, path }) => [`${kind} ${id}`, path]),
  )
  const add = ({ operation, id, args, ...definitions }: Difference) => {
    const own = makeRequest(now, files.size > 0 && actor === ACTORS.program ? ACTORS.seeds : actor, operation, {
      ...args,
      id,
    })
    const seed = files.get(`${own.kind} ${id}`)
    const request = {
      ...(open?.request ?? own),
      id: rows.length === 0 && open?.isCommitted === false ? open.request.id : own.id,
      kind: own.kind,
      resource: id,
      arguments: {
        ...open?.request.arguments,
        ...own.arguments,
        ...(seed !== undefined && { seed: seed.slice(-MAX_PATH) }),
      },
    }
    rows.push(rowOf(request, { outcome: "SUCCEEDED", ...definitions }))
  }
  yield* forEachYielding(yield* ofLists(resources.catalog, changes), add)
  yield* forEachYielding(apartFromLists(resources, changes), add)
  return rows
})
