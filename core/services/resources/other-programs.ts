/* Keeps a program's start from cutting off the actions of the other programs on its database. */
import { Effect, Predicate } from "effect"
import { isOutsideServiceOf } from "../../actions/model/subscriptions.ts"
import { RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { monitorOfType, OUTBOX_SINK } from "../../storage/events.ts"
import { Storage } from "../../storage/storage.ts"

/** An action of another process, which this program neither has, nor renames, nor retires. */
interface OtherAction {
  readonly name: string
  readonly monitor: string
  /**
   * Whether `service` shows that it is another program's. Otherwise this release may have dropped it. One name is enough,
   * because the program that is split for the first time had none.
   */
  readonly isOfOtherService: boolean
}

/** Reads the other actions whose monitors reach them now, once for each of those monitors. */
export const readOtherActions = Effect.gen(function* () {
  const { catalog, sinks } = yield* Engine
  const directory = yield* RuntimeDirectory
  if (directory === undefined || sinks.get(OUTBOX_SINK) === undefined) return []
  // This refreshes `directory.latest`.
  yield* (yield* Storage).routing(directory)
  const { own, latest } = directory
  const retired = new Set(own.retired?.flatMap(latest.namesOf))
  // An action that this program retires may have moved to another service.
  return directory.foreignActions
    .filter(({ name, process }) => !retired.has(name) || isOutsideServiceOf(process, own))
    .flatMap(({ name, types, process }) =>
      reachingMonitorsOf(catalog, types).map((monitor): OtherAction => ({
        name,
        monitor,
        isOfOtherService: process.service !== own.service,
      })),
    )
})

/** Whether a monitor exists, and sends to the built-in sink. */
export const reachesActions = (catalog: Catalog, id: string): boolean => {
  const monitor = catalog.monitors.get(id)?.stored.definition
  return monitor !== undefined && catalog.effectiveSinks(monitor).includes(OUTBOX_SINK)
}

/** The monitors among an action's types of events that reach it now. */
export const reachingMonitorsOf = (catalog: Catalog, types: ReadonlyArray<string>): ReadonlyArray<string> =>
  types.flatMap((type) => monitorOfType(type) ?? []).filter((monitor) => reachesActions(catalog, monitor))

/** Gives a monitor's definition the built-in sink, if it is one of `shared` and is stored with that sink. */
export const keepingActionsSink = ({ monitors }: Catalog, shared: ReadonlySet<string>, input: unknown): unknown => {
  if (!Predicate.isObject(input)) return input
  const { id, sinks = [] } = input
  if (typeof id !== "string" || !shared.has(id) || !Array.isArray(sinks) || sinks.includes(OUTBOX_SINK)) return input
  const isStored = monitors.get(id)?.stored.definition.sinks?.includes(OUTBOX_SINK)
  return isStored ? { ...input, sinks: [...sinks, OUTBOX_SINK] } : input
}
