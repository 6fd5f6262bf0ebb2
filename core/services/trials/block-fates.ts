import { Effect } from "effect"
import { type Conflict, NotFound } from "../../definitions/error.ts"
import { unobserved } from "../../history/backtest/run.ts"
import type { SourceError } from "../../plugin/contract/error.ts"
import type { Anchor, Source } from "../../plugin/contract/source.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { fateOn } from "./fate.ts"

/** Whether a block is on the fork that its network follows, or why the nodes cannot tell. */
export type BlockFate =
  | { readonly stands: boolean; readonly reason: null }
  | { readonly stands: null; readonly reason: string }

export type BlockFates = (
  network: string,
  blocks: ReadonlyArray<Anchor>,
) => Effect.Effect<ReadonlyArray<BlockFate>, Conflict | NotFound | SourceError | StorageError>

const unsure = (reason: string): BlockFate => ({ stands: null, reason })

/** A hash without what a ledger's database may have changed in it. */
const bare = (hash: string): string => hash.toLowerCase().replace(/^0x/, "")

/** One node on the network's fork shows that a block stands. That it has left needs all nodes, if the source can ask them. */
const fateOf = Effect.fnUntraced(
  function* (
    source: Source<unknown>,
    end: Anchor | undefined,
    { primary, hash }: Anchor,
  ): Effect.fn.Return<BlockFate, SourceError> {
    if (source.blockAt === undefined) return unsure("the source does not tell the hashes of blocks")
    if (end !== undefined && end.primary < primary) return unsure("the network has not read this block")
    const standing = (yield* source.blockAt(primary, end)).hash
    if (bare(standing) === bare(hash)) return { stands: true, reason: null }
    if (source.askNodes === undefined) return { stands: false, reason: null }
    const spelled = standing.startsWith("0x") ? `0x${bare(hash)}` : hash.replace(/^0x/, "")
    const fate = yield* fateOn(source, end, { primary, hash: spelled, transaction: null, chain: null })
    return fate.kind === "unsure" ? unsure(fate.reason) : { stands: fate.kind === "stands", reason: null }
  },
  Effect.catch(({ reason }) => Effect.succeed(unsure(reason))),
)

export const makeBlockFates = Effect.fnUntraced(function* (): Effect.fn.Return<BlockFates, never, Engine | Storage> {
  const { catalog, secondarySources } = yield* Engine
  const storage = yield* Storage
  return (id, blocks) =>
    Effect.gen(function* () {
      const network = catalog.networks.get(id)?.definition
      if (network === undefined) return yield* new NotFound({ resource: `network "${id}"` })
      const source = yield* secondarySources.build(network)
      const [end] = yield* storage.anchors(id, Number.MAX_SAFE_INTEGER, 1)
      return yield* Effect.forEach(blocks, (block) => fateOf(source, end, block), { concurrency: 4 })
    }).pipe(Effect.scoped, unobserved)
})
