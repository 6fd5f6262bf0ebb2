import { Effect, Result, Semaphore } from "effect"
import { pastedId } from "../../base/explorer-link.ts"
import { unobserved } from "../../history/backtest/run.ts"
import { NotFound, type Refused } from "../../definitions/error.ts"
import type { ExplainError } from "../../history/explain/explain.ts"
import { type Explanation, refuse } from "../../history/explain/explanation.ts"
import { SourceUnavailable } from "../../plugin/contract/error.ts"
import type { Subject } from "../../plugin/contract/locate.ts"
import { Storage } from "../../storage/storage.ts"
import { type Backtests, readMarks } from "./backtests.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { sinkConditions, sinkState } from "../resources/views-of.ts"

/** What to explain: either a transaction or a block. */
export interface ExplainRequest {
  readonly transaction?: string
  readonly block?: number
}

export type Explain = (
  monitor: string,
  request: ExplainRequest,
) => Effect.Effect<ReadonlyArray<Explanation>, ExplainError | NotFound>

/** How many explanations run at once. Further questions wait for their turn. */
const MAX_RUNNING = 4

const TIMEOUT_S = 120

const subjectOf = ({ transaction, block }: ExplainRequest): Effect.Effect<Subject, Refused> => {
  if (typeof transaction === "string" && block === undefined)
    return Effect.succeed({ transaction: pastedId(transaction) })
  if (transaction !== undefined || block === undefined)
    return Effect.fail(refuse("", "give either a transaction's hash or a block"))
  return Number.isSafeInteger(block) && block >= 0
    ? Effect.succeed({ block })
    : Effect.fail(refuse("block", `is ${block}; expected a whole number of at least 0`))
}

const tooSlow = () =>
  new SourceUnavailable({
    reason: `there was no answer within ${TIMEOUT_S} s: the nodes are slow, or the network needs all of its requests to catch up`,
  })

export const makeExplain = Effect.fnUntraced(function* ({ prepare }: Backtests) {
  const { catalog, messages, sinks, journalDepth, activity } = yield* Engine
  const storage = yield* Storage
  const permits = yield* Semaphore.make(MAX_RUNNING)
  const sinkTrouble = (sink: string) => {
    const { state } = sinkState(sinkConditions(sinks.handle(sink)))
    return state === "RUNNING" ? null : state
  }

  const answer: Explain = Effect.fnUntraced(
    function* (id: string, request: ExplainRequest) {
      const subject = yield* subjectOf(request)
      const entry = catalog.monitors.get(id)
      if (entry === undefined)
        return yield* new NotFound({ resource: `monitor "${id}"`, known: [...catalog.monitors.keys()] })
      const { definition } = entry.stored
      const hasParties = Boolean(Result.getOrUndefined(entry.active)?.compiled.lists?.parties.size)
      const marks = hasParties ? yield* readMarks(definition.network) : undefined
      const { monitors, source } = yield* prepare([definition], "explained", marks?.present)
      const { explain } = yield* Effect.promise(() => import("../../history/explain/explain.ts"))
      const monitor = {
        ...monitors[0]!.active,
        definition,
        sinks: catalog.effectiveSinks(definition),
        sinkTrouble,
        waits: activity(definition.network)?.waits,
        journalDepth: journalDepth(definition.network),
      }
      return yield* explain(monitor, subject, yield* source, messages)
    },
    Effect.scoped,
    unobserved,
    permits.withPermits(1),
    Effect.timeoutOrElse({ duration: TIMEOUT_S * 1000, orElse: tooSlow }),
    Effect.provideService(Storage, storage),
  )
  return answer
})
