import { Context, Effect, Exit, Layer, Logger, Metric, Scope } from "effect"
import { Cluster } from "../../../../core/runtime/cluster/cluster.ts"
import {
  Blockwatcher,
  type Delivery,
  layerPostgres,
  Resources,
  type RuntimeOptions,
  Storage,
} from "../../../../core/index.ts"
import type { Owner } from "../../../../core/storage/storage.ts"
import { freePort } from "../../../support/free-port.ts"
import { nameIn, type PostgresClient } from "../../../support/postgres.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"
import { makeWire } from "./wire.ts"

export const SECRET = "a secret of the tests, long enough to be accepted"

interface StartOptions extends Pick<RuntimeOptions<never>, "plugins"> {
  /** Its networks start after this. */
  readonly startAfter?: Effect.Effect<void>
  readonly reachesReceiver?: boolean
  /** Null starts it outside the cluster. */
  readonly secret?: string | null
}

/** Runtimes on one database, each behind proxies, and one receiver. All networks follow the same scripted chain. */
export const makeHarness = Effect.fnUntraced(function* (postgres: PostgresClient, size: number, timeoutMs = 5_000) {
  const url = yield* Effect.promise(() => postgres.database("cluster"))
  const parent = yield* Scope.fork(yield* Effect.scope, "parallel")
  const networks = Array.from({ length: size }, (_, i) => `net-${i}`)
  const feed = new ScriptedFeed()
  const violations: Array<string> = []
  const newestEpochs = new Map<string, number>()
  /** The values that the receiver holds, by network and match id, in the order of their arrival. */
  const held = new Map(networks.map((id) => [id, new Map<string, number>()]))
  const received = new Set<string>()
  let repeats = 0
  let values = 0
  let isSeeded = false

  const isStale = ({ network, epoch }: Owner) => epoch < (newestEpochs.get(network) ?? 0)

  const receive = (epochs: ReadonlyMap<string, number>, { id, body }: Delivery) => {
    const message = JSON.parse(body)
    const isMatch = message.event !== undefined
    const network: string | undefined = isMatch
      ? message.network
      : networks.find((one) => held.get(one)!.has(message.match_id))
    if (network === undefined) return
    if (isStale({ network, epoch: epochs.get(network) ?? 0 })) violations.push(`an old owner of ${network} sent ${id}`)
    if (received.has(id)) repeats++
    received.add(id)
    if (isMatch) held.get(network)!.set(message.id, Number(message.event.args.value))
    else held.get(network)!.delete(message.match_id)
  }

  /** Records claims, and reports writes that succeed although they began after a later claim. */
  const watched = (storage: Storage["Service"], epochs: Map<string, number>): Storage["Service"] => {
    const fenced =
      <Input, A, E>(write: (owner: Owner, input: Input) => Effect.Effect<A, E>) =>
      (owner: Owner, input: Input) =>
        Effect.suspend(() => {
          const report = Effect.sync(() => violations.push(`an old owner of ${owner.network} wrote`))
          return Effect.tap(write(owner, input), isStale(owner) ? report : Effect.void)
        })
    return {
      ...storage,
      claim: (network, lease) =>
        Effect.map(storage.claim(network, lease), (owner) => {
          epochs.set(network, owner.epoch)
          if (!isStale(owner)) newestEpochs.set(network, owner.epoch)
          return owner
        }),
      commitBatch: fenced(storage.commitBatch),
      settle: fenced(storage.settle),
      checkpoint: fenced(storage.checkpoint),
      renew: fenced(storage.renew),
    }
  }

  const start = Effect.fnUntraced(function* (options: StartOptions = {}) {
    const { secret = SECRET, plugins = [scriptedSource(feed)], reachesReceiver = true, ...rest } = options
    const scope = yield* Scope.fork(parent)
    const listenPort = yield* Effect.promise(freePort)
    const link = yield* Scope.provide(
      makeWire(() => listenPort),
      scope,
    )
    const database = yield* Scope.provide(
      makeWire(() => postgres.port),
      scope,
    )
    const address = `127.0.0.1:${link.port}`
    const epochs = new Map<string, number>()
    const log: Array<string> = []
    let isKilled = false
    const deliver = (_: unknown, delivery: Delivery) => {
      if (!reachesReceiver) return Effect.fail(new Error("the receiver is down"))
      if (!isKilled) receive(epochs, delivery)
      return Effect.sleep(2)
    }
    const definitions = {
      networks: networks.map((id) => ({ id, module: "scripted", config: {} })),
      monitors: networks.map((id) => ({ id, network: id, selector: { name: "Transfer" }, sinks: ["receiver"] })),
    }
    const build = Effect.gen(function* () {
      const layer = Blockwatcher.layer({
        storage: Layer.effect(
          Storage,
          Storage.useSync((storage) => watched(storage, epochs)),
        ).pipe(Layer.provide(layerPostgres({ url: url.replace(`:${postgres.port}/`, `:${database.port}/`) }))),
        ...rest,
        plugins,
        resources: { sinks: [{ id: "receiver", timeoutMs, deliver }], ...(isSeeded ? {} : definitions) },
        cluster: secret === null ? undefined : { address, listen: `127.0.0.1:${listenPort}`, secret },
        settings: { drainTimeoutMs: 5_000 },
      })
      return yield* Layer.buildWithScope(layer, scope)
    })
    const registry = new Map()
    const logger = Logger.make(({ message }) => void log.push(String(message)))
    const runtime = yield* build.pipe(
      Effect.annotateLogs({ server: address }),
      Effect.provide(Logger.layer([logger], { mergeWithExisting: true })),
      Effect.provideService(Metric.MetricRegistry, registry),
    )
    isSeeded = true
    const stop = Scope.close(scope, Exit.void)
    return {
      address,
      link,
      database,
      runtime,
      cluster: Context.get(runtime, Cluster),
      resources: Context.get(runtime, Resources),
      metrics: Effect.provideService(Metric.snapshot, Metric.MetricRegistry, registry),
      log,
      logs: (text: string) => waitUntil(`it logs "${text}"`, () => log.some((line) => line.includes(text))),
      /** The networks that it claimed last. */
      owned: () => [...epochs].flatMap(([network, epoch]) => (isStale({ network, epoch }) ? [] : network)).toSorted(),
      stop,
      /** What others see of SIGKILL on another host. */
      kill: Effect.suspend(() => {
        isKilled = true
        link.close()
        database.close()
        return Effect.forkIn(stop, parent, { uninterruptible: true })
      }),
    }
  })

  const blocks = (count: number) => Array.from({ length: count }, () => [{ name: "Transfer", value: BigInt(++values) }])

  return {
    url,
    networks,
    feed,
    violations,
    start,
    repeats: () => repeats,
    sql: (statement: string) => Effect.promise(() => postgres.execute(nameIn(url), statement)),
    mine: (count: number) => feed.append(...blocks(count)),
    reorganise: (depth: number) => feed.fork(feed.blocks.length - depth, `f${values}`, ...blocks(depth + 1)),
    /** Waits until the receiver holds exactly the chain's events, in order, for every network. */
    delivered: waitUntil("the receiver holds the chain", () => {
      const chain = feed.blocks.flatMap((events) => events.map(({ value }) => value)).join()
      return held.values().every((matches) => [...matches.values()].join() === chain)
    }),
    /** Waits until these servers own all networks, in nearly equal numbers. */
    spreadOver: (...servers: ReadonlyArray<{ readonly owned: () => ReadonlyArray<string> }>) =>
      waitUntil(`the networks are spread over ${servers.length} servers`, () => {
        const counts = servers.map(({ owned }) => owned().length)
        return counts.reduce((a, b) => a + b) === size && Math.max(...counts) - Math.min(...counts) <= 1
      }),
  }
})

export type Harness = Effect.Success<ReturnType<typeof makeHarness>>
export type TestServer = Effect.Success<ReturnType<Harness["start"]>>
