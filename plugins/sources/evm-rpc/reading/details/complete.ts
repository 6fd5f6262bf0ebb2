import { Effect } from "effect"
import { compareCursors, type SourceBatch, type SourceEvent } from "../../../../../core/plugin/index.ts"
import type { Details } from "../../routing/routing.ts"
import type { Unread } from "../../selectors/reads/request.ts"
import { PERMIT2_EVENTS } from "../../wire/approvals.ts"
import type { Block } from "../blocks.ts"
import type { Chain, Reading } from "../chain.ts"
import { addCalls, isExecution } from "./calls.ts"
import { argumentsOf, contractOf, type Draft, draftOf, eventOf } from "./draft.ts"
import { addLogs, limitRepeatedLogs } from "./event-logs.ts"
import { addReads } from "./event-reads.ts"
import { NO_TOKEN } from "./tokens.ts"
import { addTransactions } from "./transactions.ts"

/**
 * Adds the fields of `include`, `logs` and `reads` to a batch's events, and drops those that cannot match whatever they say.
 *
 * @param blocks those that were fetched for the batch
 */
export const withDetails = <Batch extends Pick<SourceBatch, "events">>(
  chain: Chain,
  details: Details,
  batch: Batch,
  blocks: ReadonlyArray<Block> = [],
): Reading<Batch> =>
  details.size === 0
    ? Effect.succeed(batch)
    : Effect.map(complete(chain, details, batch.events, blocks), (found) => ({ ...batch, ...found }))

const mayMatch = ({ interest, fields }: Draft): boolean => interest.mayMatch(fields)

const including = (drafts: ReadonlyArray<Draft>, ...names: ReadonlyArray<string>) =>
  drafts.filter(({ interest }) => interest.include.some((name) => names.includes(name)))

const complete = Effect.fnUntraced(function* (
  chain: Chain,
  details: Details,
  events: ReadonlyArray<SourceEvent>,
  blocks: ReadonlyArray<Block>,
) {
  const ruledOut: Array<SourceEvent> = []
  const parts = events.flatMap((event) => split(event, details, ruledOut))
  const stays = (draft: Draft) => {
    if (mayMatch(draft)) return !chain.defers(draft)
    ruledOut.push(eventOf(draft))
    return false
  }
  let drafts = parts.filter(isDraft).filter((draft) => !chain.defers(draft))
  // Each step can drop events, which saves requests in the next. Tokens are mostly cached, and reads can refer to
  // all other fields.
  const ofTokens = including(drafts, "token")
  if (ofTokens.length > 0) yield* chain.retrying("token", ofTokens, (some) => addTokens(chain, some))
  drafts = drafts.filter(stays)
  const executions = including(drafts, "calls").filter(isExecution)
  const sent = new Set([...including(drafts, "transaction", "gas"), ...executions])
  yield* addTransactions(
    chain,
    drafts.filter((draft) => sent.has(draft)),
    blocks,
  )
  drafts = drafts.filter(stays)
  yield* addCalls(chain, including(drafts, "calls"))
  drafts = drafts.filter(stays)
  yield* addLogs(
    chain,
    drafts.filter(({ interest }) => interest.logs !== null),
  )
  drafts = drafts.filter(stays)
  yield* addReads(
    chain,
    drafts.filter(({ interest }) => interest.reads !== null),
  )
  const kept = new Set(drafts.filter(stays))
  limitRepeatedLogs(kept)
  return {
    events: parts.flatMap((part) => (!isDraft(part) ? [part] : kept.has(part) ? [eventOf(part)] : [])),
    ...(ruledOut.length > 0 && { ruledOut: ruledOut.toSorted((a, b) => compareCursors(a.cursor, b.cursor)) }),
  }
})

const isDraft = (part: SourceEvent | Draft): part is Draft => "interest" in part

/** One event for the interests without details, and a draft for each of the others that is not `ruledOut`. */
const split = (
  event: SourceEvent,
  interests: Details,
  ruledOut: Array<SourceEvent>,
): ReadonlyArray<SourceEvent | Draft> => {
  if (!event.interests.some((id) => interests.has(id))) return [event]
  try {
    const fields = event.fields()
    const { cursor, index, time } = event
    const only = (ids: ReadonlyArray<string>) => ({ cursor, index, time, interests: ids, fields: () => fields })
    const drafts = event.interests.flatMap((id) => {
      const interest = interests.get(id)
      if (interest?.mayMatch(fields)) return [draftOf(event, interest, fields)]
      if (interest !== undefined) ruledOut.push(only([id]))
      return []
    })
    const plain = event.interests.filter((id) => !interests.has(id))
    return plain.length === 0 ? drafts : [only(plain), ...drafts]
  } catch {
    // It does not decode. The pipeline counts and reports that.
    return [event]
  }
}

/** The token that an event is about: its contract, or for an approval of Permit2 the token that it names. */
const tokenOf = (draft: Draft): string | null =>
  PERMIT2_EVENTS.includes(draft.fields["signature"] as string) ? (argumentsOf(draft)[1] as string) : contractOf(draft)

const addTokens = Effect.fnUntraced(function* (chain: Chain, drafts: ReadonlyArray<Draft>) {
  const addresses = new Set(drafts.flatMap((draft) => tokenOf(draft) ?? []))
  const { tokens, unread } = yield* chain.tokens.read(addresses, drafts.at(-1)!.block)
  const failed = new Map<Draft, Unread>()
  for (const draft of drafts) {
    const address = tokenOf(draft)
    draft.fields["token"] = address === null ? NO_TOKEN : (tokens.get(address) ?? {})
    if (address !== null && unread.has(address)) failed.set(draft, unread.get(address)!)
  }
  return failed
})
