import { Effect } from "effect"
import { ANSWERS } from "../../stored.ts"
import type { Chain } from "../chain.ts"
import type { BlockId } from "./block-proof.ts"

const KEY = ANSWERS.eventReads.key()

/** The answers at one block, by the key of each request. */
export interface BlockReads {
  readonly block: BlockId
  readonly known: Map<string, string | null>
}

const parse = (row: string): BlockReads["known"] => new Map(ANSWERS.eventReads.decode(row))

/** The stored answers of some blocks, by block hash. */
export const loadReads = Effect.fnUntraced(function* ({ answers }: Chain, from: number, to: number) {
  const stored = new Map((yield* answers.get([KEY], from, to)).map(({ hash, value }) => [hash, value]))
  return (hash: string) => parse(stored.get(hash) ?? "[]")
})

/** Adds to the stored answers. The reads of another monitor may have done so since they were loaded. */
export const storeReads = (chain: Chain, blocks: ReadonlyArray<BlockReads>): Effect.Effect<void> => {
  const numbers = blocks.map(({ block }) => block.number).toSorted((a, b) => a - b)
  if (numbers.length === 0) return Effect.void
  return Effect.flatMap(loadReads(chain, numbers[0]!, numbers.at(-1)!), (current) =>
    chain.answers.put(
      blocks.map(({ block: { number, hash }, known }) => {
        const value = ANSWERS.eventReads.encode([...new Map([...current(hash), ...known])])
        return { primary: number, hash, key: KEY, value }
      }),
    ),
  ).pipe(chain.storing.withPermits(1))
}

/** The keys that have an answer at any of these blocks. */
export const storedKeys = ({ answers }: Chain, from: number, to: number): Effect.Effect<ReadonlySet<string>> =>
  Effect.map(answers.get([KEY], from, to), (rows) => new Set(rows.flatMap(({ value }) => [...parse(value).keys()])))
