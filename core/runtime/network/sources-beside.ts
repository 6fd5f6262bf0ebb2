import { Context, Effect, Latch, Metric, RcMap, type Scope } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Catalog } from "../../definitions/catalog.ts"
import { CHECK_SECRETS_EVERY, trackSecretFiles } from "../../definitions/secret-files.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { Egress } from "../../plugin/egress.ts"
import { SourceRefused, SourceUnavailable } from "../../plugin/contract/error.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Secrets } from "../../plugin/secrets.ts"
import { type Source, SpareRequests, UsePeer } from "../../plugin/contract/source.ts"
import { buildSource } from "./source-runner.ts"

/** Like `SpareRequests`, of a network's running source. Null if there is none. */
export type OwnerSpares = (network: string, node: number, wanted: number) => Effect.Effect<number | null>

/** Builds sources that read beside a network's own and share its rate limit. The network need not run, or may run elsewhere. */
export interface SourcesBeside {
  readonly build: (network: NetworkDefinition) => Effect.Effect<Source<unknown>, SourceRefused, Scope.Scope>
  /** Uses a source that is kept between calls, so that frequent requests need not learn about its nodes again. */
  readonly useLasting: <A, E, R>(
    network: string,
    use: (source: Source<unknown>) => Effect.Effect<A, E, R>,
  ) => Effect.Effect<A, E | SourceUnavailable, R>
  readonly usePeer: UsePeer
  /** What the networks that run in this process can spare. */
  readonly spareHere: OwnerSpares
  /** Sets how a server of a cluster asks the one that runs a network. */
  readonly askOwnersWith: (ask: OwnerSpares) => void
}

/** A peer keeps what it has learned about its nodes for this long after its last use. */
const KEEP_PEER = "15 minutes"

const noOwner: OwnerSpares = () => Effect.succeed(null)

interface PeerKey {
  readonly network: NetworkDefinition
  readonly plugins: number
  readonly secretChanges: number
}

export const makeSourcesBeside = Effect.fnUntraced(function* (
  catalog: Catalog,
  spareHere: OwnerSpares,
): Effect.fn.Return<SourcesBeside, never, Plugins | Egress | Secrets | Scope.Scope> {
  const [plugins, secrets] = [yield* Plugins, yield* Secrets]
  const context = Context.make(Plugins, plugins).pipe(Context.add(Egress, yield* Egress))
  let askOwner = noOwner

  const make = (network: NetworkDefinition, spare: SpareRequests | null, resolver = secrets) =>
    buildSource(network).pipe(
      Effect.mapError((cause) => new SourceRefused({ reason: cause.reason, cause })),
      Effect.provideService(SpareRequests, spare),
      Effect.provideService(UsePeer, usePeer),
      Effect.provideService(Secrets, resolver),
      Effect.provideContext(context),
    )

  /** The metrics of one network's nodes must not show under the name of another. */
  const unmeasured = Effect.provideService(Metric.MetricRegistry, new Map())

  /** While a network's source is not running, one that never reads keeps the limit for all that read beside it. */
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

  const useLasting: SourcesBeside["useLasting"] = Effect.fnUntraced(function* (id, use) {
    const network = catalog.networks.get(id)?.definition
    if (network === undefined) return yield* new SourceUnavailable({ reason: "it does not exist" })
    const key: PeerKey = { network, plugins: plugins.version, secretChanges }
    const source = yield* RcMap.get(peers, key).pipe(
      Effect.tapError(() => RcMap.invalidate(peers, key)),
      Effect.mapError((cause) => new SourceUnavailable({ reason: cause.reason, cause })),
    )
    return yield* use(source)
  }, Effect.scoped)

  const usePeer: UsePeer = (id, use) => unmeasured(useLasting(id, ({ peer }) => use(peer)))

  return {
    build: (network) => build(network),
    useLasting,
    usePeer,
    spareHere,
    askOwnersWith: (ask) => void (askOwner = ask),
  }
})
