import { Clock, Effect, Predicate, Result } from "effect"
import { joined } from "../../definitions/monitor-errors.ts"
import { droppedEvents } from "../../definitions/waiting-events.ts"
import { checkConflicts } from "../../definitions/check-conflicts.ts"
import { checkDefinitions, type CheckedSet } from "../../definitions/check-definitions.ts"
import { type Conflict, Refused, revisionConflict } from "../../definitions/error.ts"
import type { PutInputs } from "../../definitions/put-inputs.ts"
import { withSubscribedSinks } from "../../definitions/subscribers.ts"
import type { MonitorView, NetworkView, RouteView, SilenceView, SinkView, WatchView } from "../../definitions/views.ts"
import { requireUnderived } from "../../definitions/watches/guard.ts"
import { type NetworkDefinition, pluralOf, type ResourceKind } from "../../model/resource.ts"
import type { Egress } from "../../plugin/egress.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import type { Stored } from "../../storage/stored.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { watchView } from "../watches/views.ts"
import { monitorView, ruleViews, sinkView } from "./views-of.ts"

export interface PutOptions {
  /** Fails with `Conflict` unless the stored resource has this revision. Empty text stands for none: it only creates. */
  readonly ifRevision?: string
  /** Validates the input and returns the result without storing it. */
  readonly validateOnly?: boolean
}

/** The effect that a put returns. It succeeds with the view of the resource. */
type PutEffect<View> = Effect.Effect<View, Refused | Conflict | StorageError>

/**
 * The overloads of a put. The first lets an editor complete keys. The one for `unknown` must be last, because inference
 * takes that.
 */
type Put<Input, View> = {
  /** Creates or replaces the resource. The input is checked when the call runs. */
  (input: Input, options?: PutOptions): PutEffect<View>
  (input: unknown, options?: PutOptions): PutEffect<View>
}

/** Creates or replaces one resource. */
export interface PutCommands {
  readonly putNetwork: Put<PutInputs["network"], NetworkView>
  readonly putMonitor: Put<PutInputs["monitor"], MonitorView>
  readonly putSink: Put<PutInputs["sink"], SinkView>
  readonly putRoute: Put<PutInputs["route"], RouteView>
  readonly putSilence: Put<PutInputs["silence"], SilenceView>
  /** Puts a watch. The monitors of new addresses are derived later, and those of removed ones are deleted at once. */
  readonly putWatch: Put<PutInputs["watch"], WatchView>
}

const labelOf = (kind: ResourceKind, input: unknown): string =>
  Predicate.hasProperty(input, "id") && typeof input.id === "string" ? `${kind} "${input.id}"` : `the ${kind}`

/**
 * Turns a sum's `above` back into the stored number if it comes as its digits, as it does from GraphQL. Text and number
 * have different revisions, so the gate would start again.
 */
const withStoredLimit = ({ monitors }: Engine["Service"]["catalog"], input: unknown): unknown => {
  if (!Predicate.isObject(input) || !Predicate.isObject(input["gate"])) return input
  const stored = monitors.get(String(input["id"]))?.stored.definition.gate
  const isSame = stored?.type === "sum" && input["gate"]["above"] === `${stored.above}`
  return isSame ? { ...input, gate: { ...input["gate"], above: stored.above } } : input
}

/** Validates one definition as a put does. */
export const checkOne = Effect.fnUntraced(function* (engine: Engine["Service"], kind: ResourceKind, input: unknown) {
  const checked = yield* checkDefinitions(engine, { [pluralOf(kind)]: [input] }, { isStrict: true })
  if (Result.isSuccess(checked)) return checked.success
  return yield* new Refused({ resource: labelOf(kind, input), problems: checked.failure[0]!.problems })
})

type Needs = Storage | Plugins | Egress | Secrets

