import { Clock, Effect } from "effect"
import { unobserved } from "../history/backtest/run.ts"
import { SourceUnavailable } from "../plugin/contract/error.ts"
import type { Source } from "../plugin/contract/source.ts"
import type { Lane } from "./lane.ts"
import { Chains } from "./monitors.ts"

/** Gives a lane its network's secondary source. That is looked up for each use, because an operator may change the nodes. */
export const makeLaneSource = Effect.fnUntraced(function* (lane: Lane) {
  const chains = yield* Chains
  const { network } = lane

  const currentSource = Effect.suspend(() => {
    const definition = chains.catalog.networks.get(network)?.definition
    if (definition === undefined) return Effect.fail(new SourceUnavailable({ reason: "its network does not exist" }))
    return Effect.mapError(
      chains.sourceOf(definition),
      (cause) => new SourceUnavailable({ reason: cause.reason, cause }),
    )
  })

  const withSource = <A, E, R>(use: (source: Source<unknown>) => Effect.Effect<A, E, R>) =>
    Effect.flatMap(currentSource, use).pipe(Effect.scoped, unobserved)

  /** Records why the lane waits for a node, or with null that it no longer does. */
  const noteStall = (reason: string | null) =>
    Effect.map(Clock.currentTimeMillis, (now) => {
      lane.stall = reason === null ? null : { reason, since: lane.stall?.since ?? now }
    })

  /** The newest confirmed primary, or -1 if the source cannot tell. */
  const askHead = withSource((source) =>
    source.head === undefined ? Effect.succeed(-1) : Effect.map(source.head, ({ confirmed }) => confirmed),
  )

  return { currentSource, withSource, noteStall, askHead }
})

export type LaneSource = Effect.Success<ReturnType<typeof makeLaneSource>>
