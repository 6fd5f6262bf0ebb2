import { Effect } from "effect"
import type { RecordId, SourceError, SourceHead } from "../../../../../core/plugin/index.ts"
import { highestHead } from "../../../../shared/blocks/heads.ts"
import { stalenessOf } from "../../../../shared/json-rpc/old-head.ts"
import type { Config } from "../../config.ts"
import { fetchLatestHeader } from "../../reading/block-reads.ts"
import { blockTimeOf } from "../../reading/block-times.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Head } from "../../reading/head-read.ts"
import { unavailable } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { RECORDS } from "../../stored.ts"
import { nodeHeadOf } from "./local-or-public.ts"
import { proveHead } from "./proven-head.ts"

/** The depth that replaces a tag on chains that do not have it, in blocks. */
const DEPTH_OF = { safe: 32, finalized: 64 } as const

/** How many answers in a row must lack a tag before it counts as missing. One such answer proves nothing. */
export const OMISSIONS = 10

/** For how many polls, about two minutes, a node may accept a tag and have no block for it, as after a restart. */
const EMPTY_ANSWERS = 240

/** The key of the records that say which tags the chain is known to have. */
const KNOWN_TAGS = RECORDS.knownTag.key()

const provenHeadOf = Effect.fnUntraced(function* (chain: Chain, node: RpcNode) {
  const latest = yield* fetchLatestHeader(node)
  yield* proveHead(chain, node, latest)
  return latest.number
})

/** Asks once which blocks are confirmed. Nothing is delivered on this basis, so a missing tag is replaced at once. */
export const readConfirmedHead = (
  chain: Chain,
  wanted: Config["confirmations"],
): Effect.Effect<SourceHead, SourceError> =>
  Effect.gen(function* () {
    const { nodes } = chain
    const head = yield* chain.tagged(typeof wanted === "number" ? [] : [wanted])
    const latest =
      nodes.list.length === 1 ? head.latest.number : yield* highestHead(nodes, (node) => provenHeadOf(chain, node))
    // A scan asks the preferred node, so that must have the confirmed blocks.
    const served = Math.min(latest, head.latest.number)
    const confirmed =
      typeof wanted === "number"
        ? served - wanted
        : Math.min(served, head.others[0]?.number ?? served - DEPTH_OF[wanted])
    const headerOfLatest = latest === head.latest.number ? Effect.succeed([head.latest]) : chain.headers(latest, latest)
    const staleness = headerOfLatest.pipe(
      Effect.orElseSucceed(() => [head.latest]),
      Effect.flatMap(([header]) => stalenessOf(nodeHeadOf(chain.chainId, head.by, header!))),
    )
    return { latest, confirmed, staleness }
  }).pipe(Effect.catchTag("RpcFailure", unavailable))

/**
 * Which blocks are confirmed. A tag is replaced by a depth only if no node ever reported it, in this run or an earlier one.
 * While a known tag is missing, the newest confirmed block stays where it is. So it does while the feed is a ledger, because
 * nothing can hold back what the feed gets.
 */
export class Confirmations {
  readonly #wanted: Config["confirmations"]
  readonly #nodes: Nodes
  readonly #record: (record: RecordId) => Effect.Effect<void>
  readonly #isFeedLedger: () => boolean
  #isKnown: boolean
  #usesDepth = false
  #omissions = 0
  #tagged = -1
  /** The time of the newest block that had the tag, in ms. */
  taggedTime: number | null = null

  /** @param record stores a record for later runs, which get it in `records` */
  constructor(
    wanted: Config["confirmations"],
    nodes: Nodes,
    records: ReadonlyArray<RecordId>,
    record: (record: RecordId) => Effect.Effect<void>,
    isFeedLedger: () => boolean = () => false,
  ) {
    this.#isFeedLedger = isFeedLedger
    this.#wanted = wanted
    this.#nodes = nodes
    this.#record = record
    this.#isKnown = records.some(({ key, value }) => key === KNOWN_TAGS && value === wanted)
  }

  /** The tags that a poll has to ask for. */
  get tags(): ReadonlyArray<string> {
    return typeof this.#wanted === "number" ? [] : [this.#wanted]
  }

  /** Whether the tag is missing and it is too early to know why. */
  get isUndecided(): boolean {
    return this.#omissions > 0 && !this.#usesDepth && this.#omissions < (this.#isKnown ? OMISSIONS : EMPTY_ANSWERS)
  }

  /** Why no further block is confirmed; null if nothing is wrong. */
  get error(): string | null {
    if (this.#omissions < OMISSIONS || this.#usesDepth) return null
    const lacking = this.#nodes.list.filter(({ knowsTags }) => !knowsTags).map(({ client }) => client.label)
    const what = `${lacking.join(", ")} does not report the ${this.#wanted} block`
    const remedy = "Add a node that does to urls, or set confirmations to a number"
    return this.#isKnown
      ? `${what} any more; waiting until a node does. ${remedy}`
      : `${what}; waiting until it is clear whether any node does. ${remedy}`
  }

  /** Whether no node has the tag, so that a depth replaces it. */
  get isAssumed(): boolean {
    return this.#usesDepth
  }

  /** Says which depth replaces the tag; null if none does. It can be far from final: Arbitrum makes 64 blocks in 16 s. */
  get warning(): string | null {
    const wanted = this.#wanted
    if (!this.#usesDepth || typeof wanted === "number") return null
    const instead = this.#isFeedLedger()
      ? "no block is read, because the feed is a ledger"
      : `${DEPTH_OF[wanted]} confirmations are used instead, except for ledgers`
    return `no node knows the ${wanted} block; ${instead}`
  }

  /** The newest confirmed block after a poll. */
  readonly newest = Effect.fnUntraced(function* (
    this: Confirmations,
    { latest, others: [tagged], rejectsTags }: Head,
  ): Effect.fn.Return<number> {
    const wanted = this.#wanted
    // Computed for each poll, so that a false head has no effect once the node stops reporting it.
    if (typeof wanted === "number") return latest.number - wanted
    // A tag above the head may have come with a false head. If 500 were kept at head 10, each new block would count at once.
    if (this.#tagged > latest.number) this.#tagged = -1
    if (tagged) {
      if (!this.#isKnown) yield* this.#record({ key: KNOWN_TAGS, value: wanted })
      this.#isKnown = true
      this.#usesDepth = false
      this.#omissions = 0
      if (tagged.number >= this.#tagged) this.taggedTime = blockTimeOf(tagged).time
      this.#tagged = Math.max(this.#tagged, Math.min(tagged.number, latest.number))
    } else if (
      ++this.#omissions >= (rejectsTags ? OMISSIONS : EMPTY_ANSWERS) &&
      !this.#usesDepth &&
      this.#isUnknownToAll
    ) {
      this.#usesDepth = true
      yield* Effect.logWarning(this.warning)
    }
    return this.#usesDepth && !this.#isFeedLedger() ? latest.number - DEPTH_OF[wanted] : this.#tagged
  })

  get #isUnknownToAll(): boolean {
    return !this.#isKnown && this.#nodes.list.every(({ knowsTags }) => !knowsTags)
  }
}
