import { randomBytes } from "node:crypto"
import { Cause, Clock, Effect } from "effect"
import { thrownText } from "../../plugin/guard/place.ts"
import { NotFound } from "../../definitions/error.ts"
import { sendDirectly } from "../../flow/delivery/sink-calls.ts"
import { renderMessage } from "../../flow/message/render.ts"
import type { Match } from "../../model/sink-event.ts"
import type { DeliveryError } from "../../plugin/contract/error.ts"
import type { SinkCheck } from "../../plugin/contract/sink.ts"
import type { SinkRuntime } from "../../flow/sinks/sink-handle.ts"
import { Engine } from "../../runtime/engine/engine.ts"

export interface SinkTrials {
  /** Asks the sink's service whether it accepts the credentials, without posting. */
  readonly checkSink: (id: string) => Effect.Effect<SinkCheck, NotFound>
  /**
   * Posts one message that is marked as a test to a destination, with the title, severity and labels of `monitor` if
   * it is given. A webhook without a `body_template` gets a digest without matches, and `reason` has its answer. It
   * makes one attempt, and stores nothing.
   */
  readonly testSink: (id: string, monitor?: string) => Effect.Effect<SinkCheck, NotFound>
}

const unknown = (reason: string): SinkCheck => ({ result: "UNKNOWN", reason })

const noAnswer = (timeoutMs: number) => Effect.succeed(unknown(`no answer within ${timeoutMs} ms`))

const checkOf = (failure: DeliveryError | null): SinkCheck => {
  if (failure === null) return { result: "GOOD", reason: null }
  const mayPass = failure._tag === "RateLimited" || (failure._tag === "Transient" && failure.blocked !== true)
  return { result: mayPass ? "UNKNOWN" : "REFUSED", reason: failure.reason }
}

export const makeSinkTrials = Effect.gen(function* () {
  const { sinks, catalog, plugins } = yield* Engine

  const withRuntime = (id: string, use: (runtime: SinkRuntime, module: string) => Effect.Effect<SinkCheck, NotFound>) =>
    Effect.suspend((): Effect.Effect<SinkCheck, NotFound> => {
      const stored = sinks.get(id)
      if (stored === undefined) return new NotFound({ resource: `sink "${id}"` })
      const { runtime, error } = sinks.handle(id)
      if (runtime === null) return Effect.succeed({ result: "REFUSED", reason: `the sink is FAILED: ${error}` })
      return use(runtime, stored.definition.module)
    })

  const checkSink: SinkTrials["checkSink"] = (id) =>
    withRuntime(id, ({ sink: { check, sendTest, timeoutMs } }, module) => {
      if (check === undefined) {
        const advice = sendTest === undefined ? "" : "; send a test instead"
        return Effect.succeed(unknown(`the plugin ${module} cannot check without sending${advice}`))
      }
      return check.pipe(
        Effect.timeoutOrElse({
          duration: timeoutMs,
          orElse: () => noAnswer(timeoutMs),
        }),
        Effect.catchCause((cause) => Effect.succeed(unknown(`defect in the sink: ${thrownText(Cause.squash(cause))}`))),
      )
    })

  const testItem = Effect.fnUntraced(function* (sink: string, monitorId: string | undefined) {
    const monitor = monitorId === undefined ? undefined : catalog.monitors.get(monitorId)?.stored.definition
    if (monitorId !== undefined && monitor === undefined)
      return yield* new NotFound({ resource: `monitor "${monitorId}"` })
    const key = randomBytes(32).toString("hex")
    const match: Match = {
      id: key,
      monitor: monitor?.id ?? "blockwatcher",
      network: monitor?.network ?? "test",
      event: {},
    }
    const sentence = `The sink ${sink} works. Nothing has happened on a chain.`
    const rendered = renderMessage([match], { monitor }, { test: true, sentence })
    const message = { ...rendered, time: yield* Clock.currentTimeMillis }
    return { key, matches: [match], message }
  })

  const testSink: SinkTrials["testSink"] = (id, monitor) =>
    withRuntime(
      id,
      Effect.fnUntraced(function* (runtime, module) {
        const item = yield* testItem(id, monitor)
        const { sendTest, timeoutMs } = runtime.sink
        if (plugins.sink(module)?.destination !== true && sendTest === undefined) {
          return unknown(`nothing was sent: the receiver of this ${module} sink could take a test for a match`)
        }
        if (sinks.handle(id).paused !== null) return unknown("nothing was sent: the sink is paused; resume it first")
        if (sendTest !== undefined) {
          return yield* sendTest.pipe(
            Effect.match({ onFailure: checkOf, onSuccess: (reason): SinkCheck => ({ result: "GOOD", reason }) }),
            Effect.timeoutOrElse({ duration: timeoutMs, orElse: () => noAnswer(timeoutMs) }),
          )
        }
        const sent = yield* sendDirectly(runtime, item)
        return checkOf(sent._tag === "Sent" ? null : sent)
      }),
    )

  return { checkSink, testSink } satisfies SinkTrials
})
