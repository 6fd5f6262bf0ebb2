import { Deferred, Effect, Layer, Stream } from "effect"
import { Actions } from "../../core/actions/actions.ts"
import { renderMessage } from "../../core/flow/message/render.ts"
import { Activity } from "../../core/services/activity.ts"
import { Blockwatcher, type Health } from "../../core/services/blockwatcher.ts"
import { type DeadLetter, DeadLetters } from "../../core/services/dead-letters.ts"
import { InvalidPosition, Refused, StalePosition } from "../../core/definitions/error.ts"
import { Feed, type FeedItem, type MatchEmitted } from "../../core/services/feed.ts"
import {
  type CheckpointView,
  type MatchView,
  type MonitorView,
  type NetworkView,
  Resources,
  type SinkView,
} from "../../core/services/resources.ts"
import { defaultRetry } from "../../core/model/policy.ts"
import { type SeedFile, Seeds } from "../../core/services/seeds.ts"
import { IDLE_SINK } from "../../core/storage/operations/sink-activity.ts"

const network = (): NetworkView => ({
  id: "devnet",
  module: "evm-rpc",
  config: { chain_id: 31337 },
  journalDepth: null,
  revision: "n1",
  state: "RUNNING",
  error: null,
  errorCode: null,
  checkpoint: { network: "devnet", cursor: { primary: 12, secondary: 0 }, updatedAt: 1_700_000_000_000 },
  head: { primary: 15, secondary: 0 },
  lag: 3,
  lagSeconds: null,
  isLate: false,
  waitingFor: null,
  warning: null,
  inFlightEvents: 2,
  deadLetterCount: 1,
})

export const monitor = (fields: Partial<MonitorView> = {}): MonitorView => ({
  id: "transfers",
  network: "devnet",
  selector: { kind: "event" },
  predicate: null,
  gate: null,
  sinks: ["alerts"],
  effectiveSinks: ["alerts"],
  enabled: true,
  revision: "m1",
  effectiveFrom: { primary: 1, secondary: 2_147_483_647 },
  warning: null,
  warningWithoutSilences: fields.warning ?? null,
  error: null,
  ...fields,
})

export const sink = (fields: Partial<SinkView> = {}): SinkView => ({
  id: "alerts",
  module: "webhook",
  config: { url: "***" },
  retry: defaultRetry,
  throttle: null,
  aggregate: null,
  concurrency: 1,
  buffer: "MEMORY",
  revision: "s1",
  state: "RUNNING",
  error: null,
  ...fields,
})

export const match = (number: number, fields: Partial<MatchView> = {}): MatchView => ({
  id: `match-${number}`,
  monitor: "transfers",
  network: "devnet",
  event: { kind: "event", args: { value: `${number}` } },
  cursor: { primary: number, secondary: 1_048_576 },
  time: 1_700_000_000_000,
  ...fields,
})

export const emitted = (number: number): MatchEmitted => ({
  _tag: "MatchEmitted",
  position: `p${number}`,
  network: "devnet",
  match: match(number),
  life: 1,
  emission: null,
  late: false,
})

export const deadLetter = (number: number): DeadLetter => ({
  id: `letter-${number}`,
  seq: number,
  died: number,
  network: "devnet",
  sink: "alerts",
  monitor: "transfers",
  matchId: `match-${number}`,
  life: 1,
  cursor: { primary: number, secondary: 0 },
  kind: "match",
  attempts: 8,
  reason: "permanent: 404",
  createdAt: 1_700_000_000_000,
  payload: JSON.stringify({ id: `match-${number}`, event: {} }),
  ended: false,
  replayable: true,
  whyNot: null,
})

/**
 * Stands in for the runtime where a test needs what a real one gives only at great cost: huge results, and streams that
 * count their readers or fail on request. A member that is left out dies when it is used.
 */
export class FakeEngine {
  monitors: Array<MonitorView> = [monitor()]
  sinks: Array<SinkView> = [sink()]
  letters: Array<DeadLetter> = [deadLetter(1), deadLetter(2)]
  items: Array<FeedItem> = []
  checkpoints: Array<CheckpointView> = []
  health: Health = {
    networks: [{ id: "devnet", state: "RUNNING", error: null, owes: [] }],
    sinks: [{ id: "log", state: "RUNNING", error: null }],
    storage: null,
  }
  /** What each call was given. */
  readonly calls: Array<{ readonly name: string; readonly input: unknown }> = []
  /** How often the lists of resources were read. */
  reads = 0
  /** Items that streams handed out, and streams that run. */
  pulled = 0
  running = 0
  /** What ends open streams at the next signal, if anything. */
  streamFailure: Effect.Effect<never, any> | null = null
  seeds: Array<ReadonlyArray<SeedFile>> = []
  #signal = Deferred.makeUnsafe<void>()

  publish(...items: ReadonlyArray<FeedItem>): void {
    this.items.push(...items)
    this.wake()
  }

  wake(): void {
    const signal = this.#signal
    this.#signal = Deferred.makeUnsafe<void>()
    Deferred.doneUnsafe(signal, Effect.void)
  }

  #follow<A>(items: ReadonlyArray<A>, start: number): Stream.Stream<A, any> {
    const next = (index: number): Effect.Effect<readonly [A, number], any> =>
      Effect.suspend(() => {
        if (this.streamFailure !== null) return this.streamFailure
        if (index < items.length) {
          this.pulled++
          return Effect.succeed([items[index]!, index + 1] as const)
        }
        return Effect.andThen(Deferred.await(this.#signal), next(index))
      })
    return Stream.unfold(start, next).pipe(
      Stream.onStart(Effect.sync(() => void this.running++)),
      Stream.ensuring(Effect.sync(() => void this.running--)),
    )
  }

  #call<A>(name: string, input: unknown, result: () => A): Effect.Effect<A> {
    return Effect.sync(() => {
      this.calls.push({ name, input })
      return result()
    })
  }

