import { Effect } from "effect"
import {
  isComputed,
  isDirect,
  joinStates,
  type StateAnswers,
  type StateRequest,
} from "../../selectors/reads/request.ts"
import type { Chain, Reading } from "../chain.ts"
import { readFunctions } from "../functions/values.ts"
import type { BlockId } from "./block-proof.ts"
import { readState } from "./reader.ts"
import { loadReads, storeReads } from "./stored-reads.ts"

const readAndStore = Effect.fnUntraced(function* (chain: Chain, block: BlockId, requests: ReadonlyArray<StateRequest>) {
  const known = (yield* loadReads(chain, block.number, block.number))(block.hash)
  const open = requests.filter(({ key }) => !known.has(key))
  const own = yield* readState(chain.nodes, block, open.filter(isDirect))
  const others = yield* chain.peers.read(
    block,
    open.filter((request) => !isDirect(request) && !isComputed(request)),
  )
  const state = joinStates([{ answers: known, unread: new Map() }, own, others])
  const computed = open.filter(isComputed)
  if (others.wait === null && computed.length === 0) return state
  // The nodes may have dropped this state by the end of the wait.
  if (state.answers.size > known.size) yield* storeReads(chain, [{ block, known: new Map(state.answers) }])
  const values = yield* readFunctions(chain, block, computed)
  return others.wait === null ? joinStates([state, values]) : yield* others.wait
})

/**
 * Answers requests at a block, also those for another network or a plugin's function. If it fails with a `PeerWait`, it
 * has stored the answers so far.
 */
export const readAnywhere = (
  chain: Chain,
  block: BlockId,
  requests: ReadonlyArray<StateRequest>,
): Reading<StateAnswers> =>
  requests.every(isDirect) ? readState(chain.nodes, block, requests) : readAndStore(chain, block, requests)
