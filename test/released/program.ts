import { Action, Blockwatcher, EventStore, Match, Provider, type RuntimeOptions } from "blockwatcher"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import log from "blockwatcher/plugins/log"
import webhook from "blockwatcher/plugins/webhook"
import { GraphqlServer } from "blockwatcher/server"
import { Clock, ConfigProvider, Context, Duration, Effect, Layer, Metric, Schema } from "effect"
import { graphqlData, subscribe } from "../support/graphql.ts"
import { waitFor } from "../support/wait.ts"
import { blockHash, startNode } from "./chain.ts"
import { PATIENCE_MS, startReceivers } from "./receivers.ts"
import { isSince, recorded, type Release } from "./releases.ts"
import { resources } from "./resources.ts"

export type Database = RuntimeOptions<unknown>["storage"]

type ActionsExample = typeof import("./recorded/c8cbbf5/examples/actions.ts")

const { operation } = Provider

/** Imports a release's example. Those before c8cbbf5 have no `refusal`, and get that upgrade step here. */
const importExample = (release: Release): Promise<ActionsExample> => {
  if (!isSince(release, "c8cbbf5"))
    Object.assign(Provider, { operation: (definition: any) => operation({ refusal: Schema.Never, ...definition }) })
  return import(recorded(release, "examples/actions.ts"))
}

/** While the clock hurries, it runs this many times as fast. Short sleeps keep their length, or polls would spin. */
const HURRY = { speed: 20, leastSleepMs: 200 }

/** Runs from a fixed date, so that recorded rows never outlive their retention. */
const clockFrom = (real: Clock.Clock, date: string) => {
  let [speed, from, realFrom] = [1, Date.parse(date), real.currentTimeMillisUnsafe()]
  const millis = () => from + speed * (real.currentTimeMillisUnsafe() - realFrom)
  const nanos = () => BigInt(millis()) * 1_000_000n
  const setSpeed = (next: number) =>
    Effect.sync(() => void ([speed, from, realFrom] = [next, millis(), real.currentTimeMillisUnsafe()]))
  const clock: Clock.Clock = {
    currentTimeMillisUnsafe: millis,
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: () => real.monotonicTimeNanosUnsafe(),
    monotonicTimeNanos: real.monotonicTimeNanos,
    sleep: (duration) => {
      const ms = Duration.toMillis(duration)
      return real.sleep(Duration.millis(Math.max(ms / speed, Math.min(ms, HURRY.leastSleepMs))))
    },
  }
  /** Lets this much of the program's time pass quickly. */
  const hurry = (ms: number) =>
    Effect.andThen(setSpeed(HURRY.speed), Effect.andThen(real.sleep(Duration.millis(ms / HURRY.speed)), setSpeed(1)))
  /** Sets the clock forward to a date, as when a laptop wakes. */
  const skipTo = (later: string) =>
    Effect.sync(() => void ([from, realFrom] = [Date.parse(later), real.currentTimeMillisUnsafe()]))
  return { clock, hurry, skipTo }
}

/** While `failing`, these leave one delivery each: parked, failed after a recorded call, and waiting for a retry. */
const makeActions = (failing: boolean, providerCalls: Array<string>) => {
  const on = Match.of("deposits", Schema.Struct({ args: Schema.Struct({ value: Schema.BigInt }) }))
  const outcome = failing ? Effect.fail(new Error("the provider is down")) : Effect.void
  const action = (name: string, repeat: "never" | "keyed", maxAttempts: number) => {
    const send = Provider.operation({
      name: `${name}.send`,
      repeat,
      input: Schema.String,
      output: Schema.String,
      refusal: Schema.Never,
      ...(repeat === "keyed" && { keyLastsMs: 30 * 86_400_000 }),
      call: (input, { key }) =>
        Effect.suspend(() => {
          providerCalls.push(`${name} ${key}`)
          return Effect.as(name === "failed" ? Effect.void : outcome, input)
        }),
    })
    return Action.make({
      name,
      on,
      calls: { send },
      retry: { maxAttempts, initialBackoffMs: 36_000_000, maxBackoffMs: 36_000_000 },
      run: ({ event, calls }) =>
        event.payload.args.value === 3n ? Effect.andThen(calls.send(event.matchId), outcome) : Effect.void,
    })
  }
  return [action("parked", "never", 2), action("failed", "keyed", 1), action("waiting", "keyed", 2)]
}

export interface Options extends Pick<RuntimeOptions<unknown>, "storage" | "plugins" | "resources" | "startAfter"> {
  readonly release: Release
  /** Besides those of its own node and receivers. */
  readonly secrets: Readonly<Record<string, string>>
  readonly chain: ReadonlyArray<number>
  readonly date: string
  /** Besides those of the example, and those that can fail. */
  readonly actions: ReadonlyArray<Action<never, never>>
  readonly actionsFail: boolean
}

