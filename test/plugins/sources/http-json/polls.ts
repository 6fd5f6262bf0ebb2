import { Cause, Clock, Effect, Fiber, Redacted, Schema } from "effect"
import { TestClock } from "effect/testing"
import { eventRenderer } from "../../../../core/model/event-json.ts"
import {
  Egress,
  endOf,
  type HttpRequest,
  Secrets,
  type SelectorDescription,
  type SourceBatch,
  type SourceRecord,
} from "../../../../core/plugin/index.ts"
import plugin from "../../../../plugins/sources/http-json/index.ts"
import type { Selector } from "../../../../plugins/sources/http-json/selector.ts"

export interface Reply {
  readonly status?: number
  readonly headers?: Readonly<Record<string, string>>
  /** A string is sent as it is. */
  readonly body?: unknown
}

export const secrets = Secrets.of({ resolve: () => Effect.succeed(Redacted.make("s3cret")) })

export const egressOf = (reply: (request: HttpRequest) => Reply) =>
  Egress.of({
    request: (request) =>
      Effect.sync(() => {
        const { status = 200, headers = {}, body = "" } = reply(request)
        return { status, headers, body: Buffer.from(typeof body === "string" ? body : JSON.stringify(body)) }
      }),
    openSocket: () => Effect.die("no socket is expected"),
  })

/**
 * Runs the source under the test clock, and stores its batches as the runtime would. Its service is scripted, unless a
 * real `egress` is given.
 */
export const makePolls = Effect.fnUntraced(function* (
  config: object,
  fields: Selector["fields"],
  egress?: Egress["Service"],
) {
  const clock = yield* Clock.Clock
  const state = {
    fields,
    reply: (_request: HttpRequest): Reply => ({}),
    /** Batches for which this is true are lost with all later ones, as in a crash. */
    crashesAt: (_batch: SourceBatch) => false,
    requests: [] as Array<HttpRequest & { readonly time: number }>,
    events: [] as Array<any>,
    records: new Map<string, SourceRecord>(),
    cursor: endOf(-1),
    error: null as string | null,
    /** The monitor's warnings, by subject. */
    warnings: new Map<string, string>(),
  }
  const scripted = egressOf((request) => {
    state.requests.push({ ...request, time: clock.currentTimeMillisUnsafe() })
    return state.reply(request)
  })
  const source = yield* plugin
    .make(Schema.decodeUnknownSync(plugin.config)({ url: "http://127.0.0.1/list", ...config }))
    .pipe(Effect.provideService(Egress, egress ?? scripted), Effect.provideService(Secrets, secrets))

  const store = ({ events, records = [], forget = [], upTo }: SourceBatch) => {
    const render = eventRenderer({ ...(plugin.describe(state) as SelectorDescription), address: plugin.address })
    state.events.push(...events.map((event) => render(event.fields())))
    for (const { key, value } of forget) state.records.delete(key + value)
    for (const record of records) state.records.set(record.key + record.value, record)
    state.cursor = upTo
  }

  /** Starts a run, lets it report its state `reports` times, and returns the events. The clock skips its waits. */
  const run = Effect.fnUntraced(function* (reports = 1) {
    const fiber = yield* source
      .run({
        resume: {
          cursor: state.cursor,
          records: [...state.records.values()].toReversed(),
          anchors: [],
          depth: 1,
          start: null,
        },
        interests: Effect.succeed({ version: 1, interests: [{ id: "monitor", selector: state }] }),
        emit: (batch) => (state.crashesAt(batch) ? Effect.interrupt : Effect.sync(() => store(batch))),
        late: () => Effect.die("no late batch is expected"),
        head: () => Effect.void,
        report: ({ subject, problem }) =>
          Effect.sync(() => (problem === null ? state.warnings.delete(subject) : state.warnings.set(subject, problem))),
        trouble: (reason) => {
          state.error = reason
          return --reports === 0 ? Effect.interrupt : Effect.void
        },
      })
      .pipe(
        Effect.provideService(Clock.Clock, {
          ...clock,
          sleep: (duration) => Effect.provideService(TestClock.adjust(duration), Clock.Clock, clock),
        }),
        Effect.forkChild,
      )
    yield* Effect.catchCauseIf(Fiber.join(fiber), Cause.hasInterruptsOnly, () => Effect.void)
    return state.events.splice(0)
  })

  /** Restarts the source for one poll with this answer. */
  const poll = (body: unknown) =>
    Effect.suspend(() => {
      state.reply = () => ({ body })
      return run()
    })

  return Object.assign(state, { run, poll })
})

export const summary = (events: ReadonlyArray<any>) =>
  events.map(({ kind, id, changed }) => [kind, id, ...changed].join(" "))
