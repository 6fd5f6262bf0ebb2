/* The fault of a network that waits for a tag which no node has. It is critical if that holds up a ledger. */
import { Effect } from "effect"
import { type Ledgers, makeTrouble } from "../../../../../core/plugin/index.ts"
import { knownChain } from "../../chains/table.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Confirmations } from "./confirmations.ts"

/** How long finality is taken to last on a chain that is not known. It is what the large rollups need. */
const UNKNOWN_FINALITY_MS = 40 * 60_000

/** The range of the number that is offered. The least is also how many blocks the chain's pace is measured over. */
const BLOCKS = { least: 64, most: 100_000 }

/** Offers a number of blocks that lasts as long as the chain's finality. Null if the chain's pace cannot be read now. */
const offerAt = Effect.fnUntraced(
  function* (chain: Chain, head: number) {
    const from = head - BLOCKS.least
    if (from < 1) return null
    const first = (yield* chain.headers(from, from))[0]!
    const last = (yield* chain.headers(head, head))[0]!
    const blockMs = (1000 * ((last.timestamp ?? 0) - (first.timestamp ?? 0))) / BLOCKS.least
    const usualMs = knownChain(chain.chainId)?.usualFinalityMs ?? UNKNOWN_FINALITY_MS
    const blocks = Math.min(BLOCKS.most, Math.max(BLOCKS.least, Math.ceil(usualMs / Math.max(1, blockMs))))
    return `confirmations: ${blocks} would wait about ${Math.round((blocks * blockMs) / 60_000)} min at the chain's present pace`
  },
  Effect.orElseSucceed(() => null),
)

/** Makes the step that raises or ends the fault after a poll. */
export const makeMissingTagReport = Effect.fnUntraced(function* (
  chain: Chain,
  confirmations: Confirmations,
  ledgers: Ledgers,
) {
  const setTrouble = yield* makeTrouble()
  let offer: string | null = null
  return Effect.fnUntraced(function* (head: number) {
    const { warning } = confirmations
    if (warning === null) return setTrouble(null)
    if (!ledgers.exist()) return setTrouble("finality_assumed", warning)
    offer ??= yield* offerAt(chain, head)
    setTrouble("finality_missing", offer === null ? warning : `${warning}; ${offer}`)
  })
})
