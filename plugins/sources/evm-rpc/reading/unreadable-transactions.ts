import { Effect } from "effect"
import type { Skipped, SourceBatch } from "../../../../core/plugin/index.ts"
import type { Routing } from "../routing/routing.ts"
import type { Block } from "./blocks.ts"

const REASON =
  "a transaction has a type whose calls or outcome this release cannot read (the log names it), so its calls and payments may be missing; upgrade blockwatcher"

/** Reports the blocks with an unreadable transaction as skipped, for each interest in calls, transactions or payments. */
export const withUnreadableReported = Effect.fnUntraced(function* (
  batch: SourceBatch,
  { transactionInterests }: Routing,
  blocks: ReadonlyArray<Block>,
): Effect.fn.Return<SourceBatch> {
  const skipped: Array<Skipped> = []
  for (const { header, unreadable = [] } of blocks) {
    if (unreadable.length === 0) continue
    const { number } = header
    yield* Effect.logWarning(
      `skipped unreadable transactions of block ${number}: ${[...new Set(unreadable)].join(", ")}`,
    )
    for (const interest of transactionInterests)
      skipped.push({ interest, from: number, to: number, count: 1, reason: REASON })
  }
  return skipped.length === 0 ? batch : { ...batch, skipped: [...(batch.skipped ?? []), ...skipped] }
})
