import { Context, Effect, Latch, Metric, RcMap, type Scope } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { CHECK_SECRETS_EVERY, trackSecretFiles } from "../../definitions/sinks/secret-files.ts"
import { withEarlierConsent } from "../../definitions/watches/consent.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { Egress } from "../../plugin/egress.ts"
import { SourceRefused, SourceUnavailable } from "../../plugin/contract/error.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Secrets } from "../../plugin/secrets.ts"
import { type Source, SpareRequests, UsePeer } from "../../plugin/contract/source.ts"
import { buildSource } from "./source-runner.ts"

/**
 * Waits until a network's running source can spare requests to a node, and returns how many, as `SpareRequests` does.
 * Null if no such source runs.
 */
export type AskSpareRequests = (network: string, node: number, wanted: number) => Effect.Effect<number | null>

/**
 * Builds further sources of a network, for backtests, inspections and the reads of other networks. They share the rate
 * limit of the network's own source, which need not run, or may run on another server.
 */
export interface SecondarySources {
  readonly build: (network: NetworkDefinition) => Effect.Effect<Source<unknown>, SourceRefused, Scope.Scope>
  /** Uses a source that is kept between calls, so that frequent requests need not learn about its nodes again. */
  readonly useLasting: <A, E, R>(
    network: string,
    use: (source: Source<unknown>) => Effect.Effect<A, E, R>,
  ) => Effect.Effect<A, E | SourceUnavailable, R>
  /** Gives the source that is kept between calls, so that the first inspections of a watch can share one search. */
  readonly lasting: SecondarySources["build"]
  readonly usePeer: UsePeer
  /** Asks a network that runs in this process for spare requests. */
  readonly spareHere: AskSpareRequests
  /** Sets how a server of a cluster asks the one that runs a network. */
  readonly askOwnersWith: (ask: AskSpareRequests) => void
}

/** How long a lasting source, with what it has learned about its nodes, is kept after its last use. */
const KEEP_PEER = "15 minutes"

const noOwner: AskSpareRequests = () => Effect.succeed(null)

interface PeerKey {
  readonly network: NetworkDefinition
  readonly plugins: number
  readonly secretChanges: number
}

export const makeSecondarySources = Effect.fnUntraced(function* (
  catalog: Catalog,
  spareHere: AskSpareRequests,
): Effect.fn.Return<SecondarySources, never, Plugins | Egress | Secrets | Scope.Scope> {
  const plugins = yield* Plugins
  const secrets = yield* Secrets
  const context = Context.make(Plugins, plugins).pipe(Context.add(Egress, yield* Egress))
  let askOwner = noOwner

  const make = (network: NetworkDefinition, spare: SpareRequests | null, resolver = secrets) =>
    buildSource(withEarlierConsent(plugins, catalog, network)).pipe(
      Effect.mapError((cause) => new SourceRefused({ reason: cause.reason, cause })),
      Effect.provideService(SpareRequests, spare),
      Effect.provideService(UsePeer, usePeer),
      Effect.provideService(Secrets, resolver),
      Effect.provideContext(context),
    )

  /** Discards a source's metrics, because those of one network's nodes must not show under the name of another. */
  const unmeasured = Effect.provideService(Metric.MetricRegistry, new Map())

  /**
   * For each network, a source that never reads. It enforces the rate limit for all secondary sources while the
   * network's own is not running.
   */
  const standIns = yield* RcMap.make({ lookup: (network: NetworkDefinition) => unmeasured(make(network, null)) })

  const build = Effect.fnUntraced(function* (network: NetworkDefinition, resolver = secrets) {
    const standIn = yield* RcMap.get(standIns, network)
    const spare: SpareRequests = Effect.fnUntraced(function* (node, wanted) {
      return (
        (yield* spareHere(network.id, node, wanted)) ??
        (yield* askOwner(network.id, node, wanted)) ??
        (yield* standIn.spareRequests?.(node, wanted) ?? Effect.succeed(wanted))
      )
    })
    return yield* make(network, spare, resolver)
  })

  let secretChanges = 0
  const peers = yield* RcMap.make({
    idleTimeToLive: KEEP_PEER,
    lookup: Effect.fnUntraced(function* (key: PeerKey) {
      const usesFiles = Latch.makeUnsafe(false)
      const files = trackSecretFiles(secrets, usesFiles)
      const source = yield* build(key.network, files.secrets)
      const check = Effect.map(files.haveChanged, (haveChanged) => {
        if (haveChanged && key.secretChanges === secretChanges) secretChanges++
      })
      const watch = backgroundJob("check a peer's secret files", check, { before: CHECK_SECRETS_EVERY })
      yield* Effect.forkScoped(Effect.andThen(usesFiles.await, watch))
      return source
    }),
  })

  const lasting = Effect.fnUntraced(function* (network: NetworkDefinition) {
    const key: PeerKey = { network, plugins: plugins.version, secretChanges }
    return yield* Effect.tapError(RcMap.get(peers, key), () => RcMap.invalidate(peers, key))
  })

  const useLasting: SecondarySources["useLasting"] = Effect.fnUntraced(function* (id, use) {
    const network = catalog.networks.get(id)?.definition
    if (network === undefined) return yield* new SourceUnavailable({ reason: "it does not exist" })
    const source = yield* lasting(network).pipe(
      Effect.mapError((cause) => new SourceUnavailable({ reason: cause.reason, cause })),
    )
    return yield* use(source)
  }, Effect.scoped)

  const usePeer: UsePeer = (id, use) => unmeasured(useLasting(id, ({ peer }) => use(peer)))

  return {
    build: (network) => build(network),
    useLasting,
    lasting,
    usePeer,
    spareHere,
    askOwnersWith: (ask) => void (askOwner = ask),
  }
})
