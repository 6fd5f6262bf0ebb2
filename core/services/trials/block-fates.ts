import { Effect } from "effect"
import { NotFound } from "../../definitions/error.ts"
import { unobserved } from "../../history/backtest/run.ts"
import type { SourceError } from "../../plugin/contract/error.ts"
import type { Anchor, Source } from "../../plugin/contract/source.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"

/** Whether a block is on the fork that its network follows, or why the nodes cannot tell. */
export type BlockFate =
  | { readonly stands: boolean; readonly reason: null }
  | { readonly stands: null; readonly reason: string }

export type BlockFates = (
  network: string,
  blocks: ReadonlyArray<Anchor>,
) => Effect.Effect<ReadonlyArray<BlockFate>, NotFound | SourceError | StorageError>

const unsure = (reason: string) => Effect.succeed<BlockFate>({ stands: null, reason })

/** A hash without what a ledger's database may have changed in it. */
const bare = (hash: string): string => hash.toLowerCase().replace(/^0x/, "")

const fateOf = ({ blockAt }: Source<unknown>, end: Anchor | undefined, { primary, hash }: Anchor) => {
  if (blockAt === undefined) return unsure("the source does not tell the hashes of blocks")
  if (end === undefined || end.primary < primary) return unsure("the network has not read this block")
  return Effect.matchEffect(blockAt(primary, end), {
    onFailure: ({ reason }) => unsure(reason),
    onSuccess: (block) => Effect.succeed<BlockFate>({ stands: bare(block.hash) === bare(hash), reason: null }),
  })
}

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
