/*
 * Works out what applying a folder of seeds (resources defined in files) would change, so that the user can review it
 * first. It stores nothing.
 *
 * 1. If pruning is on, find the stored resources to delete.
 * 2. Skip the seeds that equal their stored resource, and check the others.
 * 3. Refuse conflicts, and deletions of resources that are still in use.
 * 4. List the changes, and warn of their consequences, such as a shorter wait for confirmations.
 *
 * For example, a folder has 100 monitors, of which one is new and one has another predicate. The plan has one CREATE,
 * one CHANGE with the key `predicate`, and `unchanged: 98`. Its id covers the stored revisions too, so it changes if
 * someone edits that second monitor in the meantime.
 */
import { isDeepStrictEqual } from "node:util"
import { Clock, Effect, Result, type Schema } from "effect"
import { counted } from "../../base/format.ts"
import { firstFew } from "../../base/text.ts"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import type { List } from "../../flow/lists/list.ts"
import { revisionOf } from "../../model/canonical.ts"
import { type Problem, problemText } from "../../model/problem.ts"
import {
  MonitorDefinition,
  NetworkDefinition,
  pluralOf,
  RESOURCE_KINDS,
  type ResourceKind,
  SinkDefinition,
} from "../../model/resource.ts"
import { silenceEnd, RouteDefinition, SilenceDefinition } from "../../model/routing.ts"
import { WatchDefinition } from "../../model/watch.ts"
import { decodeConfig } from "../../plugin/config/decode-config.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import { Storage } from "../../storage/storage.ts"
import type { SeedRecord, Stored } from "../../storage/stored.ts"
import { checkConflicts } from "../check/conflicts.ts"
import type { CheckedSet, CurrentDefinitions } from "../check/definitions.ts"
import { confirmationsWarnings } from "../warnings/confirmations.ts"
import { lostSinks } from "../consequences/lost-sinks.ts"
import { risksOfChange } from "../consequences/dropped-addresses.ts"
import { shortenedWaits } from "../consequences/shortened-waits.ts"
import { droppedEvents } from "../consequences/waiting-events.ts"
import { DEFINED_KINDS, type DefinedKind, type Definition, storedOf } from "../catalog/stored-definitions.ts"
import { consequencesOf } from "../watches/consequences.ts"
import { unwatchedNotice } from "../watches/unwatched.ts"
import { checkSeeds, idOf, refuseSeeds } from "./check.ts"
import { requireSubscribedSinks } from "./subscribed-monitors.ts"
import { changedValues, type Difference, differencesOf, itemsText } from "./differences.ts"
import { fileOf, IN_PROGRAM, recordsOf, REPLACED } from "./origins.ts"
import { ignoredWhilePruning, mayHoldSeeds } from "./ignored-files.ts"
import { type Deleted, prunedBy, type PruneOptions, usesOfDeleted } from "./prune.ts"
import { mistakesOf, type ReadSeeds, type Seed } from "./read.ts"
import { findRenames, type Rename } from "./renames.ts"

/** How a list's members change. */
export interface ValueCounts {
  readonly added: number
  readonly removed: number
  /** Members that came from the API, and that the file can remove from now on. */
  readonly adopted: number
}

/** What happens to one resource. */
export interface SeedChange {
  readonly kind: ResourceKind
  readonly id: string
  readonly action: "CREATE" | "CHANGE" | "DELETE"
  /** The keys that change, as seed files write them: `predicate`, `config.url`. */
  readonly keys: ReadonlyArray<string>
  /** Their old and new values, with secrets masked. */
  readonly differences: ReadonlyArray<Difference>
  /** The changes of a list's members, or null for other resources. */
  readonly values: ValueCounts | null
}

/** The difference between seed files and the stored resources. */
export interface SeedPlan {
  /** Two plans have the same id if they make the same changes to the same revisions. */
  readonly id: string
  readonly changes: ReadonlyArray<SeedChange>
  /** How many resources are already as their seeds define them. */
  readonly unchanged: number
  readonly warnings: ReadonlyArray<string>
}