export const makePutCommands = Effect.fnUntraced(function* (
  networkOf: (stored: Stored<NetworkDefinition>) => Effect.Effect<NetworkView>,
): Effect.fn.Return<PutCommands, never, Engine | Needs> {
  const engine = yield* Engine
  const context = yield* Effect.context<Needs>()
  const storage = yield* Storage
  const { catalog, sinks, plugins } = engine

  /** Validates one definition and its revision, then stores it unless `validateOnly` is set or it is unchanged. */
  const put = <A>(
    kind: ResourceKind,
    input: unknown,
    options: PutOptions,
    revisionOf: (id: string) => string | undefined,
    take: (set: CheckedSet) => { readonly id: string; readonly revision: string; readonly view: A } | undefined,
    beforeStoring: (set: CheckedSet) => Effect.Effect<unknown, StorageError> = () => Effect.void,
  ) =>
    engine
      .exclusively(
        Effect.gen(function* () {
          const checked = yield* Effect.provideContext(checkOne(engine, kind, input), context)
          const taken = take(checked)!
          if (kind === "monitor") yield* requireUnderived(catalog, taken.id)
          const stored = revisionOf(taken.id)
          if (options.ifRevision !== undefined && options.ifRevision !== (stored ?? "")) {
            return yield* revisionConflict(`${kind} "${taken.id}"`, stored, options.ifRevision)
          }
          yield* Effect.provideContext(checkConflicts(engine, checked), context)
          yield* beforeStoring(checked)
          if (options.validateOnly === true) return taken.view
          const records = catalog.seeds.takeOver(kind, taken.id)
          yield* taken.revision === stored && records.length === 0
            ? engine.retry(kind, taken.id)
            : engine.put(checked, records)
          return taken.view
        }),
      )
      .pipe(Effect.tap(options.validateOnly === true ? Effect.void : engine.untilStartsFixed))

  return {
    putNetwork: Effect.fn("Resources.putNetwork")(function* (input, options = {}) {
      const stored = yield* put(
        "network",
        input,
        options,
        (id) => catalog.networks.get(id)?.revision,
        ({ networks: [network] }) =>
          network && { id: network.definition.id, revision: network.revision, view: network },
      )
      return yield* networkOf(stored)
    }),
    putMonitor: Effect.fn("Resources.putMonitor")(function* (input, options = {}) {
      let dropped: ReadonlyArray<string> = []
      const entry = yield* put(
        "monitor",
        withSubscribedSinks(catalog.subscribers, withStoredLimit(catalog, input)),
        options,
        (id) => catalog.monitors.get(id)?.stored.revision,
        ({ monitors: [monitor] }) =>
          monitor && { id: monitor.stored.definition.id, revision: monitor.stored.revision, view: monitor },
        (set) => Effect.map(droppedEvents({ catalog, plugins, storage }, set), (texts) => (dropped = texts)),
      )
      const view = monitorView(engine, entry, yield* Clock.currentTimeMillis)
      return dropped.length === 0 ? view : { ...view, warning: joined([...dropped, view.warning]) }
    }),
    putSink: Effect.fn("Resources.putSink")(function* (input, options = {}) {
      const stored = yield* put(
        "sink",
        input,
        options,
        (id) => sinks.get(id)?.revision,
        ({ sinks: [sink] }) => sink && { id: sink.definition.id, revision: sink.revision, view: sink },
      )
      return sinkView(engine, stored)
    }),
    putRoute: Effect.fn("Resources.putRoute")(function* (input, options = {}) {
      const stored = yield* put(
        "route",
        input,
        options,
        (id) => catalog.routes.all.get(id)?.revision,
        ({ routes: [route] }) => route && { id: route.definition.id, revision: route.revision, view: route },
      )
      return ruleViews(catalog, [stored])[0]!
    }),
    putSilence: Effect.fn("Resources.putSilence")(function* (input, options = {}) {
      const stored = yield* put(
        "silence",
        input,
        options,
        (id) => catalog.silences.all.get(id)?.revision,
        ({ silences: [silence] }) =>
          silence && { id: silence.definition.id, revision: silence.revision, view: silence },
      )
      return ruleViews(catalog, [stored])[0]!
    }),
    putWatch: Effect.fn("Resources.putWatch")(function* (input, options = {}) {
      const stored = yield* put(
        "watch",
        input,
        options,
        (id) => catalog.watches.all.get(id)?.revision,
        ({ watches: [watch] }) => watch && { id: watch.definition.id, revision: watch.revision, view: watch },
      )
      return watchView(catalog, stored)
    }),
  }
})
