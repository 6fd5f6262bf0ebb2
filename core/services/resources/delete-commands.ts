import { Clock, Effect } from "effect"
import { isBuiltInSink, undeletable } from "../../actions/subscribers/sink.ts"
import { firstFew } from "../../base/text.ts"
import { EMPTY_SET } from "../../definitions/check/definitions.ts"
import { readersOf } from "../../definitions/check/peers.ts"
import { Conflict, NotFound } from "../../definitions/error.ts"
import { NOTHING_DELETED } from "../../definitions/seeds/prune.ts"
import { requireUnderived } from "../../definitions/watches/guard.ts"
import type { NetworkDefinition, ResourceKind } from "../../model/resource.ts"
import type { NotOwner, StorageError } from "../../storage/error.ts"
import type { Storage } from "../../storage/storage.ts"
import type { Stored } from "../../storage/stored.ts"
import type { RuleIds } from "../../runtime/engine/deletions.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { makeStrandedIncidents } from "../health/stranded-incidents.ts"

type Delete = Effect.Effect<void, Conflict | NotFound | StorageError | NotOwner>

/** Deletes one resource, unless another still uses it. */
export interface DeleteCommands {
  readonly deleteRoute: (id: string) => Delete
  /** Ends a silence early. */
  readonly deleteSilence: (id: string) => Delete
  /** Deletes a watch and its derived monitors. What they have matched is still delivered. */
  readonly deleteWatch: (id: string) => Delete
  /**
   * Deletes a network and its items in the feed. Readers of the feed get no error, and no match is retracted afterwards.
   * So wait until its last block is finalized, and your readers have all its items.
   */
  readonly deleteNetwork: (id: string, options?: { readonly discard?: boolean }) => Delete
  /**
   * Deletes a monitor. It fails while that has undelivered matches, unless you pass `discard`. A ledger's monitor is never
   * refused, and its waiting payments are set aside unless you pass `discard`.
   */
  readonly deleteMonitor: (id: string, options?: { readonly discard?: boolean }) => Delete
  readonly deleteSink: (id: string, options?: { readonly discard?: boolean }) => Delete
}

const MAX_NAMES = 100

const logDeletion = (kind: ResourceKind, id: string, discard: boolean) =>
  Effect.logInfo(`${kind} ${id} is deleted on request${discard ? ", with its backlog and dead letters" : ""}`)

/** Makes the `DeleteCommands`. `known` fails for a network that does not exist, or is being deleted. */
export const makeDeleteCommands = Effect.fnUntraced(function* (
  known: (id: string) => Effect.Effect<Stored<NetworkDefinition>, NotFound>,
): Effect.fn.Return<DeleteCommands, never, Engine | Storage> {
  const engine = yield* Engine
  const stranded = yield* makeStrandedIncidents
  const { catalog, sinks, plugins } = engine

  /** Fails while a monitor, route or silence names the sink. */
  const requireUnnamed = Effect.fnUntraced(function* (sink: string) {
    const all = {
      monitors: [...catalog.monitors.values()].map(({ stored }) => stored),
      routes: [...catalog.routes.all.values()],
      silences: catalog.silencesAt(yield* Clock.currentTimeMillis),
    }
    const users = Object.entries(all).flatMap(([kind, stored]) => {
      const ids = stored.flatMap(({ definition }) => (definition.sinks?.includes(sink) ? [definition.id] : []))
      return ids.length === 0 ? [] : [`the ${kind} ${firstFew(ids, MAX_NAMES)}`]
    })
    if (users.length === 0) return
    return yield* new Conflict({
      reason: `sink "${sink}" is used by ${users.join(" and ")}; remove it from them first`,
    })
  })

  const deleteRule = (kind: "route" | "silence", id: string, ids: RuleIds) =>
    engine.exclusively(
      Effect.gen(function* () {
        if (!catalog[`${kind}s`].all.has(id)) return yield* new NotFound({ resource: `${kind} "${id}"` })
        yield* engine.deleteRules(ids)
        yield* logDeletion(kind, id, false)
      }),
    )

  return {
    deleteRoute: Effect.fn("Resources.deleteRoute")((id: string) => deleteRule("route", id, { deleteRoutes: [id] })),
    deleteSilence: Effect.fn("Resources.deleteSilence")((id: string) =>
      deleteRule("silence", id, { deleteSilences: [id] }),
    ),
    deleteWatch: Effect.fn("Resources.deleteWatch")(
      function* (id) {
        if (!catalog.watches.all.has(id)) return yield* new NotFound({ resource: `watch "${id}"` })
        yield* engine.putAndDelete(EMPTY_SET, [], { ...NOTHING_DELETED, watch: new Set([id]) })
        yield* logDeletion("watch", id, false)
      },
      (deletion) => engine.exclusively(deletion),
    ),
    deleteNetwork: Effect.fn("Resources.deleteNetwork")(function* (id, { discard = false } = {}) {
      const unused = Effect.gen(function* () {
        const watched = catalog.watches.addresses.values().find(({ network }) => network === id)
        if (watched !== undefined) {
          const reason = `network "${id}" is used by the watch "${watched.watch}"; remove its addresses there first`
          return yield* new Conflict({ reason })
        }
        const monitors = catalog.monitorsOf(id).map(({ stored }) => stored.definition.id)
        const readers = readersOf(catalog.monitors.values(), id)
        if (monitors.length + readers.length === 0) return
        const reason =
          monitors.length > 0
            ? `network "${id}" is used by the monitors ${monitors.join(", ")}; delete them first`
            : `network "${id}" is read by the monitors ${firstFew(readers, MAX_NAMES)}; change or delete them first`
        return yield* new Conflict({ reason })
      })
      yield* engine.deleteNetwork(id, { exists: Effect.suspend(() => known(id)), unused }, discard)
      yield* logDeletion("network", id, discard)
    }),
    deleteMonitor: Effect.fn("Resources.deleteMonitor")(function* (id, { discard = false } = {}) {
      yield* engine.exclusively(
        Effect.gen(function* () {
          if (!catalog.monitors.has(id)) return yield* new NotFound({ resource: `monitor "${id}"` })
          yield* requireUnderived(catalog, id)
          yield* engine.deleteMonitor(id, discard)
          yield* logDeletion("monitor", id, discard)
        }),
      )
      yield* engine.untilBoundariesFixed
    }),
    deleteSink: Effect.fn("Resources.deleteSink")(function* (id, { discard = false } = {}) {
      yield* engine.exclusively(
        Effect.gen(function* () {
          if (sinks.get(id) === undefined) {
            if (yield* stranded.forget(id)) return
            return yield* new NotFound({ resource: `sink "${id}"` })
          }
          if (isBuiltInSink(plugins, id)) return yield* new Conflict({ reason: undeletable })
          yield* requireUnnamed(id)
          yield* engine.deleteSink(id, discard)
          yield* logDeletion("sink", id, discard)
        }),
      )
    }),
  }
})