const SCHEMAS: Readonly<Record<DefinedKind, Schema.Codec<Definition, any>>> = {
  network: NetworkDefinition,
  sink: SinkDefinition,
  monitor: MonitorDefinition,
  route: RouteDefinition,
  silence: SilenceDefinition,
  watch: WatchDefinition,
}

/**
 * Whether a seed equals its stored resource. This is far cheaper than a check, which compiles, but may miss an equal
 * definition, such as one with masks.
 */
const isStored = (current: CurrentDefinitions, seed: Seed): boolean => {
  const { kind, input } = seed
  const stored = kind === "list" ? undefined : storedOf(current, kind, idOf(seed))
  if (kind === "list" || stored === undefined) return false
  const isDurable = kind === "sink" && current.catalog.isDestination(idOf(seed))
  const decoded = decodeConfig(SCHEMAS[kind], isDurable ? { buffer: "DURABLE", ...input } : input)
  return Result.isSuccess(decoded) && isDeepStrictEqual(decoded.success, stored.definition)
}

const compareMembers = Effect.fnUntraced(function* (list: List | undefined, { add, remove }: ListChange) {
  const added: Array<string> = []
  const removed: Array<string> = []
  const seen = new Set<string>()
  yield* forEachYielding(add, (value) => {
    if (seen.size < seen.add(value).size && !list?.has(value)) added.push(value)
  })
  yield* forEachYielding(remove, (value) => {
    if (list?.has(value)) removed.push(value)
  })
  const values = { added: added.length, removed: removed.length, adopted: seen.size - added.length }
  if (list === undefined || added.length + removed.length === 0) return { values, differences: [] }
  const textOf = (items: ReadonlyArray<string>) => itemsText(items, list.count - removed.length, JSON.stringify)
  return { values, differences: [{ key: "values", before: textOf(removed), after: textOf(added) }] }
})

/** A change, and what it is based on and leads to. */
type Step = readonly [SeedChange, unknown]

const stepsOf = Effect.fnUntraced(function* (current: CurrentDefinitions, set: CheckedSet, deleted: Deleted) {
  const { lists } = current.catalog
  const plugins = yield* Plugins
  const steps: Array<Step> = []
  const put = { ...set, monitors: set.monitors.map(({ stored }) => stored) }
  for (const kind of DEFINED_KINDS) {
    yield* forEachYielding<Stored<Definition>>(put[pluralOf(kind)], ({ definition, revision }) => {
      const { id } = definition
      const before = storedOf(current, kind, id)
      const keys = before === undefined ? [] : changedValues(before.definition, definition).map(([key]) => key)
      if (before !== undefined && keys.length === 0) return
      const differences = before === undefined ? [] : differencesOf(plugins, kind, before.definition, definition)
      steps.push([
        { kind, id, action: before ? "CHANGE" : "CREATE", keys, differences, values: null },
        [before?.revision, revision],
      ])
    })
  }
  for (const change of set.lists) {
    const { id, isNew, add, remove } = change
    const { values, differences } = yield* compareMembers(lists.all.get(id), change)
    if (!isNew && values.added + values.removed + values.adopted === 0) continue
    // Not its revision: a list of deposit addresses changes all the time.
    steps.push([
      { kind: "list", id, action: isNew ? "CREATE" : "CHANGE", keys: [], differences, values },
      [add, remove],
    ])
  }
  for (const kind of RESOURCE_KINDS) {
    for (const id of deleted[kind]) {
      const list = kind === "list" ? lists.all.get(id)! : null
      const values = list && { added: 0, removed: list.count, adopted: 0 }
      const { revision } = kind === "list" ? list! : storedOf(current, kind, id)!
      steps.push([{ kind, id, action: "DELETE", keys: [], differences: [], values }, revision])
    }
  }
  return steps
})

/**
 * Removes from a set what is stored already. The monitors of a changed network stay, because they were compiled for it.
 */
