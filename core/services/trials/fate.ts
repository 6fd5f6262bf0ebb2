/*
 * Decides whether a block has left the chain, and its transaction with it. A wrong yes takes a customer's money, so every
 * node must answer, those that have the block's height must agree, and one must be on the fork that the network has read.
 */
import { Effect } from "effect"
import type { EventPlace } from "../../model/event-place.ts"
import type { SourceError } from "../../plugin/contract/error.ts"
import type { Anchor, Source } from "../../plugin/contract/source.ts"

export type Fate =
  /** `block` has the transaction now. It is null if no node serves that block yet. */
  | { readonly kind: "stands" | "mined_again"; readonly block: Anchor | null }
  | { readonly kind: "orphaned" | "other_chain" }
  | { readonly kind: "unsure"; readonly reason: string }

export const unsure = (reason: string) => ({ kind: "unsure", reason }) as const

/**
 * Asks all nodes of a source what has become of an event.
 *
 * @param end the newest block that the network has read
 * @param depth how many blocks must follow the one that has replaced an orphan's
 */
export const fateOn = Effect.fnUntraced(
  function* (
    source: Source<unknown>,
    end: Anchor | undefined,
    { primary, hash, transaction, chain }: EventPlace,
    depth = 0,
  ): Effect.fn.Return<Fate, SourceError> {
    if (source.askNodes === undefined || source.head === undefined)
      return unsure("its source cannot ask nodes about a block")
    const block = { primary, hash }
    const answers = yield* source.askNodes({ block, transaction, chain, end: end ?? block })
    if (answers === null) return { kind: "other_chain" }
    const hashes = new Set(answers.flatMap((one) => one.hash ?? []))
    if (hashes.size === 0) return unsure(`no node has reached block ${primary}; try again when one has`)
    if (hashes.size > 1) return unsure(`the nodes disagree about block ${primary}; try again when they agree`)
    if (end !== undefined && !answers.some(({ hasEnd }) => hasEnd))
      return unsure(
        `no node has the block ${end.primary} that the network has read, so they lag or serve another fork; try again once the network runs and has caught up`,
      )
    if (hashes.has(hash)) return { kind: "stands", block }
    if (answers.some(({ hasTransaction }) => hasTransaction))
      return { kind: "mined_again", block: answers.find(({ hasEnd, minedIn }) => hasEnd && minedIn)?.minedIn ?? null }
    if (end === undefined || end.primary < primary)
      return unsure(`the network has read no block from ${primary} on; try again when it has`)
    const { latest, staleness } = yield* source.head
    const behind = yield* staleness ?? Effect.succeed(null)
    if (behind !== null) return unsure(`the nodes lag behind the chain: ${behind}`)
    if (latest < primary + depth)
      return unsure(`the new block ${primary} lacks the action's confirmations; try again later`)
    return { kind: "orphaned" }
  },
  Effect.catch(({ reason }) =>
    Effect.succeed(unsure(`every node must answer, so mend or remove the one that fails: ${reason}`)),
  ),
)

/** A hash without what a ledger's database may have changed in it. */
const bare = (hash: string): string => hash.toLowerCase().replace(/^0x/, "")

/** What one node says of a block. `block` is that block, with its hash as the chain spells it. */
type FateByHash =
  | { readonly kind: "stands"; readonly block: Anchor }
  | { readonly kind: "replaced"; readonly block: Anchor }
  | ReturnType<typeof unsure>

/** Asks one node on the network's fork for the hash of a block. That cannot tell what has become of a replaced block's transactions. */
export const fateByHash = Effect.fnUntraced(
  function* (
    source: Source<unknown>,
    end: Anchor | undefined,
    { primary, hash }: Anchor,
  ): Effect.fn.Return<FateByHash, SourceError> {
    if (source.blockAt === undefined) return unsure("the source does not tell the hashes of blocks")
    if (end !== undefined && end.primary < primary) return unsure("the network has not read this block")
    const standing = (yield* source.blockAt(primary, end)).hash
    if (bare(standing) === bare(hash)) return { kind: "stands", block: { primary, hash: standing } }
    const spelled = standing.startsWith("0x") ? `0x${bare(hash)}` : hash.replace(/^0x/, "")
    return { kind: "replaced", block: { primary, hash: spelled } }
  },
  Effect.catch(({ reason }) => Effect.succeed(unsure(reason))),
)
