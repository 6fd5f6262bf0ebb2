import { Effect } from "effect"
import { messageOf } from "../../flow/message/messages.ts"
import { endOf } from "../../model/cursor.ts"
import type { Message } from "../../model/message.ts"
import { severityOf } from "../../model/resource.ts"
import type { Match } from "../../model/sink-event.ts"
import type { MatchItem } from "../../storage/feed-item.ts"
import { openScratch } from "../backtest/scratch.ts"
import type { Step, Timeline } from "./steps.ts"
import type { TestSubject } from "./subject.ts"

/** What a sink would get at once: one match, or those that passed a gate together. */
export interface TestOutcome {
  readonly matches: ReadonlyArray<Match>
  readonly message: Message
}

/** Starts the real pipeline for a test. `play` takes its steps in their order. */
export const openPlayer = Effect.fnUntraced(function* (subject: TestSubject, { times }: Timeline) {
  const { definition: monitor, network, plugin: source } = subject
  const of = (matches: ReadonlyArray<Match>) => messageOf(matches, { monitor, network, source })
  const blockAt = (primary: number) => ({
    primary,
    hash: `0x${primary.toString(16).padStart(64, "0")}`,
    time: times[primary]!,
  })
  const scratch = yield* openScratch({
    network,
    monitors: [subject],
    messages: { of, severityOf: () => severityOf(monitor) },
    start: endOf(0),
    source: { blockAt: (primary) => Effect.succeed(blockAt(primary)) },
    // `judge` finds the errors of predicates and gates again, and reports them with the values that caused them.
    onFailure: () => {},
  })

  const play = Effect.fnUntraced(function* ({ event, upTo }: Step): Effect.fn.Return<ReadonlyArray<TestOutcome>> {
    const events = event === null ? [] : [event]
    const blocks = [blockAt(upTo.primary)]
    yield* Effect.orDie(
      scratch.process({ events, upTo, times: blocks, resume: blocks, interests: scratch.interests.version }),
    )
    const items: Array<MatchItem> = []
    for (let page = yield* scratch.take; page.length > 0; page = yield* scratch.take) items.push(...page)
    return yield* Effect.forEach(
      Map.groupBy(items, ({ emission, matchId }) => emission ?? matchId).values(),
      (members) => {
        const matches = members.map(({ payload }): Match => JSON.parse(payload))
        return Effect.map(of(matches), (message) => ({ matches, message }))
      },
    )
  })

  return { play, storage: scratch.storage }
})
