import { Effect } from "effect"
import type { FieldValue } from "../../../../../core/plugin/index.ts"
import { isComputed, isDirect, type StateAnswers, type Unread } from "../../selectors/reads/request.ts"
import type { Chain } from "../chain.ts"
import { readFunctions } from "../functions/values.ts"
import type { EventAnswer } from "../state/read-check.ts"
import { readState } from "../state/reader.ts"
import { type BlockReads, loadReads, storeReads } from "../state/stored-reads.ts"
import { byBlock, type Draft, placeholderOf } from "./draft.ts"

const BLOCKS_AT_ONCE = 4

/**
 * Pairs each read of an event with its request. A read whose placeholder is absent in the event, or does not fit, has
 * none, and its value is null.
 */
const bind = (draft: Draft) =>
  draft.interest.reads!.map((read) => {
    const request = read.request((path) => placeholderOf(draft, path))
    return { read, request: "problem" in request ? null : request }
  })

type Bound = ReturnType<typeof bind>

/** Builds an event's field `reads` from the known answers. It leaves out the reads that have no answer yet. */
const valuesOf = (bound: Bound, known: BlockReads["known"], unread: StateAnswers["unread"]): FieldValue => {
  const values: Record<string, FieldValue> = Object.create(null)
  for (const { read, request } of bound)
    if (request === null) values[read.name] = null
    else if (known.has(request.key)) values[read.name] = read.decode(known.get(request.key)!)
    else if (read.isOptional && unread.has(request.key)) values[read.name] = null
  return values
}

/** Sets `reads` in events, which are in order. Nodes are asked only for what is not stored. */
export const addReads = Effect.fnUntraced(function* (chain: Chain, drafts: ReadonlyArray<Draft>) {
  if (drafts.length === 0) return
  const stored = yield* loadReads(chain, drafts[0]!.block.number, drafts.at(-1)!.block.number)
  const changed = new Map<string, BlockReads>()
  const answered = new Map<Draft, Array<EventAnswer>>()

  const readBlock = Effect.fnUntraced(function* (ofBlock: ReadonlyArray<Draft>) {
    const { block } = ofBlock[0]!
    const known = changed.get(block.hash)?.known ?? stored(block.hash)
    const bound = ofBlock.map(bind)
    const unread = new Map<string, Unread>()
    const note = (state: StateAnswers) => {
      for (const [key, answer] of state.answers) known.set(key, answer)
      for (const [key, why] of state.unread) unread.set(key, why)
      if (state.answers.size > 0) changed.set(block.hash, { block, known })
      for (const [i, draft] of ofBlock.entries()) draft.fields["reads"] = valuesOf(bound[i]!, known, unread)
    }
    const missing = (reads: Bound) =>
      reads.flatMap(({ read, request }) =>
        request === null || known.has(request.key) || (read.isOptional && unread.has(request.key)) ? [] : [request],
      )
    // An event that the answers so far rule out runs no function, and neither asks another network nor waits for it.
    const stillNeeded = () =>
      ofBlock.flatMap(({ interest, fields }, i) => {
        const requests = missing(bound[i]!)
        return requests.length > 0 && !requests.some(isDirect) && interest.mayMatch(fields) ? requests : []
      })
    note(yield* readState(chain.nodes, block, bound.flatMap(missing).filter(isDirect)))
    // Before other networks, because the nodes may have dropped this block's state by the end of that wait.
    const computed = stillNeeded().filter(isComputed)
    if (computed.length > 0) note(yield* readFunctions(chain, block, computed))
    // A value that another monitor has stored also shows that the function works again.
    if (ofBlock.some(({ interest }) => interest.reads!.some(isComputed))) {
      const outcomes = ofBlock.flatMap(({ interest }, i) =>
        bound[i]!.flatMap(({ read, request }) =>
          request !== null && (known.has(request.key) || unread.has(request.key))
            ? [{ interest, read, why: unread.get(request.key) }]
            : [],
        ),
      )
      yield* chain.readCheck.noteRuns(outcomes)
    }
    const elsewhere = stillNeeded().filter((request) => !isComputed(request))
    if (elsewhere.length > 0) {
      const { wait, ...state } = yield* chain.peers.read(block, elsewhere)
      note(state)
      if (wait !== null) return yield* wait
    }
    const failed = new Map<Draft, Unread>()
    for (const [i, draft] of ofBlock.entries()) {
      answered.set(draft, [])
      for (const { read, request } of bound[i]!)
        if (request === null) continue
        else if (known.has(request.key))
          answered.get(draft)!.push({ cursor: draft.event.cursor, read, request, answer: known.get(request.key)! })
        else if (unread.has(request.key) && !read.isOptional) failed.set(draft, unread.get(request.key)!)
    }
    return failed
  })

  const result = yield* Effect.result(
    Effect.forEach(byBlock(drafts), (ofBlock) => chain.retrying("reads", ofBlock, readBlock), {
      concurrency: BLOCKS_AT_ONCE,
      discard: true,
    }),
  )
  // Also after a failure: the nodes may have dropped these blocks by the next attempt.
  yield* storeReads(chain, [...changed.values()])
  for (const [interest, own] of Map.groupBy(drafts, (draft) => draft.interest))
    yield* chain.readCheck.noteEvents(
      interest,
      own.flatMap((draft) => answered.get(draft) ?? []),
    )
  yield* Effect.fromResult(result)
})
