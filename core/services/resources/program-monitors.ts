/* A typed monitor in an `on` needs no other mention in the program, so that none can be forgotten. */
import { Effect, Predicate } from "effect"
import type { Action } from "../../actions/define/action.ts"
import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"
import type { MonitorSubscriber, MonitorSubscribers } from "../../definitions/check/subscribers.ts"
import { Refused } from "../../definitions/error.ts"
import { idOf } from "../../definitions/seeds/check.ts"
import { readSeedFiles } from "../../definitions/seeds/read.ts"
import { isHostSink } from "../../definitions/sinks/host-sink.ts"
import { subscriptionsOf } from "../../definitions/sinks/typed-sink.ts"
import { revisionOf } from "../../model/canonical.ts"
import { withoutBigints } from "../../model/input.ts"
import type { TypedMonitor } from "../../plugin/typed-monitor.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { SeedFile } from "../seeds.ts"
import { withAddressRead } from "./config-address.ts"

export const subscribersAmong = (actions: ReadonlyArray<Action>, sinks: ReadonlyArray<object>): MonitorSubscribers => {
  const all: Array<MonitorSubscriber> = []
  for (const action of actions) {
    const { name, on } = action
    for (const one of on)
      if (one.kind === "match") all.push({ ...one, name: `action "${name}"`, sink: OUTBOX_SINK, action })
  }
  for (const sink of sinks.filter(isHostSink)) {
    for (const one of subscriptionsOf(sink)) all.push({ ...one, name: `sink "${sink.id}"`, sink: sink.id })
  }
  return Map.groupBy(all, ({ monitor }) => monitor)
}

/** The typed monitors of subscribers whose ids are neither among `listed` nor in a seed file. */
export const unlistedMonitors = Effect.fnUntraced(function* (
  subscribers: MonitorSubscribers,
  listed: ReadonlyArray<unknown>,
  files: ReadonlyArray<SeedFile>,
) {
  const ids = new Set(listed.filter(Predicate.isObject).map(({ id }) => id))
  const typed = [...subscribers.values()].flat().flatMap(({ definition }) => definition ?? [])
  const unlisted = Map.groupBy(
    typed.filter(({ id }) => !ids.has(id)),
    ({ id }) => id,
  )
  if (unlisted.size === 0) return []
  for (const seed of (yield* readSeedFiles(files)).seeds) if (seed.kind === "monitor") unlisted.delete(idOf(seed))
  for (const [id, same] of unlisted) {
    const read = yield* Effect.forEach(same, withAddressRead)
    if (new Set(read.map((one) => revisionOf(withoutBigints(one)))).size === 1) continue
    const names = subscribers.get(id)!.map(({ name }) => name)
    const message = `belongs to different monitors in the \`on\` of ${names.join(", ")}; give each its own id`
    return yield* new Refused({ resource: `monitor "${id}"`, problems: [{ path: "id", message }] })
  }
  return Array.from(unlisted.values(), (same) => same[0]!)
})

const withStoredSinks = ({ monitors }: Catalog, monitor: TypedMonitor): TypedMonitor => ({
  ...monitor,
  sinks: [...new Set([...(monitors.get(monitor.id)?.stored.definition.sinks ?? []), ...(monitor.sinks ?? [])])],
})

/**
 * The typed monitors that a worker stores. A worker shares a program's actions, but knows neither the other sinks of
 * their monitors nor its seed files. So stored sinks are kept, and monitors from such files are left alone.
 */
export const forWorker = (
  catalog: Catalog,
  monitors: ReadonlyArray<TypedMonitor>,
  ownFiles: ReadonlyArray<SeedFile>,
): ReadonlyArray<TypedMonitor> => {
  const isSeededElsewhere = (id: string) =>
    ownFiles.length === 0 && catalog.monitors.has(id) && catalog.seeds.fileOf("monitor", id) !== null
  return monitors.filter(({ id }) => !isSeededElsewhere(id)).map((monitor) => withStoredSinks(catalog, monitor))
}

const valueOf = (definition: object, key: string) => revisionOf([Reflect.get(definition, key) ?? null])

/** What to log if this typed monitor is stored over a different one, which may be another program's or an operator's. */
export const replacementWarning = (
  { monitors, subscribers }: Catalog,
  { stored }: MonitorEntry,
): ReadonlyArray<string> => {
  const { id } = stored.definition
  const old = monitors.get(id)?.stored.definition
  if (old === undefined) return []
  const keys = Object.keys({ ...old, ...stored.definition }).filter(
    (key) => valueOf(old, key) !== valueOf(stored.definition, key),
  )
  if (keys.length === 0) return []
  const names = subscribers.get(id)!.flatMap(({ name, definition }) => (definition ? [name] : []))
  return [
    `monitor ${id}: the one in the \`on\` of ${names.join(", ")} has replaced a stored definition that differs in ${keys.join(", ")}; ` +
      "if another program defines it too, make them agree or give each its own id",
  ]
}
