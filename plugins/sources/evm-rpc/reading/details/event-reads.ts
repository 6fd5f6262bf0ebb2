import { Effect } from "effect"
import type { FieldValue } from "../../../../../core/plugin/index.ts"
import type { Unread } from "../../selectors/reads/request.ts"
import type { Chain } from "../chain.ts"
import type { EventAnswer } from "../state/read-check.ts"
import { readState } from "../state/reader.ts"
import { byBlock, contractOf, type Draft, fieldAt } from "./draft.ts"

/** One stored answer per block holds the reads of all its events, as a list of request keys with their answers. */
const KEY = "event-reads"

const BLOCKS_AT_ONCE = 4

/** A read whose placeholder is absent in the event, or does not fit, has no request. Its value is null. */
const bind = (draft: Draft) =>
  draft.interest.reads!.map((read) => {
    const request = read.request((path) => (path === "address" ? contractOf(draft) : fieldAt(draft, path)))
    return { read, request: "problem" in request ? null : request }
  })

/** The stored answers of the drafts' blocks, by block hash. */
const load = Effect.fnUntraced(function* ({ answers }: Chain, drafts: ReadonlyArray<Draft>) {
  const rows = yield* answers.get([KEY], drafts[0]!.block.number, drafts.at(-1)!.block.number)
  const stored = new Map(rows.map(({ hash, value }) => [hash, value]))
  return (hash: string) => new Map<string, string | null>(JSON.parse(stored.get(hash) ?? "[]"))
})

/** Sets `reads` in events, which are in order. Nodes are asked only for what is not stored. */
export const addReads = Effect.fnUntraced(function* (chain: Chain, drafts: ReadonlyArray<Draft>) {
  if (drafts.length === 0) return
  const stored = yield* load(chain, drafts)
  const changed = new Map<string, { readonly primary: number; readonly known: Map<string, string | null> }>()
  const answered = new Map<Draft, Array<EventAnswer>>()

  const readBlock = Effect.fnUntraced(function* (ofBlock: ReadonlyArray<Draft>) {
    const { block } = ofBlock[0]!
    const known = changed.get(block.hash)?.known ?? stored(block.hash)
    const bound = ofBlock.map(bind)
    const requests = bound
      .flat()
      .flatMap(({ request }) => (request === null || known.has(request.key) ? [] : [request]))
    const { answers, unread } = yield* readState(chain.nodes, block, requests)
    for (const [key, answer] of answers) known.set(key, answer)
    if (answers.size > 0) changed.set(block.hash, { primary: block.number, known })
    const failed = new Map<Draft, Unread>()
    for (const [i, draft] of ofBlock.entries()) {
      const values: Record<string, FieldValue> = Object.create(null)
      draft.fields["reads"] = values
      answered.set(draft, [])
      for (const { read, request } of bound[i]!)
        if (request === null) values[read.name] = null
        else if (known.has(request.key)) {
          const answer = known.get(request.key)!
          values[read.name] = read.decode(answer)
          answered.get(draft)!.push({ cursor: draft.event.cursor, read, request, answer })
        } else failed.set(draft, unread.get(request.key)!)
    }
    return failed
  })

  const result = yield* Effect.result(
    Effect.forEach(byBlock(drafts), (ofBlock) => chain.retrying("reads", ofBlock, readBlock), {
      concurrency: BLOCKS_AT_ONCE,
      discard: true,
    }),
  )
  // The reads of another monitor may have added to a row meanwhile.
  const store = Effect.flatMap(load(chain, drafts), (current) =>
    chain.answers.put(
      Array.from(changed, ([hash, { primary, known }]) => {
        return { primary, hash, key: KEY, value: JSON.stringify([...new Map([...current(hash), ...known])]) }
      }),
    ),
  )
  // Also after a failure: the nodes may have dropped these blocks by the next attempt.
  if (changed.size > 0) yield* chain.storing.withPermit(store)
  for (const [interest, own] of Map.groupBy(drafts, (draft) => draft.interest))
    yield* chain.readCheck.noteEvents(
      interest,
      own.flatMap((draft) => answered.get(draft) ?? []),
    )
  yield* Effect.fromResult(result)
})