const withoutStored = (current: CurrentDefinitions, set: CheckedSet): CheckedSet => {
  const differs = (kind: DefinedKind) => (one: Stored<Definition>) => {
    const stored = storedOf(current, kind, one.definition.id)
    return stored === undefined || revisionOf(stored.definition) !== one.revision
  }
  const networks = set.networks.filter(differs("network"))
  const changed = new Set(networks.map(({ definition }) => definition.id))
  return {
    networks,
    sinks: set.sinks.filter(differs("sink")),
    monitors: set.monitors.filter(({ stored }) => changed.has(stored.definition.network) || differs("monitor")(stored)),
    lists: set.lists.filter(({ isNew, add, remove }) => isNew || add.length + remove.length > 0),
    routes: set.routes.filter(differs("route")),
    silences: set.silences.filter(differs("silence")),
    watches: set.watches.filter(differs("watch")),
  }
}

/**
 * The seed records to store when a folder is applied. A record keeps its hash, which belongs to the seeds that servers
 * follow: for them, these changes are edits like any other. Only a pruned resource that they do not define loses its
 * hash, so that restoring its file brings it back.
 */
const recordsFor = Effect.fnUntraced(function* (
  { catalog: { seeds: origins } }: CurrentDefinitions,
  seeds: ReadonlyArray<Seed>,
  deleted: Deleted,
  renames: ReadonlyArray<Rename>,
  handedOver: ReadonlyArray<string>,
) {
  const recordOf = recordsOf(yield* (yield* Storage).seeds)
  const records: Array<SeedRecord> = []
  for (const seed of seeds) {
    const { kind, path } = seed
    const id = idOf(seed)
    if (origins.isLeft(kind, id)) records.push({ kind, id, path, hash: "" })
    else if (origins.fileOf(kind, id) !== fileOf(path))
      records.push({ kind, id, path, hash: recordOf(kind, id)?.hash ?? "" })
  }
  for (const kind of RESOURCE_KINDS) {
    for (const id of deleted[kind]) {
      if (recordOf(kind, id)?.hash && !origins.followed(kind, id)) records.push({ kind, id, path: "", hash: "" })
    }
  }
  // What the server's seeds or the program still define is not left over.
  const renamed = renames.flatMap(({ old: id, isReplaced }) =>
    !isReplaced || origins.followed("monitor", id) || recordOf("monitor", id)?.path === IN_PROGRAM ? [] : [id],
  )
  for (const id of new Set([...renamed, ...handedOver]))
    records.push({ kind: "monitor", id, path: REPLACED, hash: recordOf("monitor", id)?.hash ?? "" })
  return records
})

const followedWarnings = (
  { catalog }: CurrentDefinitions,
  seeds: ReadonlyArray<Seed>,
  changes: ReadonlyArray<SeedChange>,
): ReadonlyArray<string> => {
  const seedOf = recordsOf(seeds.map((seed) => ({ ...seed, id: idOf(seed) })))
  const paths = changes.flatMap(({ kind, id }) => {
    const followed = catalog.seeds.followed(kind, id)
    return followed === undefined || followed.hash === seedOf(kind, id)?.hash ? [] : [followed.path]
  })
  if (paths.length === 0) return []
  const names = firstFew(paths, 10)
  return [`the server's own seeds define some of these differently, and win again when their files change: ${names}`]
}

