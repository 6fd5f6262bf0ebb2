/*
 * Compares a ledger with the chain. One backtest reads the range with every address that was ever listed. A difference
 * is reported only if no delivery on its way explains it, and a second reading after the grace period confirms it.
 * That reading uses receipts. Only a list's change with `afterHead` keeps its boundary in the backtest.
 */
import { Console, Effect } from "effect"
import { counted } from "../../../../core/base/for-server.ts"
import type { Address } from "../../client/ask.ts"
import type { CommandFailed } from "../../client/command-failed.ts"
import { scan } from "./chain.ts"
import { compare } from "./compare.ts"
import { confirmPayments } from "./confirm.ts"
import { markEarlyPayments } from "./early-payments.ts"
import { readApplied, readRows, withKnownIds } from "./ledger.ts"
import { refuseMisreadRows } from "./misread.ts"
import type { Payment } from "./pairing.ts"
import type { Report, Request } from "./report.ts"
import { readAgain } from "./second-reading.ts"
import { readSetting } from "./setting.ts"
import { summarise } from "./summary.ts"
import { differs, IN_FLIGHT, type Judged } from "./verdict.ts"

const keyOf = ({ id, matches }: Payment) => `${id} ${matches[0]?.match}`

/**
 * Counts as in flight what has changed between two comparisons, because it has had no grace period: an entry that was
 * made meanwhile, and a payment that was reverted or still on its way.
 */
const withoutNewDifferences = (before: ReadonlyArray<Judged>, after: ReadonlyArray<Judged>): ReadonlyArray<Judged> => {
  const entries = new Set(before.map(({ entry }) => entry?.id))
  const sound = new Set(before.flatMap((one) => (one.payment && !differs(one) ? [keyOf(one.payment)] : [])))
  const isNew = ({ payment, entry }: Judged) =>
    payment === undefined ? !entries.has(entry!.id) : entry === undefined && sound.has(keyOf(payment))
  return after.map((one) => (differs(one) && isNew(one) ? { ...one, verdict: IN_FLIGHT } : one))
}

export const reconcileLedger = Effect.fnUntraced(function* (
  server: Address,
  request: Request,
): Effect.fn.Return<Report, CommandFailed> {
  const { range, receipts, strict, graceMs } = request
  const setting = yield* readSetting(server, request)
  const written = yield* readRows(setting)
  const applied = yield* readApplied(setting)
  // A credit can only be checked with its payload.
  const booked = new Set(receipts || strict ? [] : (written ?? applied)!.entries.map(({ id }) => id))
  const first = yield* scan(setting, range, "EVER", receipts, booked)
  const rows = withKnownIds(written, [...first.found, ...(applied?.entries ?? []).map(({ facts }) => facts!)])
  // The ledger was read first. So an entry after the head shows that a node lags, or that the chain has become shorter.
  const open = (range.to ?? range.until) === undefined ? (rows ?? applied)!.entries : []
  const to = open.reduce(
    (last, { block, facts }) => (facts && facts.network !== request.network ? last : Math.max(last, block ?? last)),
    first.to,
  )
  const sides = { rows, range: first, booked: { from: first.from, to } }
  const before = yield* compare(setting, {
    ...sides,
    applied,
    chain: { found: first.found, hidden: new Map(), doubt: "the blocks beside the range are not read yet" },
  })
  const differences = before.judged.filter(differs)
  if (differences.length === 0)
    return summarise(setting, first, { ...before, judged: yield* confirmPayments(setting, before.judged) })

  if (graceMs > 0) {
    yield* Console.error(
      `Checking ${counted(differences.length, "difference")} again in ${graceMs / 1000} s (--grace).`,
    )
    yield* Effect.sleep(graceMs)
  }
  const chain = yield* readAgain(setting, first, differences)
  const after = yield* compare(setting, { ...sides, chain, applied: yield* readApplied(setting) })
  const settled = withoutNewDifferences(before.judged, after.judged)
  yield* refuseMisreadRows(setting, rows, settled)
  const confirmed = yield* confirmPayments(setting, settled)
  return summarise(setting, first, { ...after, judged: yield* markEarlyPayments(setting, confirmed) })
})
