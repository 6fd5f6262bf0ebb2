import { Clock, Effect, Predicate, Result, String as Strings } from "effect"
import { joined } from "../../definitions/catalog/monitor-errors.ts"
import { risksOfChange } from "../../definitions/consequences/dropped-addresses.ts"
import { droppedEvents } from "../../definitions/consequences/waiting-events.ts"
import { checkConflicts } from "../../definitions/check/conflicts.ts"
import { unstorableValues } from "../../definitions/check/config.ts"
import { checkDefinitions, type CheckedSet } from "../../definitions/check/definitions.ts"
import { checkUpdate } from "../../definitions/check/update.ts"
import { type Conflict, type NotFound, Refused, revisionConflict } from "../../definitions/error.ts"
import type { PutInputs } from "../../definitions/input/put-inputs.ts"
import { NOTHING_DELETED } from "../../definitions/seeds/prune.ts"
import { type DefinedKind, type Definition, storedOf } from "../../definitions/catalog/stored-definitions.ts"
import { withSubscribedSinks } from "../../definitions/check/subscribers.ts"
import type { MonitorView, NetworkView, RouteView, SilenceView, SinkView, WatchView } from "../../definitions/views.ts"
import { editAddresses, type WatchEdit } from "../../definitions/watches/edit.ts"
import { requireUnderived } from "../../definitions/watches/guard.ts"
import type { Patch } from "../../model/input.ts"
import { under } from "../../model/problem.ts"
import { type NetworkDefinition, pluralOf, type ResourceKind } from "../../model/resource.ts"
import type { Egress } from "../../plugin/egress.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import { pluginOfDefinition } from "../../plugin/typed-resource.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import type { Stored, StoredWatch } from "../../storage/stored.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { withAddressRead } from "./config-address.ts"
import { monitorView, ruleViews, sinkView } from "./views-of.ts"

/** The options of the methods of `Resources` that put or update a resource, such as `putMonitor`. */
export interface PutOptions {
  /** Fails with `Conflict` unless the stored resource has this revision. Empty text stands for none: it only creates. */
  readonly ifRevision?: string
  /** Validates the input and returns the result without storing it. */
  readonly validateOnly?: boolean
}

/** The effect that a put returns. It succeeds with the view of the resource. */
type PutEffect<View, E = never> = Effect.Effect<View, Refused | Conflict | StorageError | E>

/**
 * The overloads of a put. The first lets an editor complete keys. The one for `unknown` must be last, because inference
 * takes that.
 */
type Put<Input, View> = {
  /** Creates or replaces the resource. The input is checked when the call runs. */
  (input: Input, options?: PutOptions): PutEffect<View>
  (input: unknown, options?: PutOptions): PutEffect<View>
}

/** The overloads of an update, in the same order as those of a put. */
type Update<Input, View> = {
  /**
   * Changes the given keys of the resource with this `id`, and then puts it. An omitted key stays, null resets it,
   * objects merge, and lists are replaced. Concurrent updates of different keys never undo each other, even on different
   * servers.
   */
  (input: Patch<Input>, options?: PutOptions): PutEffect<View, NotFound>
  (input: unknown, options?: PutOptions): PutEffect<View, NotFound>
}

