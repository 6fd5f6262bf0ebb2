import { Clock, Context, Effect } from "effect"
import type { Server } from "../../cluster/cluster.ts"
import { errorsByNetwork } from "../../definitions/monitor-errors.ts"
import { byId } from "../../definitions/monitor-table.ts"
import type { MonitorView, NetworkView, SinkView } from "../../definitions/views.ts"
import { currentTroubles, type Trouble } from "../../plugin/trouble.ts"
import { Engine } from "../engine.ts"
import { type Health, networkHealth, ThisProcessOnly } from "../health.ts"
import { activityView, monitorView, sinkActivity } from "../views-of.ts"
import { Forwarder, QUERY_WAIT_MS, SEARCH_EVERY_MS } from "./forwarder.ts"
import { type NetworkReport, report, reportMonitors } from "./operations.ts"

/** Below the default timeout of a Kubernetes probe, so that a frozen server does not get the others restarted. */
const HEALTH_WAIT_MS = 750

/** The monitors to report on. */
type Wanted = typeof reportMonitors.input.Type.monitors

type SinkErrors = Map<string, { readonly server: string; readonly error: string | null }>

/** The lowest address wins, so that all servers give the same answer. */
const addErrors = (to: SinkErrors, server: string, sinks: typeof report.output.Type.failedSinks): void => {
  for (const { id, error } of sinks) if (server <= (to.get(id)?.server ?? server)) to.set(id, { server, error })
}

/** What the servers have answered to one query. */
class Reports {
  readonly networks = new Map<string, typeof NetworkReport.Type>()
  readonly #failedSinks: SinkErrors = new Map()
  readonly #blockedSinks: SinkErrors = new Map()
  readonly troubles = new Map<string, ReadonlyArray<Trouble>>()
  others: ReadonlyArray<Server> = []

