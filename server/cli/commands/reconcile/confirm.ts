/* Checks payments that a backtest has found, because one node's logs are no proof either. */
import { Effect } from "effect"
import { type BlockFate, type Question, readFates } from "./fates.ts"
import { disproved } from "./judge.ts"
import type { Setting } from "./setting.ts"
import { differs, type Judged, RIGHT, unchecked, undecided } from "./verdict.ts"

const questionOf = ({ payment }: Judged): Question => ({
  block: payment!.block,
  hash: payment!.hash,
  credit: payment!.matches.find(({ payload }) => payload !== undefined),
})

/** Whether the advice is to send or enter a payment anew, which no repair would check again. */
const needsBlock = ({ verdict }: Judged) =>
  verdict.kind === "missing" && (verdict.toFind !== undefined || verdict.cause === "cannot_resend")

const confirmMissing = (one: Judged, { stands, reason, credit }: BlockFate): Judged => {
  if (stands && credit?.verdict === "DISPROVED") return { ...one, verdict: RIGHT, isPaid: false }
  if (stands && credit?.verdict === "DOUBTED")
    return { ...one, verdict: undecided(`the ledger lacks it, but ${credit.reason}`), isPaid: false }
  return stands || !needsBlock(one)
    ? one
    : { ...one, verdict: undecided(`the ledger lacks it, but ${reason ?? "its block was replaced meanwhile"}`) }
}

const confirmBooked = (one: Judged, { stands, credit }: BlockFate): Judged => {
  if (!stands || credit === null || credit.verdict === "PAID") return one
  if (credit.verdict === "DISPROVED") return { ...one, verdict: disproved(credit.reason!), isPaid: false }
  return { ...one, verdict: differs(one) ? one.verdict : unchecked(credit.reason!), isPaid: false }
}

/** Checks each missing payment, so that no advice credits a false one. With `--receipts`, it checks the booked tokens too. */
export const confirmPayments = Effect.fnUntraced(function* (setting: Setting, judged: ReadonlyArray<Judged>) {
  const needsCheck = ({ payment, entry, verdict }: Judged) =>
    payment?.hash != null &&
    (entry === undefined
      ? verdict.kind === "missing"
      : setting.receipts && verdict.kind !== "in_flight" && payment.matches.some(({ token }) => token !== null))
  const fateOf = yield* readFates(setting, judged.filter(needsCheck).map(questionOf))
  return judged.map((one) =>
    needsCheck(one) ? (one.entry === undefined ? confirmMissing : confirmBooked)(one, fateOf(questionOf(one))) : one,
  )
})