/** Creates, replaces or changes one resource. */
export interface PutCommands {
  readonly putNetwork: Put<PutInputs["network"], NetworkView>
  /**
   * Creates a monitor, or replaces the one with its id. It does not read past blocks: `backfillMonitor` does that.
   *
   * @example
   * ```ts
   * import { Effect } from "effect"
   * import { Resources } from "blockwatcher"
   * import { evmEvent } from "blockwatcher/plugins/evm-rpc"
   *
   * const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
   *
   * const program = Effect.gen(function* () {
   *   const resources = yield* Resources
   *   yield* resources.putMonitor(evmEvent({ id: "transfers", network: "eth", event, sinks: ["alerts"] }))
   * })
   * ```
   */
  readonly putMonitor: Put<PutInputs["monitor"], MonitorView>
  readonly putSink: Put<PutInputs["sink"], SinkView>
  readonly putRoute: Put<PutInputs["route"], RouteView>
  readonly putSilence: Put<PutInputs["silence"], SilenceView>
  /** Puts a watch. The monitors of new addresses are derived later, and those of removed ones are deleted at once. */
  readonly putWatch: Put<PutInputs["watch"], WatchView>
  readonly updateNetwork: Update<PutInputs["network"], NetworkView>
  /**
   * Changes some keys of a monitor, and keeps the others.
   *
   * @example
   * ```ts
   * import { Effect } from "effect"
   * import { Resources } from "blockwatcher"
   *
   * const program = Effect.gen(function* () {
   *   const resources = yield* Resources
   *   yield* resources.updateMonitor({ id: "transfers", predicate: "args.value > 1000000" })
   * })
   * ```
   */
  readonly updateMonitor: Update<PutInputs["monitor"], MonitorView>
  readonly updateSink: Update<PutInputs["sink"], SinkView>
  readonly updateRoute: Update<PutInputs["route"], RouteView>
  readonly updateSilence: Update<PutInputs["silence"], SilenceView>
  readonly updateWatch: Update<PutInputs["watch"], WatchView>
  /** Adds and removes addresses of a watch, and leaves its other addresses as they are. It is safe to repeat. */
  readonly changeWatch: (id: string, edit: WatchEdit) => PutEffect<WatchView, NotFound>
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

const checkAlone = (engine: Engine["Service"], kind: ResourceKind, input: unknown) =>
  checkDefinitions(engine, { [pluralOf(kind)]: [input] }).pipe(
    Effect.map(Result.mapError(([refused]) => refused!.problems)),
  )

/** Validates one definition as a put does. */
export const checkOne = Effect.fnUntraced(function* (engine: Engine["Service"], kind: ResourceKind, input: unknown) {
  // The check of a config lets a `Redacted` pass where the plugin's Schema asks for one. In a typed
  // definition it stands for a secret that only this process holds, so the next start would not know it.
  const plugin = pluginOfDefinition(input)
  const unstorable = plugin === undefined ? [] : unstorableValues(plugin.kind, (input as NetworkDefinition).config)
  const checked =
    unstorable.length > 0 ? Result.fail(under("config", unstorable)) : yield* checkAlone(engine, kind, input)
  if (Result.isSuccess(checked)) return checked.success
  return yield* new Refused({ resource: labelOf(kind, input), problems: checked.failure })
})

const onlyOf = (set: CheckedSet, kind: DefinedKind): Stored<Definition> =>
  kind === "monitor" ? set.monitors[0]!.stored : set[pluralOf(kind)][0]!

/** A change that was stored or validated, with the warnings about the events that it drops, repeats or puts at risk. */
interface Saved extends CheckedSet {
  readonly warnings: ReadonlyArray<string>
}

const withWarnings = <View extends { readonly warning?: string | null }>(
  view: View,
  warnings: ReadonlyArray<string>,
): View => (warnings.length === 0 ? view : { ...view, warning: joined([...warnings, view.warning]) })

type Needs = Storage | Plugins | Egress | Secrets

export const makePutCommands = Effect.fnUntraced(function* (
  networkOf: (stored: Stored<NetworkDefinition>) => Effect.Effect<NetworkView>,
  watchOf: (stored: StoredWatch) => WatchView,
): Effect.fn.Return<PutCommands, never, Engine | Needs> {
  const engine = yield* Engine
  const context = yield* Effect.context<Needs>()
  const storage = yield* Storage
  const { catalog, plugins } = engine

  const completed = (kind: DefinedKind, input: unknown): unknown =>
    kind === "monitor" ? withSubscribedSinks(catalog.subscribers, withStoredLimit(catalog, input)) : input

  /**
   * Checks one definition and its revision, then stores it unless `validateOnly` is set or it is unchanged. `check` runs
   * again if another process has stored a change first.
   */
  const save = <E>(kind: DefinedKind, check: Effect.Effect<CheckedSet, E, Needs>, options: PutOptions) =>
    engine
      .exclusively(
        Effect.gen(function* () {
          const checked = yield* Effect.provideContext(check, context)
          const { definition, revision } = onlyOf(checked, kind)
          const { id } = definition
          if (kind === "monitor") yield* requireUnderived(catalog, id)
          const stored = storedOf(engine, kind, id)?.revision
          if (options.ifRevision !== undefined && options.ifRevision !== (stored ?? "")) {
            return yield* revisionConflict(`${kind} "${id}"`, stored, options.ifRevision)
          }
          yield* Effect.provideContext(checkConflicts(engine, checked), context)
          const moved = yield* engine.checkMoves(checked, NOTHING_DELETED)
          const dropped = kind === "monitor" ? yield* droppedEvents({ catalog, plugins, storage }, checked) : []
          const risks = yield* risksOfChange(engine, checked, NOTHING_DELETED)
          if (options.validateOnly !== true) {
            const records = catalog.seeds.takeOver(kind, id)
            yield* revision === stored && records.length === 0 ? engine.retry(kind, id) : engine.put(checked, records)
          }
          return { ...checked, warnings: [...dropped, ...moved, ...risks.map(({ text }) => text)] } satisfies Saved
        }),
      )
      .pipe(Effect.tap(options.validateOnly === true ? Effect.void : engine.untilBoundariesFixed))

  const put = <View>(kind: DefinedKind, viewOf: (saved: Saved) => Effect.Effect<View>) =>
    Effect.fn(`Resources.put${Strings.capitalize(kind)}`)(function* (given: unknown, options: PutOptions = {}) {
      const input = yield* withAddressRead(given)
      return yield* viewOf(yield* save(kind, checkOne(engine, kind, completed(kind, input)), options))
    })

  const update = <View>(kind: DefinedKind, viewOf: (saved: Saved) => Effect.Effect<View>) =>
    Effect.fn(`Resources.update${Strings.capitalize(kind)}`)(function* (given: unknown, options: PutOptions = {}) {
      const input = yield* withAddressRead(given)
      // An update that seems to change nothing is never committed, and so would not be retried as stale.
      yield* engine.sync
      const check = checkUpdate(engine, kind, input, (merged) => checkAlone(engine, kind, completed(kind, merged)))
      return yield* viewOf(yield* save(kind, check, options))
    })

  const network = ({ networks, warnings }: Saved) =>
    Effect.map(networkOf(networks[0]!), (view) => withWarnings(view, warnings))
  const monitor = Effect.fnUntraced(function* ({ monitors, warnings }: Saved) {
    const view = monitorView(engine, monitors[0]!, yield* Clock.currentTimeMillis)
    return withWarnings(view, warnings)
  })
  const sink = ({ sinks, warnings }: Saved) => Effect.succeed(withWarnings(sinkView(engine, sinks[0]!), warnings))
  const route = ({ routes, warnings }: Saved) => Effect.succeed(withWarnings(ruleViews(catalog, routes)[0]!, warnings))
  const silence = ({ silences }: Saved) => Effect.succeed(ruleViews(catalog, silences)[0]!)
  const watch = ({ watches }: Saved) => Effect.succeed(watchOf(watches[0]!))

  const changeWatch = Effect.fn("Resources.changeWatch")(function* (id: string, edit: WatchEdit) {
    yield* engine.sync
    const check = Effect.flatMap(editAddresses(engine, id, edit), ({ addresses, locate }) =>
      checkUpdate(engine, "watch", { id, addresses }, (merged) =>
        checkAlone(engine, "watch", merged).pipe(Effect.map(Result.mapError((problems) => problems.map(locate)))),
      ),
    )
    return yield* watch(yield* save("watch", check, {}))
  })

  return {
    putNetwork: put("network", network),
    putMonitor: put("monitor", monitor),
    putSink: put("sink", sink),
    putRoute: put("route", route),
    putSilence: put("silence", silence),
    putWatch: put("watch", watch),
    updateNetwork: update("network", network),
    updateMonitor: update("monitor", monitor),
    updateSink: update("sink", sink),
    updateRoute: update("route", route),
    updateSilence: update("silence", silence),
    updateWatch: update("watch", watch),
    changeWatch,
  }
})