/** Compares seeds with the stored resources, and checks everything but backlogs. Stores nothing. */
export const planSeeds = Effect.fnUntraced(function* (
  current: CurrentDefinitions,
  read: ReadSeeds,
  options: PruneOptions,
  mayBeDerived: (monitor: string) => boolean,
) {
  const { catalog } = current
  if ((options.prune || options.pruneLists) && read.seeds.length + read.problems.length === 0) {
    return yield* refuseSeeds([{ path: "", message: "there are no seeds, so pruning would delete everything" }])
  }
  yield* catalog.lists.sync
  const now = yield* Clock.currentTimeMillis
  const { deleted, handedOver, warnings: kept } = prunedBy(current, read.seeds, options, now, mayBeDerived)
  const warnings = [...read.warnings, ...mistakesOf(read.seeds).map(problemText), ...kept]
  const deletes = Object.values(deleted).some(({ size }) => size > 0)

  const unchecked: Array<Seed> = []
  yield* forEachYielding(read.seeds, (seed) => {
    if (!isStored(current, seed)) unchecked.push(seed)
  })
  const { set: checked, ofKind } = yield* checkSeeds(current, unchecked, read.problems, {
    deletedMonitors: deleted.monitor,
    deletedWatches: deleted.watch,
  })

  // An expired silence still ends a stored one.
  const expired = new Set<string>()
  for (const [i, { definition }] of checked.silences.entries()) {
    if (silenceEnd(definition) > now) continue
    warnings.push(`${ofKind("silence")[i]!.path}: the silence expired at ${definition.until}; remove it`)
    const stored = catalog.silences.all.get(definition.id)
    if (stored === undefined || silenceEnd(stored.definition) <= now) expired.add(definition.id)
  }
  const silences = checked.silences.filter(({ definition }) => !expired.has(definition.id))
  const set = withoutStored(current, { ...checked, silences })
  const seeds = read.seeds.filter((seed) => seed.kind !== "silence" || !expired.has(idOf(seed)))

  const origins = seeds.map((seed) => ({ ...seed, id: idOf(seed) }))
  const { orphans, unwatched } = consequencesOf(catalog, set, deleted.watch, origins)
  const withOrphans = { ...deleted, monitor: deleted.monitor.union(orphans) }
  if (unwatched.length > 0) {
    const { title } = unwatchedNotice(unwatched, deleted.watch)
    warnings.push(`after this change, ${title}, and ${counted(orphans.size, "derived monitor")} will be deleted`)
  }
  const takenBack = origins.flatMap(({ kind, id }) => (kind === "monitor" && catalog.watches.isDerived(id) ? [id] : []))
  if (takenBack.length > 0)
    warnings.push(`these monitors have files, so their watches no longer derive them: ${firstFew(takenBack, 10)}`)

  const problems: ReadonlyArray<Problem> = [
    ...(deletes ? read.ignored.filter(mayHoldSeeds).map(ignoredWhilePruning) : []),
    ...usesOfDeleted(current, set, withOrphans, now),
  ]
  if (problems.length > 0) return yield* refuseSeeds(problems)
  yield* checkConflicts(current, set)
  yield* requireSubscribedSinks(catalog, seeds, set, deleted.route)

  const steps = yield* stepsOf(current, set, deleted)
  const changes = steps.map(([change]) => change)
  const lost = lostSinks(catalog, set, deleted)
  const parts = { catalog, storage: yield* Storage, plugins: yield* Plugins, sinks: current.sinks }
  const dropped = yield* droppedEvents(parts, set)
  const shortened = yield* shortenedWaits(parts, set, deleted)
  const risks = (yield* risksOfChange(parts, set, deleted)).map(({ text }) => text)
  const renames = findRenames(catalog, set, seeds, deleted.monitor)
  const sinks = new Map([...current.sinks.all(), ...set.sinks].map(({ definition }) => [definition.id, definition]))
  for (const sink of sinks.values().filter(({ id }) => !deleted.sink.has(id)))
    warnings.push(...confirmationsWarnings(catalog, sink, set).map((text) => `sink ${sink.id}: ${text}`))
  const plan: SeedPlan = {
    id: revisionOf(steps),
    changes,
    unchanged: seeds.length - changes.filter(({ action }) => action !== "DELETE").length,
    warnings: [
      ...warnings,
      ...[...lost, ...dropped, ...shortened, ...risks].map((text) => `after this change, ${text}`),
      ...renames.flatMap(({ warning }) => warning ?? []),
      ...followedWarnings(current, seeds, changes),
    ],
  }
  const isInFolder = recordsOf(origins)
  const leftOver = [...catalog.monitors.keys()].filter(
    (id) => catalog.seeds.fileOf("monitor", id) !== null && !isInFolder("monitor", id),
  )
  return {
    plan,
    set: { ...set, leftOver },
    deleted: withOrphans,
    records: yield* recordsFor(current, seeds, deleted, renames, handedOver),
  }
})
