/*
 * Adds up what the calls of one queue take from each holding, so that a drain cannot stay below the limit by being split.
 *
 * One call pages for the total: of three payments of 33 % and a payroll of 8 %, that is the first payment. Calls that page by
 * themselves are left out, or a drain would make the payroll beside it page too.
 */
import { BigInt as BigInts, Effect } from "effect"
import type { Chain } from "../reading/chain.ts"
import { COIN } from "../routing/holdings.ts"
import { balancesAt, type Guarded } from "./judge.ts"
import type { FundsGuard } from "./judging/guarded.ts"
import { judgePayment } from "./judging/losses.ts"
import type { Entry } from "./listing.ts"
import { TimeLimits } from "./time-limits.ts"
import type { QueueBlock } from "./waiting-call.ts"

/** What a call takes from a holding. */
interface Part {
  readonly entry: Entry
  readonly amount: bigint
}

const partOf = ({ holding }: FundsGuard, entry: Entry): ReadonlyArray<Part> => {
  const { call, judgement } = entry
  // Its payments are those of the calls that it runs, which are counted where they wait.
  if (call.details.runs_announced === true) return []
  const own = judgement?.verdict.findings.filter(({ kind }) => kind !== "total") ?? []
  if (call.ended !== null || call.pages !== "if_harmful" || own.some(({ harmful }) => harmful)) return []
  const loss = own.find(
    ({ kind, address, token, name }) =>
      kind === "loss" && name === null && address === holding?.holder && (token ?? COIN) === holding.asset,
  )
  return loss === undefined ? [] : [{ entry, amount: BigInt(loss.amount!) }]
}

/** The calls that take from a holding, the largest first. Of a Safe's rivals for one nonce, only the largest counts. */
const partsOf = (guard: FundsGuard, entries: ReadonlyArray<Entry>): ReadonlyArray<Part> => {
  const parts = entries.flatMap((entry) => partOf(guard, entry)).toSorted((a, b) => Number(b.amount - a.amount))
  const turnOf = ({ entry: { call } }: Part) => (call.execution.by === "owners" ? call.execution.terms.nonce : call.id)
  return Array.from(Map.groupBy(parts, turnOf).values(), ([largest]) => largest!)
}

/** Lets a call page for each holding whose total would page. A total whose balance is not read waits for the next judgement. */
export const withTotals = Effect.fnUntraced(function* (
  chain: Chain,
  block: QueueBlock,
  { funds }: Guarded,
  entries: ReadonlyArray<Entry>,
) {
  const shared = funds
    .map((guard) => ({ guard, parts: partsOf(guard, entries) }))
    .filter(({ parts }) => parts.length > 1)
  if (shared.length === 0) return entries
  const requests = shared.flatMap(({ guard }) => guard.reads.map(({ request }) => request))
  const read = Effect.timeout(balancesAt(chain, block, requests), (yield* TimeLimits).detailsMs)
  const answers = yield* Effect.orElseSucceed(read, () => new Map())
  const paging = new Map<Entry, Entry>()
  for (const { guard, parts } of shared) {
    const total = judgePayment(guard, BigInts.sumAll(parts.map(({ amount }) => amount)), block, answers)
    if (total === null || !total.harmful || total.percent === null) continue
    const { entry } = parts.find((part) => part.entry.pages) ?? parts[0]!
    const { verdict } = entry.judgement!
    const findings = [{ ...total, kind: "total" as const }, ...verdict.findings.filter(({ kind }) => kind !== "total")]
    paging.set(entry, {
      ...entry,
      judgement: { ...entry.judgement!, verdict: { ...verdict, harmful: true, findings } },
      pages: true,
      isChanged: entry.isChanged || !(entry.isNew || entry.pages),
    })
  }
  return entries.map((entry) => paging.get(entry) ?? entry)
})