/** A program that embeds the package, with its node and its receivers. */
export const startProgram = Effect.fnUntraced(function* (given: Options) {
  const { release, chain, date, actionsFail, secrets, plugins = [], actions, ...options } = given
  const example = yield* Effect.promise(() => importExample(release))
  const laterPlugins = isSince(release, "b9a265bb")
    ? [(yield* Effect.promise(() => import("blockwatcher/plugins/http-json"))).default]
    : []
  const node = yield* startNode(chain)
  const receivers = yield* startReceivers(resources.sinks)
  const providerCalls: Array<string> = []
  const runtime = Blockwatcher.layer({
    ...options,
    plugins: [evmRpc, webhook, log, ...laterPlugins, ...plugins],
    seeds: [{ kind: "sink", path: "sinks/seeded.json", text: `{ "id": "seeded", "module": "log", "config": {} }` }],
    actions: [...example.actions, ...makeActions(actionsFail, providerCalls), ...actions],
    eventStore: example.eventStore,
    settings: { drainTimeoutMs: 2_000 },
  })
  const { clock, hurry, skipTo } = clockFrom(yield* Clock.Clock, date)
  const services = yield* GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null, closeTimeoutMs: 100 }).pipe(
    Layer.provideMerge(runtime),
    Layer.provide(
      ConfigProvider.layer(ConfigProvider.fromUnknown({ ...secrets, ...receivers.secrets, NODE: node.url })),
    ),
    Layer.build,
    Effect.provideService(Clock.Clock, clock),
    Effect.provideService(Metric.MetricRegistry, new Map()),
  )
  const { url } = Context.get(services, GraphqlServer)
  // On a busy machine, the server can close an idle connection just as a request reuses it.
  const ask = (query: string) => Effect.promise(() => graphqlData(url, query, {}, { connection: "close" }))
  const until = (query: string, holds: (data: any) => boolean) => waitFor(query, ask(query), holds, PATIENCE_MS)
  const untilCheckpoint = (id: string, block: number) =>
    until(
      `{ network(id: "${id}") { state error checkpoint { cursor { primary } } } }`,
      ({ network }) => Number(network.checkpoint?.cursor.primary) === block,
    )
  return {
    ...receivers,
    url,
    node,
    providerCalls,
    ask,
    hurry,
    skipTo,
    until,
    deposits: Effect.promise(() => Context.get(services, EventStore).orm.em.fork().findAll(example.Deposit)).pipe(
      Effect.map((rows) => rows.map(({ amount }) => Number(amount)).toSorted((a, b) => a - b)),
    ),
    untilCheckpoint,
    /** Waits until a network has come to a block, with this many events that wait for reads. Since 0.5.0, its checkpoint stays before them. */
    untilDeferred: (id: string, block: number, count: number) =>
      isSince(release, "0.5.0")
        ? until(`{ network(id: "${id}") { inFlightEvents } }`, ({ network }) => network.inFlightEvents === count)
        : untilCheckpoint(id, block),
    untilActionsDone: (waiting: number) =>
      until("{ actionDeliveries(first: 200) { edges { node { state } } } }", (data) => {
        const open = JSON.stringify(data).match(/WAITING|RUNNING/g) ?? []
        return open.length === waiting && open.every((state) => state === "WAITING")
      }),
    /** Reads the feed until each network has shown a match of the block with this label; leaves out that block. */
    readFeed: (args: string, networks: ReadonlyArray<string>, label: number) =>
      Effect.acquireUseRelease(
        Effect.sync(() =>
          subscribe(
            url,
            `subscription { feed(${args}) { position network
            ... on MatchEmitted { life late emission match { id event } } ... on MatchRetracted { life matchId } } }`,
          ),
        ),
        (subscription) =>
          Effect.promise(async () => {
            const items: Array<{ network: string; position: string; text: string }> = []
            const open = new Set(networks)
            while (open.size > 0) {
              const { network, position, match, matchId, life, late, emission } = (await subscription.next()).feed
              if (match?.event.block?.hash === blockHash(label)) open.delete(network)
              if (life === undefined || !open.has(network)) continue
              const text = match ? `match ${match.id} ${life} ${late} ${emission}` : `retracted ${matchId} ${life}`
              items.push({ network, position, text })
            }
            return items
          }).pipe(Effect.timeout(PATIENCE_MS)),
        (subscription) => Effect.promise(subscription.close),
      ),
  }
})

export type Program = Effect.Success<ReturnType<typeof startProgram>>
