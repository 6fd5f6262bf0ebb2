import { Effect, Stream } from "effect"
import { type Answers, noAnswers, type Source, type SourceRecord } from "../../../../core/plugin/index.ts"
import { followBlocks } from "../../../shared/blocks/follow.ts"
import { recheckBlocks, scanBlocks } from "../../../shared/blocks/scan.ts"
import type { ChainReader } from "../reader.ts"
import type { Selector } from "../selector.ts"
import { CoinBook } from "./book.ts"
import { SpendFinder } from "./finder.ts"
import { BookKeeper } from "./keeper.ts"
import { Lookups } from "./lookups.ts"
import { Watched } from "./watched.ts"

/** The reads of a source, with spends among their events. Without a selector `spend`, they ask and store nothing more. */
export const readsWithSpends = (
  reader: ChainReader,
  pollIntervalMs: number,
): Required<Pick<Source<Selector>, "run" | "scan" | "recheck">> => {
  const lookups = new Lookups(reader, new Watched(reader.chain))

  /** Makes a chain for reading past blocks. It has a book of its own, which is not stored. */
  const pastChain = (request: { from: number; records?: ReadonlyArray<SourceRecord>; answers?: Answers }) => {
    const book = new CoinBook(request.records ?? [], request.from)
    return new SpendFinder(lookups, book, request.answers ?? noAnswers).chain((blocks) => {
      for (const { created } of blocks) for (const coin of created) book.add(coin)
      book.takeChanges()
    })
  }

  return {
    run: Effect.fnUntraced(function* (run) {
      const keeper = new BookKeeper(lookups, run, yield* Effect.scope)
      return yield* followBlocks(reader.nodes, keeper.chain, pollIntervalMs, keeper.run)
    }, Effect.scoped),
    scan: (range) => Stream.suspend(() => scanBlocks(pastChain(range), range)),
    recheck: (request) => Stream.suspend(() => recheckBlocks(pastChain(request), request)),
  }
}
