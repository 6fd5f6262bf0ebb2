import { Effect } from "effect"
import { isBlock } from "../reading/gaps.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { isDirect } from "../selectors/reads/request.ts"
import { allReadsOf } from "../selectors/state.ts"
import type { Fork } from "./fork.ts"
import type { SampleReader } from "./sample-reader.ts"

/** How long the network waits for baselines. Without a baseline, a monitor compares from its first sample on. */
const TIMEOUT = "10 seconds"

const watchesChanges = ({ watched }: StateRoute): boolean =>
  (watched.window !== null || watched.includesTransaction || watched.includesMinted) &&
  allReadsOf(watched).every(isDirect)

/**
 * Samples the block before `from` for new monitors that look for changes, so that they also see one that comes before
 * their first regular sample. Such a baseline is no event.
 */
export const readBaselines = Effect.fnUntraced(function* (
  reader: SampleReader,
  fork: Fork,
  beginning: ReadonlyArray<StateRoute>,
  from: number,
) {
  const routes = from === 0 ? [] : beginning.filter(watchesChanges)
  const block = routes.length === 0 ? null : yield* fork.earlier(from - 1)
  if (block === null || !isBlock(block)) return []
  const wanted = routes.map((route) => ({ route, block, members: route.membersAt(from) }))
  return yield* Effect.timeoutOrElse(reader.read(fork, wanted), { duration: TIMEOUT, orElse: () => Effect.succeed([]) })
})
