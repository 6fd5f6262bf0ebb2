import { Effect } from "effect"
import { isOwn, type StateAnswers, type StateRequest } from "../../selectors/reads/request.ts"
import type { Chain, Reading } from "../chain.ts"
import type { BlockId } from "./block-proof.ts"
import { readState } from "./reader.ts"

/** One stored answer per block holds the reads of all its events, as a list of request keys with their answers. */
const KEY = "event-reads"

/** The answers at one block, by the key of each request. */
export interface BlockReads {
  readonly block: BlockId
  readonly known: Map<string, string | null>
}

/** The stored answers of some blocks, by block hash. */
export const loadReads = Effect.fnUntraced(function* ({ answers }: Chain, from: number, to: number) {
  const stored = new Map((yield* answers.get([KEY], from, to)).map(({ hash, value }) => [hash, value]))
  return (hash: string) => new Map<string, string | null>(JSON.parse(stored.get(hash) ?? "[]"))
})

/** Adds to the stored answers. The reads of another monitor may have done so since they were loaded. */
export const storeReads = (chain: Chain, blocks: ReadonlyArray<BlockReads>): Effect.Effect<void> => {
  const numbers = blocks.map(({ block }) => block.number).toSorted((a, b) => a - b)
  if (numbers.length === 0) return Effect.void
  return Effect.flatMap(loadReads(chain, numbers[0]!, numbers.at(-1)!), (current) =>
    chain.answers.put(
      blocks.map(({ block: { number, hash }, known }) => {
        return { primary: number, hash, key: KEY, value: JSON.stringify([...new Map([...current(hash), ...known])]) }
      }),
    ),
  ).pipe(chain.storing.withPermits(1))
}

const readAndStore = Effect.fnUntraced(function* (chain: Chain, block: BlockId, requests: ReadonlyArray<StateRequest>) {
  const known = (yield* loadReads(chain, block.number, block.number))(block.hash)
  const open = requests.filter(({ key }) => !known.has(key))
  const own = yield* readState(chain.nodes, block, open.filter(isOwn))
  const others = yield* chain.peers.read(
    block,
    open.filter((request) => !isOwn(request)),
  )
  const answers = new Map([...known, ...own.answers, ...others.answers])
  if (others.wait === null) return { answers, unread: new Map([...own.unread, ...others.unread]) }
  // The nodes may have dropped this state by the end of the wait.
  if (answers.size > known.size) yield* storeReads(chain, [{ block, known: answers }])
  return yield* others.wait
})

/** Like `readState`, for requests on any network. If it fails with a `PeerWait`, it has stored the answers so far. */
export const readAnywhere = (
  chain: Chain,
  block: BlockId,
  requests: ReadonlyArray<StateRequest>,
): Reading<StateAnswers> =>
  requests.every(isOwn) ? readState(chain.nodes, block, requests) : readAndStore(chain, block, requests)
