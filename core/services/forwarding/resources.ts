import { Context, Effect, Stream } from "effect"
import { Storage } from "../../storage/storage.ts"
import { unreadByFormer } from "../resources/backfills.ts"
import { makeWatchChanges } from "../resources/changes.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { makeListCommands } from "../resources/lists.ts"
import { makeMonitorQueries } from "../resources/monitor-queries.ts"
import { type Forwarded, wrapOperations } from "../operation-table.ts"
import { type PutOptions, Resources } from "../resources.ts"
import { Seeds } from "../seeds.ts"
import { Forwarder } from "./forwarder.ts"
import * as operations from "./operations.ts"
import { Owners } from "./owners.ts"
import { Status } from "./status.ts"

/** How long a change waits for a server to apply it. One that takes longer reads it from the database by itself. */
const APPLY_WAIT = "5 seconds"

type Restart = typeof operations.applyChanges.input.Type

const completeOne =
  <A>(complete: (local: ReadonlyArray<A>) => Effect.Effect<ReadonlyArray<A>>) =>
  (view: A) =>
    Effect.map(complete([view]), ([completed]) => completed!)

/** `Resources` and `Seeds` for a whole cluster. */
export const forwardResources = Effect.gen(function* () {
  const local = yield* Resources
  const seeds = yield* Seeds
  const engine = yield* Engine
  const forwarder = yield* Forwarder
  const owners = yield* Owners
  const status = yield* Status
  const storage = yield* Storage

  const apply = forwarder.serve(
    operations.applyChanges,
    Effect.fnUntraced(function* (restart) {
      yield* engine.sync
      if (restart !== null) yield* engine.exclusively(engine.retry(restart.kind, restart.id))
    }),
  )

  /** Makes every server apply the stored changes, since the next query may go to any, and any may be the next owner. */
  const applyEverywhere = Effect.fnUntraced(function* (restart: Restart) {
    const others = (yield* forwarder.reachable).map((server) => apply({ server }, restart))
    yield* Effect.all([engine.sync, ...others], { concurrency: "unbounded", mode: "result" })
  }, Effect.timeoutOption(APPLY_WAIT))

  /** Checks a change against the latest definitions, and returns once it is in effect. */
  const change = <A, E>(store: Effect.Effect<A, E>, restart: (result: A) => Restart = () => null) =>
    Effect.tap(Effect.andThen(engine.sync, store), (result) => applyEverywhere(restart(result)))

  /** Forwards a put or an update. A network or sink that has failed is restarted on every server. */
  const saving =
    <View extends { readonly id: string }, E>(
      save: (input: unknown, options?: PutOptions) => Effect.Effect<View, E>,
      complete: (local: ReadonlyArray<View>) => Effect.Effect<ReadonlyArray<View>> = Effect.succeed,
      kind?: "network" | "sink",
    ) =>
    (input: unknown, options?: PutOptions) =>
      Effect.flatMap(
        options?.validateOnly === true
          ? Effect.andThen(engine.sync, save(input, options))
          : change(save(input, options), ({ id }) => (kind === undefined ? null : { kind, id })),
        completeOne(complete),
      )

  const pause = owners.serve(operations.pauseNetwork, (id) => local.pauseNetwork(id))
  const resume = owners.serve(operations.resumeNetwork, local.resumeNetwork)
  const rewind = owners.serve(operations.rewindNetwork, (id, { to, ...rest }) => local.rewindNetwork(id, to, rest))
  const deleteNetwork = owners.serve(operations.deleteNetwork, local.deleteNetwork)
  const discardMonitor = owners.serve(operations.discardMonitor, (_, id) => local.deleteMonitor(id, { discard: true }))
  const dismiss = owners.serve(operations.dismissSkippedBlocks, (_, { id, ...blocks }) =>
    local.dismissSkippedBlocks(id, blocks),
  )

  const askToSpare = forwarder.serve(operations.spareRequests, ({ network, node, wanted }) =>
    engine.secondarySources.spareHere(network, node, wanted),
  )
  engine.secondarySources.askOwnersWith((network, node, wanted) =>
    askToSpare({ ownerOf: network }, { network, node, wanted }).pipe(Effect.orElseSucceed(() => null)),
  )

  const completeSink = Effect.flatMap(completeOne(status.sinks))

  const monitorQueries = yield* makeMonitorQueries({
    withProblems: status.monitorsWithProblems,
    complete: status.monitors,
  })

  const networks = Effect.flatMap(local.networks, status.networks)
  // Only the owner of a network knows the head that its source has reported.
  const { changeList } = yield* makeListCommands(networks)

  const derived = wrapOperations("resources", local, (member, { runs }) =>
    runs === "everywhere" ? (...values) => change(member(...values)) : member,
  )

  // A change is listed only if it has a dry run, restarts a resource, or needs the reports of other servers.
  const written: Forwarded<"resources", "synced" | "gathered" | "owner"> & Partial<Forwarded<"resources">> = {
    networks,
    monitors: Effect.flatMap(local.monitors, status.monitors),
    ...monitorQueries,
    watchChanges: yield* makeWatchChanges({ ...monitorQueries, networks: status.networks, sinks: status.sinks }),
    sinks: Effect.flatMap(local.sinks, status.sinks),
    backtest: (...args) => Stream.unwrap(Effect.as(engine.sync, local.backtest(...args))),
    monitorValues: (...args) => Effect.andThen(engine.sync, local.monitorValues(...args)),
    pluginsFedBy: (input) => Effect.andThen(engine.sync, local.pluginsFedBy(input)),
    explain: (monitor, request) => Effect.andThen(engine.sync, local.explain(monitor, request)),
    explainTransaction: (...args) => Effect.andThen(engine.sync, local.explainTransaction(...args)),
    blockFates: (...args) => Effect.andThen(engine.sync, local.blockFates(...args)),
    transaction: (...args) => Effect.andThen(engine.sync, local.transaction(...args)),
    putNetwork: saving(local.putNetwork, status.networks, "network"),
    putMonitor: saving(local.putMonitor, status.monitors),
    putSink: saving(local.putSink, status.sinks, "sink"),
    putRoute: saving(local.putRoute),
    putSilence: saving(local.putSilence),
    putWatch: saving(local.putWatch),
    updateNetwork: saving(local.updateNetwork, status.networks, "network"),
    updateMonitor: saving(local.updateMonitor, status.monitors),
    updateSink: saving(local.updateSink, status.sinks, "sink"),
    updateRoute: saving(local.updateRoute),
    updateSilence: saving(local.updateSilence),
    updateWatch: saving(local.updateWatch),
    pauseSink: (id) => completeSink(change(local.pauseSink(id))),
    resumeSink: (id) => completeSink(change(local.resumeSink(id), () => ({ kind: "sink", id }))),
    changeList: (id, edit) => change(changeList(id, edit)),
    applySeeds: (files, options) =>
      options?.dryRun === true ? local.applySeeds(files, options) : change(local.applySeeds(files, options)),
    deleteNetwork: (id, options = {}) => change(deleteNetwork(id, options)),
    deleteMonitor: (id, options) =>
      change(
        Effect.suspend(() => {
          const network = engine.catalog.monitors.get(id)?.stored.definition.network
          return network !== undefined && options?.discard ? discardMonitor(network, id) : local.deleteMonitor(id)
        }),
      ),
    dismissSkippedBlocks: (id, { from, to }) =>
      Effect.flatMap(
        Effect.andThen(engine.sync, () => unreadByFormer(engine.catalog, storage, id)),
        ([ended]) => {
          const network = (ended ?? engine.catalog.monitors.get(id)?.stored)?.definition.network
          return network === undefined
            ? local.dismissSkippedBlocks(id, { from, to })
            : dismiss(network, { id, from, to })
        },
      ),
    pauseNetwork: (id) => pause(id, null),
    resumeNetwork: (id, options) => resume(id, { endJournalGap: options?.endJournalGap === true }),
    rewindNetwork: (id, to, options) => rewind(id, { ...options, to }),
    recheckNetwork: owners.serve(operations.recheckNetwork, local.recheckNetwork),
  }

  return Context.make(Resources, { ...derived, ...written }).pipe(
    Context.add(Seeds, {
      apply: (files, options) =>
        Effect.andThen(engine.sync, seeds.apply(files, options)).pipe(
          Effect.tap((changed) => (changed === 0 ? Effect.void : applyEverywhere(null))),
        ),
      check: seeds.check,
    }),
  )
})
