/*
 * A proposal that has passed is queued in its governor's timelock. If a watch has both, the story stays with the proposal,
 * and the timelock's monitor keeps silent about the same calls.
 */
import { Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { contentOf } from "../../waiting/entries.ts"
import { type Entry, listCalls } from "../../waiting/listing.ts"
import type { QueueBlock, WaitingCall } from "../../waiting/waiting-call.ts"
import { decodeListing } from "../notes.ts"
import { decodeSample, sampleKey } from "../sample.ts"

const IN_PASSING = { isLive: false, warn: () => Effect.void }

/** The proposals that a governor's monitor has at a block. Its own sample of that block may come later. */
const proposalsOf = Effect.fnUntraced(function* (chain: Chain, { id, watched }: StateRoute, block: QueueBlock) {
  const [row] = yield* chain.answers.before(sampleKey(id), block.number)
  const last = decodeListing(watched.queue!, row && decodeSample(row).listing)
  return (yield* listCalls(chain, watched.queue!, block, last, IN_PASSING)).calls
})

/** Whether a proposal has put a call into its timelock. The same calls for another time are somebody else's. */
const hasQueued = (proposal: WaitingCall, call: WaitingCall): boolean =>
  proposal.executor === call.executor &&
  contentOf(proposal) === contentOf(call) &&
  (call.ended === null ? proposal.ended === null && proposal.runsFrom === call.runsFrom : proposal.ended === call.ended)

/** Returns the ids of a timelock's calls that the monitor of a governor in the same watch tells. */
export const toldAsProposals = Effect.fnUntraced(function* (
  chain: Chain,
  route: StateRoute,
  routes: ReadonlyArray<StateRoute>,
  block: QueueBlock,
  calls: ReadonlyArray<WaitingCall>,
  earlier: ReadonlyArray<Entry>,
) {
  const watch = route.custody?.()?.watch
  const { name } = route.watched.queue!
  if (watch === undefined || (name !== "timelock" && name !== "compound-timelock")) return new Set<string>()
  const before = new Map(earlier.filter(({ call }) => call.ended === null).map((entry) => [entry.call.id, entry]))
  const { ended = [], untold = [] } = Object.groupBy(calls, ({ id, ended }) => {
    const entry = before.get(id)
    if (entry?.isSilent === false) return "told"
    return entry !== undefined && ended !== null ? "ended" : "untold"
  })
  const found = new Set(ended.map(({ id }) => id))
  const governors = routes.filter((one) => one.watched.queue?.name === "governor" && one.custody?.()?.watch === watch)
  for (const governor of untold.length === 0 ? [] : governors)
    for (const proposal of yield* proposalsOf(chain, governor, block)) {
      const queued = untold.find((call) => !found.has(call.id) && hasQueued(proposal, call))
      if (queued !== undefined) found.add(queued.id)
    }
  return found
})