  #list<A>(list: () => ReadonlyArray<A>): Effect.Effect<ReadonlyArray<A>> {
    return Effect.sync(() => {
      this.reads++
      return [...list()]
    })
  }

  readonly layer = Layer.mergeAll(
    Layer.mock(Resources, {
      networks: this.#list(() => [network()]),
      monitors: this.#list(() => this.monitors),
      monitorsById: (ids) => Effect.sync(() => this.monitors.filter(({ id }) => ids.includes(id))),
      monitorsWithProblems: Effect.succeed([]),
      sinks: this.#list(() => this.sinks),
      plugins: Effect.succeed([]),
      routes: Effect.succeed([]),
      silences: Effect.succeed([]),
      lists: Effect.succeed([]),
      leftovers: Effect.succeed([]),
      hold: Effect.succeed(null),
      rechecks: Effect.succeed([]),
      backfills: Effect.succeed([]),
      strandedIncidents: Effect.succeed([]),
      journalGaps: Effect.succeed([]),
      watches: Effect.succeed([]),
      seedFileOf: () => null,
      message: (one) => Effect.sync(() => renderMessage([one], {})),
      putMonitor: (input) =>
        this.#call("putMonitor", input, () => {
          this.monitors.push(monitor(input as Partial<MonitorView>))
          return this.monitors.at(-1)!
        }),
      updateMonitor: (input) => this.#call("updateMonitor", input, () => monitor(input as Partial<MonitorView>)),
      putSink: (input) => this.#call("putSink", input, sink),
      deleteSink: (id) => this.#call("deleteSink", id, () => {}),
      pauseSink: (id) => this.#call("pauseSink", id, sink),
      resumeSink: (id) => this.#call("resumeSink", id, sink),
      pauseNetwork: (id) => this.#call("pauseNetwork", id, network),
    }),
    Layer.mock(Feed, {
      open: (request) =>
        Effect.suspend((): ReturnType<Feed["Service"]["open"]> => {
          this.calls.push({ name: "open", input: request })
          const { after = null, kinds = ["MatchEmitted", "MatchRetracted"] } = request
          if (after === "trimmed") return Effect.fail(new StalePosition({ oldest: "p1" }))
          const index = this.items.findIndex((item) => item.position === after)
          if (after !== null && after !== "0" && index < 0) {
            return Effect.fail(new InvalidPosition({ reason: "this feed did not make that position" }))
          }
          const start = after === null ? this.items.length : index + 1
          return Effect.succeed(Stream.filter(this.#follow(this.items, start), (item) => kinds.includes(item._tag)))
        }),
      networksOf: () => Effect.succeed(new Set()),
      alerts: () => Effect.succeed({ items: [], hasNextPage: false, endCursor: null, totalCount: 0 }),
      checkpoints: (id) =>
        Stream.filter(this.#follow(this.checkpoints, 0), (view) => id === undefined || view.network === id),
      matches: (request) =>
        Effect.sync(() => {
          this.calls.push({ name: "matches", input: request })
          const items = this.items.filter((item) => item._tag === "MatchEmitted").slice(0, request.first)
          return {
            items: items.map((item) => ({ cursor: item.position, match: item.match, retracted: false })),
            hasPreviousPage: false,
            hasNextPage: items.length < this.items.length,
            endCursor: items.at(-1)?.position ?? "p0",
          }
        }),
    }),
    Layer.mock(DeadLetters, {
      list: (request) =>
        Effect.sync(() => {
          this.calls.push({ name: "deadLetters", input: request })
          const items = this.letters.slice(0, request.first)
          return {
            items: items.map((node) => ({ cursor: `c${node.died}`, node })),
            hasNextPage: items.length < this.letters.length,
            endCursor: items.length === 0 ? null : `c${items.at(-1)!.died}`,
            totalCount: this.letters.length,
          }
        }),
      groups: () => Effect.succeed([]),
      networks: () => Effect.succeed([]),
      endReplays: Effect.void,
    }),
    Layer.mock(Activity, { sinks: (ids) => Effect.succeed(ids.map(() => IDLE_SINK)) }),
    // It has no actions: they are tested over a real engine.
    Layer.mock(Actions, {
      list: () => Effect.succeed({ deliveries: [], next: null }),
      count: () => Effect.succeed(0),
      counts: Effect.succeed([]),
      overview: () => Effect.succeed([]),
      known: Effect.succeed([]),
      stuck: Effect.succeed([]),
      changes: Stream.never,
    }),
    Layer.sync(Blockwatcher, () =>
      Blockwatcher.of({
        health: Effect.sync(() => this.health),
        troubles: Effect.succeed([]),
        conditions: Effect.succeed({
          storage: null,
          networks: [],
          sinks: [],
          troubles: [],
          monitorProblems: [],
          networkOf: () => undefined,
          sinksOf: () => [],
          ledgersOf: () => [],
          watchOf: () => undefined,
          isComplete: true,
        }),
      }),
    ),
    Layer.sync(Seeds, () => {
      const check = (files: ReadonlyArray<SeedFile>) =>
        Effect.suspend(() => {
          const bad = files.filter((file) => file.text.includes("refuse me"))
          return bad.length === 0
            ? Effect.succeed(files.length)
            : Effect.fail(
                new Refused({
                  resource: "the set of seed files",
                  problems: bad.map(({ path }) => ({ path, message: "asks to be refused" })),
                }),
              )
        })
      return Seeds.of({
        check,
        apply: (files) => Effect.tap(check(files), () => Effect.sync(() => this.seeds.push(files))),
      })
    }),
  )
}
