import { Effect } from "effect"
import { isBlock } from "../reading/gaps.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { isDirect } from "../selectors/reads/request.ts"
import { allReadsOf } from "../selectors/state.ts"
import type { Fork } from "./fork.ts"
import type { SampleReader, Wanted } from "./sample-reader.ts"

/** How long the network waits for baselines. Without a baseline, a monitor compares from its first sample on. */
const TIMEOUT = "10 seconds"

const watchesChanges = ({ watched }: StateRoute): boolean =>
  (watched.window !== null || watched.includesTransaction || watched.includesMinted) &&
  allReadsOf(watched).every(isDirect)

/**
 * Samples each route at an earlier block.
 *
 * @param numberOf gives the block to sample for a route
 */
const readAt = Effect.fnUntraced(function* (
  reader: SampleReader,
  fork: Fork,
  routes: ReadonlyArray<StateRoute>,
  from: number,
  numberOf: (route: StateRoute) => number,
) {
  const wanted: Array<Wanted> = []
  for (const [number, some] of Map.groupBy(routes, numberOf)) {
    const block = yield* fork.earlier(number)
    if (block === null || !isBlock(block)) continue
    for (const route of some) wanted.push({ route, block, members: route.membersAt(from) })
  }
  if (wanted.length === 0) return []
  return yield* Effect.timeoutOrElse(reader.read(fork, wanted), { duration: TIMEOUT, orElse: () => Effect.succeed([]) })
})

/**
 * Samples the block before `from` for new monitors that look for changes, so that they also see one that comes before
 * their first regular sample. Where a monitor names an earlier block, it takes that if a node has its state. Such a
 * baseline is no event.
 */
export const readBaselines = Effect.fnUntraced(function* (
  reader: SampleReader,
  fork: Fork,
  beginning: ReadonlyArray<StateRoute>,
  from: number,
) {
  const routes = from === 0 ? [] : beginning.filter(watchesChanges)
  const backdated = routes.filter(({ since = from }) => since < from - 1)
  const early = (yield* readAt(reader, fork, backdated, from, ({ since }) => since!)).filter((one) => one.isComplete)
  const served = new Set(early.map(({ route }) => route))
  const rest = routes.filter((route) => !served.has(route))
  return [...early, ...(yield* readAt(reader, fork, rest, from, () => from - 1))]
})
