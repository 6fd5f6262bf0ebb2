/* Runtimes under a test clock, whose source, destinations and database can be broken. */
import { Clock, Context, Effect, Exit, Layer, Predicate, Record, Schema, Scope, Stream } from "effect"
import { TestClock } from "effect/testing"
import { layerSqlite, type RuntimeOptions, Storage } from "../../../../core/index.ts"
import { endOf, startOf } from "../../../../core/model/cursor.ts"
import {
  type Json,
  type Message,
  RateLimited,
  SinkPlugin,
  type SourceBatch,
  SourcePlugin,
  Transient,
} from "../../../../core/plugin/index.ts"
import { StorageError } from "../../../../core/storage/error.ts"
import { resourcesOf, runOver } from "../../../support/runtime.ts"
import { turns } from "../../../support/test-clock.ts"

export type Definitions = NonNullable<RuntimeOptions<never>["resources"]>

export const monitor = (id: string, rest: object = {}) => ({ id, network: "net", selector: {}, sinks: [], ...rest })
export const network = (id: string) => ({ id, module: "breakable", config: { id } })
export const destination = (id: string) => ({ id, module: "people", config: { id } })

export const pass = (seconds: number) =>
  Effect.replicateEffect(Effect.andThen(TestClock.adjust("1 second"), turns(3)), seconds, { discard: true })

export interface Arrival extends Message {
  readonly sink: string
  readonly key: string
  readonly receipt: Json | undefined
  readonly at: number
}

const FINDINGS = {
  read: { suffix: "", level: "error", text: "its read reverts" },
  other: { suffix: " other", level: "error", text: "its logs do not decode" },
  doubt: { suffix: " doubt", level: "warning", text: "its address has no code" },
} as const

