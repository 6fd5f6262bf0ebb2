import { Effect } from "effect"
import type { Anchor, SourceRun } from "../../../../../core/plugin/index.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Header } from "../../wire/header.ts"
import { OMISSIONS } from "./confirmations.ts"
import type { Poll } from "./stride.ts"

type Tag = "safe" | "finalized"

/** The hashes of the emitted blocks. */
interface Emitted {
  readonly newest: Anchor | undefined
  readonly hashOf: (block: number) => string | undefined
}

/**
 * Tells the runtime how deep the emitted blocks are, for the sinks and actions that wait for confirmations. Unlike the
 * network's own `confirmations`, a tag that no node knows is never replaced by a number of blocks.
 */
export class DepthReports {
  readonly #chain: Chain
  readonly #run: Pick<SourceRun<unknown>, "waits" | "confirm">
  readonly #known: Emitted
  #isWanted = false
  /** For each wanted tag: its block in the last poll, and how many polls in a row have lacked one. */
  #tags = new Map<Tag, { readonly block: Header | null; readonly omissions: number }>()
  /** The last report with the newest emitted block at that time, and the newest of those that was confirmed, as JSON. */
  #reported = ""

  constructor(chain: Chain, run: Pick<SourceRun<unknown>, "waits" | "confirm">, known: Emitted) {
    this.#chain = chain
    this.#run = run
    this.#known = known
  }

  /** Asks the runtime what its sinks and actions wait for, and returns the tags that the next poll has to ask for. */
  tagsToAsk(): ReadonlyArray<Tag> {
    const waits = this.#run.waits?.() ?? []
    const tags = waits.filter((wait) => typeof wait === "string")
    this.#isWanted = waits.length > 0
    this.#tags = new Map(tags.map((tag) => [tag, this.#tags.get(tag) ?? { block: null, omissions: 0 }]))
    return tags
  }

  /** Notes the block that a poll has found for each wanted tag, and counts the polls that found none. */
  polled(blockOf: (tag: Tag) => Header | null): void {
    for (const [tag, { omissions }] of this.#tags) {
      const block = blockOf(tag)
      this.#tags.set(tag, { block, omissions: block === null ? omissions + 1 : 0 })
    }
  }

  /** The lowest block with a wanted tag, or null if the last poll found none. */
  get lowestTagged(): Header | null {
    const blocks = [...this.#tags.values()].flatMap(({ block }) => block ?? [])
    return blocks.toSorted((a, b) => a.number - b.number)[0] ?? null
  }

  /**
   * Reports the depth that a poll has found, if the emitted blocks are on the chain of that poll.
   *
   * @param last the last block that is emitted completely
   * @param isLinked whether blocks that were read with or after the poll have continued the emitted ones
   */
  readonly report = Effect.fnUntraced(function* (this: DepthReports, poll: Poll, last: number, isLinked: boolean) {
    if (!this.#isWanted) return
    // A node may report a false head, so only the blocks count that were read, and those that the network itself waited for.
    const latest = Math.min(poll.latest.number, last + poll.latest.number - poll.target)
    const tags = Array.from(this.#tags, ([tag, { block, omissions }]) => {
      const isOurs = block !== null && (this.#known.hashOf(block.number) ?? block.hash) === block.hash
      return [tag, isOurs ? block.number : omissions >= OMISSIONS ? null : undefined] as const
    })
    const depth = { latest, ...Object.fromEntries(tags.filter(([, block]) => block !== undefined)) }
    const report = JSON.stringify([depth, last, Math.min(last, poll.last)])
    if (report === this.#reported || !(isLinked || (yield* this.#isOnChainOf(poll)))) return
    this.#reported = report
    yield* this.#run.confirm?.(depth) ?? Effect.void
  })

  /** Whether the node of a poll has the newest emitted block. If it has another, the follower's next check finds the fork. */
  readonly #isOnChainOf = Effect.fnUntraced(function* (this: DepthReports, { by, latest }: Poll) {
    const { newest } = this.#known
    if (newest === undefined || newest.hash === latest.hash) return true
    const { headers } = yield* this.#chain.nodes.on(by, () => this.#chain.headersOn(by, [newest.primary]))
    return headers[0]?.hash === newest.hash
  })
}