  add(server: string, { networks, failedSinks, blockedSinks = [], troubles = [] }: typeof report.output.Type): void {
    for (const network of networks) {
      // An earlier owner that cannot reach the database does not know that it was replaced.
      if (network.epoch >= (this.networks.get(network.id)?.epoch ?? 0)) this.networks.set(network.id, network)
    }
    addErrors(this.#failedSinks, server, failedSinks)
    addErrors(this.#blockedSinks, server, blockedSinks)
    this.troubles.set(server, troubles)
  }

  /** The reported monitors by id. */
  monitors() {
    return new Map([...this.networks.values()].flatMap(({ monitors }) => monitors.map((one) => [one.id, one])))
  }

  /** A sink is FAILED or blocked if it is on any server. */
  sink<S extends Health["sinks"][number]>(local: S): S {
    const failed = this.#failedSinks.get(local.id)
    if (failed) return { ...local, state: "FAILED", error: `on server ${failed.server}: ${failed.error}` }
    const blocked = local.state === "RUNNING" && this.#blockedSinks.get(local.id)
    return blocked ? { ...local, error: `on server ${blocked.server}: ${blocked.error}` } : local
  }

  /** Explains why a network is shown as this server sees it. */
  unreported<N extends Pick<NetworkView, "id" | "error">>(local: N): N {
    const owner = this.others.find(({ networks }) => networks.includes(local.id))
    return owner ? { ...local, error: `its owner, server ${owner.address}, does not answer; check that server` } : local
  }
}

export const makeStatus = Effect.gen(function* () {
  const engine = yield* Engine
  const forwarder = yield* Forwarder
  const { catalog, sinks } = engine
  /** Networks that had no owner for a whole query. Further queries do not wait for one. */
  const ownerless = new Set<string>()

  const epochOf = (network: string) =>
    engine.supervisor(network).pipe(
      Effect.flatMap(({ tenure }) => tenure),
      Effect.match({ onSuccess: ({ owner }) => owner.epoch, onFailure: () => 0 }),
    )

  const reportOn = Effect.fnUntraced(function* (ids: ReadonlyArray<string>, wanted: Wanted) {
    const now = yield* Clock.currentTimeMillis
    // Only health checks use the errors of networks' monitors, and they name no monitor.
    const withProblems = wanted === "with problems" || wanted.length === 0 ? engine.monitorProblems.at(now) : []
    const entries = wanted === "with problems" ? withProblems : wanted.flatMap((id) => catalog.monitors.get(id) ?? [])
    const monitors = Map.groupBy(entries, ({ stored }) => stored.definition.network)
    const errors = errorsByNetwork(withProblems)
    const networks: Array<typeof NetworkReport.Type> = []
    for (const id of ids) {
      const activity = engine.activity(id)
      if (activity === undefined || activity.state === "STANDBY") continue
      const views = monitors.get(id)?.map((entry) => monitorView(engine, entry, now)) ?? []
      const monitorErrors = errors.get(id)
      networks.push({
        id,
        epoch: yield* epochOf(id),
        activity,
        monitors: views,
        ...(monitorErrors && { monitorErrors }),
      })
    }
    const all = sinks.all().map(({ definition: { id } }) => ({ id, ...sinkActivity(sinks.handle(id)) }))
    const blockedSinks = all.filter(({ state, error }) => state === "RUNNING" && error !== null)
    const failedSinks = all.filter(({ state }) => state === "FAILED")
    const troubles = yield* currentTroubles
    return {
      networks,
      failedSinks,
      ...(blockedSinks.length > 0 && { blockedSinks }),
      ...(troubles.length > 0 && { troubles }),
    }
  })

  const askAbout = forwarder.serve(report, ({ networks, withMonitors }) =>
    reportOn(networks, withMonitors ? [...catalog.monitors.keys()] : []),
  )
  const askAboutSome = forwarder.serve(reportMonitors, ({ networks, monitors }) => reportOn(networks, monitors))

  const ask = (server: string, networks: ReadonlyArray<string>, monitors: Wanted) =>
    monitors.length === 0
      ? askAbout({ server }, { networks, withMonitors: false })
      : askAboutSome({ server }, { networks, monitors }).pipe(
          // An earlier release can only report all monitors.
          Effect.catchTag("Conflict", () => askAbout({ server }, { networks, withMonitors: true })),
        )

  /** Asks every server once, and again for networks that are between two owners. Returns what arrives in time. */
  const gather = Effect.fnUntraced(function* (ids: Iterable<string>, monitors: Wanted, waitMs = QUERY_WAIT_MS) {
    const reports = new Reports()
    if (yield* ThisProcessOnly) return reports
    const servers = [forwarder.address, ...(yield* forwarder.reachable)]
    const wanted = [...new Set(ids)]
    const awaited = () =>
      wanted.filter((id) => !reports.networks.has(id) && !ownerless.has(id) && engine.activity(id) !== undefined)
    const askAll = (networks: ReadonlyArray<string>) =>
      Effect.forEach(
        servers,
        (server) => Effect.ignore(Effect.map(ask(server, networks, monitors), (one) => reports.add(server, one))),
        { concurrency: "unbounded", discard: true },
      )
    yield* Effect.gen(function* () {
      yield* askAll(wanted)
      while (awaited().length > 0) yield* Effect.delay(askAll(awaited()), SEARCH_EVERY_MS)
    }).pipe(Effect.timeoutOption(waitMs))
    reports.others = yield* forwarder.others
    for (const id of awaited()) ownerless.add(id)
    for (const id of ownerless) if (reports.networks.has(id) || !catalog.networks.has(id)) ownerless.delete(id)
    return reports
  })

  return {
    networks: Effect.fnUntraced(function* (local: ReadonlyArray<NetworkView>) {
      const ids = local.map(({ id }) => id)
      const reports = yield* gather(ids, [])
      return local.map((view): NetworkView => {
        const reported = reports.networks.get(view.id)
        return reported ? { ...view, ...activityView(reported.activity) } : reports.unreported(view)
      })
    }),

    monitors: Effect.fnUntraced(function* (local: ReadonlyArray<MonitorView>) {
      if (local.length === 0) return local
      const networks = local.map(({ network }) => network)
      const reported = (yield* gather(
        networks,
        local.map(({ id }) => id),
      )).monitors()
      return local.map((view): MonitorView => {
        const one = reported.get(view.id)
        return one?.revision === view.revision ? { ...view, ...one } : view
      })
    }),

    monitorsWithProblems: Effect.gen(function* () {
      const reports = yield* gather(catalog.networks.keys(), "with problems")
      const local = engine.monitorProblems.at(yield* Clock.currentTimeMillis)
      const unreported = local.filter(({ stored }) => !reports.networks.has(stored.definition.network))
      const reported = [...reports.monitors().values()].flatMap(({ id, revision, error, warning }) => {
        const entry = catalog.monitors.get(id)
        return entry?.stored.revision === revision && (error ?? warning ?? null) !== null ? [entry] : []
      })
      return [...unreported, ...reported].toSorted(byId)
    }),

    sinks: (local: ReadonlyArray<SinkView>) =>
      Effect.map(gather([], []), (reports) => local.map((view) => reports.sink(view))),

    /** Those of all servers that answer, with the label `server`. */
    troubles: Effect.map(gather([], []), ({ troubles }): ReadonlyArray<Trouble> =>
      [...troubles].flatMap(([server, own]) => own.map((one) => ({ ...one, labels: { ...one.labels, server } }))),
    ),

    health: Effect.fnUntraced(function* (local: Effect.Effect<Health>): Effect.fn.Return<Health> {
      const gathered = gather(catalog.networks.keys(), [], HEALTH_WAIT_MS)
      const [health, reports] = yield* Effect.all([local, gathered], { concurrency: 2 })
      const now = yield* Clock.currentTimeMillis
      return {
        ...health,
        sinks: health.sinks.map((sink) => reports.sink(sink)),
        networks: health.networks.map((network) => {
          const reported = reports.networks.get(network.id)
          return reported
            ? networkHealth(network.id, reported.activity, reported.monitorErrors, now)
            : reports.unreported(network)
        }),
      }
    }),
  }
})

/** Completes this server's views with what only the owners know. */
export class Status extends Context.Service<Status, Effect.Success<typeof makeStatus>>()("blockwatcher/Status") {}
