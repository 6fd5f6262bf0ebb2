import { Effect } from "effect"
import type { FieldValue } from "../../../../../core/model/fields.ts"
import type { StoredAnswer } from "../../../../../core/plugin/answers.ts"
import type { Chain } from "../chain.ts"
import { readState } from "../state/reader.ts"
import type { Unread } from "../../selectors/reads/request.ts"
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

/** Sets `reads` in events, which are in order. Nodes are asked only for what is not stored. */
export const addReads = Effect.fnUntraced(function* (chain: Chain, drafts: ReadonlyArray<Draft>) {
  if (drafts.length === 0) return
  const rows = yield* chain.answers.get([KEY], drafts[0]!.block.number, drafts.at(-1)!.block.number)
  const stored = new Map(rows.map(({ hash, value }) => [hash, value]))
  const changed = new Map<string, StoredAnswer>()

  const readBlock = Effect.fnUntraced(function* (ofBlock: ReadonlyArray<Draft>) {
    const { block } = ofBlock[0]!
    const known = new Map<string, string | null>(
      JSON.parse(changed.get(block.hash)?.value ?? stored.get(block.hash) ?? "[]"),
    )
    const bound = ofBlock.map(bind)
    const requests = bound
      .flat()
      .flatMap(({ request }) => (request === null || known.has(request.key) ? [] : [request]))
    const { answers, unread } = yield* readState(chain.nodes, block, requests)
    for (const [key, answer] of answers) known.set(key, answer)
    if (answers.size > 0)
      changed.set(block.hash, { primary: block.number, hash: block.hash, key: KEY, value: JSON.stringify([...known]) })
    const failed = new Map<Draft, Unread>()
    for (const [i, draft] of ofBlock.entries()) {
      const values: Record<string, FieldValue> = Object.create(null)
      draft.fields["reads"] = values
      for (const { read, request } of bound[i]!)
        if (request === null) values[read.name] = null
        else if (known.has(request.key)) values[read.name] = read.decode(known.get(request.key)!)
        else failed.set(draft, unread.get(request.key)!)
    }
    return failed
  })

  const result = yield* Effect.result(
    Effect.forEach(byBlock(drafts), (ofBlock) => chain.retrying("reads", ofBlock, readBlock(ofBlock)), {
      concurrency: BLOCKS_AT_ONCE,
      discard: true,
    }),
  )
  // Also after a failure: the nodes may have dropped these blocks by the next attempt.
  if (changed.size > 0) yield* chain.answers.put([...changed.values()])
  yield* Effect.fromResult(result)
})