export const makeFaultAlerting = Effect.fnUntraced(function* (definitions: Definitions = {}) {
  /**
   * The ids of the networks, monitors and sinks that fail, "database", and "polls", which then hang. A monitor's id may be
   * followed by "other" or "doubt" for further findings, by "skips", or by "divides" for events on which its predicate fails.
   * A sink's may be followed by "hangs", "dawdles" or "limits". With "blocks", the chain moves.
   */
  const broken = new Set<string>()
  const arrivals: Array<Arrival> = []
  const refreshed: Array<Json> = []
  const heartbeats = { sent: 0 }
  const config = Schema.Struct({ id: Schema.String })
  const chain = { head: 0 }
  const said = { byNode: "the node answers 401" }

  const blockFor = (interests: ReadonlyArray<{ readonly id: string }>, version: number): SourceBatch => {
    const primary = ++chain.head
    const ids = interests.map(({ id }) => id)
    const skipped = ids.filter((id) => broken.has(`${id} skips`))
    return {
      events: ids
        .filter((id) => !skipped.includes(id))
        .map((id, index) => ({
          cursor: { primary, secondary: index },
          index,
          interests: [id],
          time: null,
          fields: () => ({ n: broken.has(`${id} divides`) ? 0n : BigInt(primary) }),
        })),
      skipped: skipped.map((interest) => ({
        interest,
        from: primary,
        to: primary,
        count: 1,
        reason: "no node has it",
      })),
      upTo: endOf(primary),
      resume: [{ primary, hash: `h${primary}` }],
      interests: version,
    }
  }

  const source = SourcePlugin.make({
    name: "breakable",
    config,
    selector: Schema.Struct({ samples: Schema.optionalKey(Schema.Boolean) }),
    describe: ({ samples = false }) => ({
      samples,
      fields: { kind: "record", fields: { n: { kind: "int" } } },
      identity: ["n"],
    }),
    make: ({ id }) =>
      Effect.succeed({
        start: Effect.suspend(() => (broken.has("start") ? Effect.never : Effect.succeed(startOf(1)))),
        scan: () => Stream.empty,
        run: (run) =>
          Effect.gen(function* () {
            if (!broken.has(id)) yield* run.head(endOf(chain.head))
            yield* run.trouble(broken.has(id) ? said.byNode : null)
            const { interests, version } = yield* run.interests
            for (const interest of interests) {
              for (const [subject, { suffix, level, text }] of Object.entries(FINDINGS)) {
                yield* run.report!({
                  interest,
                  subject,
                  level,
                  problem: broken.has(interest.id + suffix) ? text : null,
                })
              }
            }
            if (broken.has("blocks") && !broken.has(id)) yield* run.emit(blockFor(interests, version))
            if (broken.has("polls")) yield* run.polled!({ latest: 0, confirmed: 0, intervalMs: 2000 })
            yield* Effect.sleep("2 seconds")
            while (broken.has("polls")) yield* Effect.sleep("2 seconds")
          }).pipe(Effect.forever),
      }),
  })

  const sinkPlugin = (name: string, isDestination: boolean) =>
    SinkPlugin.make({
      name,
      config,
      destination: isDestination,
      make: ({ id: sink }) =>
        Effect.succeed({
          timeoutMs: 2_000,
          incidentsAt: [sink],
          refresh: (receipts) => Effect.sync(() => refreshed.push(...receipts)),
          deliver: Effect.fnUntraced(function* (_, delivery) {
            if (broken.has(`${sink} hangs`)) return yield* Effect.never
            if (broken.has(`${sink} dawdles`)) yield* Effect.sleep(1_200)
            if (broken.has(`${sink} limits`)) return yield* new RateLimited({ reason: "HTTP 429", retryAfterMs: null })
            if (broken.has(sink)) return yield* new Transient({ reason: "HTTP 502" })
            if (!isDestination) return
            for (const { key, message, receipt, keep } of yield* delivery.items!) {
              if (message.monitor !== "blockwatcher") continue
              arrivals.push({ ...message, sink, key, receipt, at: yield* Clock.currentTimeMillis })
              yield* keep(`post ${arrivals.length}`)
            }
          }),
        }),
    })

  const storage = Context.get(yield* Layer.build(layerSqlite({ path: ":memory:" })), Storage)
  const down = new StorageError({ operation: "connect", reason: "connection refused", retryable: true })

  const start = Effect.fnUntraced(function* (changed: Definitions = {}) {
    let isCut = false
    const guarded = (result: unknown) =>
      Effect.isEffect(result) ? Effect.suspend(() => (isCut || broken.has("database") ? down : result)) : result
    const breakable = Record.map<string, unknown, unknown>({ ...storage }, (member) =>
      Predicate.isFunction(member) ? (...args: ReadonlyArray<unknown>) => guarded(member(...args)) : guarded(member),
    ) as unknown as Storage["Service"]
    const scope = yield* Scope.make()
    const runtime = yield* runOver(breakable, {
      plugins: [source, sinkPlugin("people", true), sinkPlugin("ledger", false)],
      heartbeat: Effect.sync(() => void heartbeats.sent++),
      settings: { drainTimeoutMs: 1_000 },
      resources: {
        networks: [network("net")],
        monitors: [monitor("vault")],
        sinks: [destination("chat")],
        routes: [{ id: "all", match: {}, sinks: ["chat"], faults: true }],
        ...definitions,
        ...changed,
      },
    }).pipe(Scope.provide(scope))
    const stop = Effect.gen(function* () {
      const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      while (closing.pollUnsafe() === undefined) yield* pass(1)
    })
    yield* Effect.addFinalizer(() => stop)
    /** Ends it without another write. */
    const crash = Effect.suspend(() => ((isCut = true), stop))
    return { runtime, resources: resourcesOf(runtime), stop, crash }
  })

  let taken = 0
  /** Lets time pass, and returns the new messages. */
  const after = (seconds: number) =>
    Effect.map(pass(seconds), () =>
      arrivals
        .slice(taken, (taken = arrivals.length))
        .map(({ sink, status, title }) => `${sink} ${status}: ${title}`)
        .toSorted(),
    )

  const openIncidents = () =>
    [...Map.groupBy(arrivals, ({ sink, key }) => `${sink} ${key}`).values()].filter(
      (all) => all.at(-1)!.status === "firing",
    )

  return { broken, said, arrivals, refreshed, heartbeats, storage, start, after, openIncidents }
})
