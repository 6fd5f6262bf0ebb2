/* Checks payments that a backtest has found, because one node's logs are no proof either. */
import { Effect } from "effect"
import { makeEqualsOf } from "./equal-entries.ts"
import { type BlockFate, type Question, readFates } from "./fates.ts"
import { disproved } from "./judge.ts"
import type { Entry } from "./ledger.ts"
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

/** Whether the ledger has booked a payment that the backtest has found, and no revert is on its way. */
const isCredit = ({ payment, entry, verdict }: Judged): boolean =>
  payment !== undefined && entry !== undefined && verdict.kind !== "in_flight"

/** Judges a credit by what `--strict` has read. If no node serves its receipt or trace, the backtest's word stands. */
const confirmStrictly = (judged: Judged, fate: BlockFate): Judged => {
  const { stands, reason, credit } = fate
  if (stands && credit !== null && credit.verdict !== "UNCHECKED") return confirmBooked(judged, fate)
  return { ...judged, unverified: credit?.reason ?? reason ?? "its block was replaced meanwhile" }
}

/** Checks credits against their receipts or fresh traces, and returns each with its new verdict. */
const verifyCredits = Effect.fnUntraced(function* (setting: Setting, credits: ReadonlyArray<Judged>) {
  const entries = credits.map((credit): Entry => ({ ...credit.entry!, facts: credit.payment!.matches[0]! }))
  // Without the ids of payments, a log that a node repeats is found only by counting.
  const equalsOf = makeEqualsOf(entries)
  const questions = credits.map((credit, i): Question => ({
    ...questionOf(credit),
    equalBefore: equalsOf(entries[i]!).equalBefore,
  }))
  const fateOf = yield* readFates(setting, questions, { scanned: true })
  return new Map(credits.map((credit, i) => [credit, confirmStrictly(credit, fateOf(questions[i]!))]))
})

/**
 * Checks each missing payment, so that no advice credits a false one. With `--receipts`, it checks the booked tokens too.
 * With `--strict`, it checks every other credit.
 */
export const confirmPayments = Effect.fnUntraced(function* (setting: Setting, all: ReadonlyArray<Judged>) {
  const needsCheck = (judged: Judged) => {
    const { payment, entry, verdict } = judged
    if (payment?.hash == null) return false
    if (entry === undefined) return verdict.kind === "missing"
    return setting.receipts && isCredit(judged) && payment.matches.some(({ token }) => token !== null)
  }
  const fateOf = yield* readFates(setting, all.filter(needsCheck).map(questionOf))
  const otherCredits = setting.strict ? all.filter((judged) => isCredit(judged) && !needsCheck(judged)) : []
  const verified = yield* verifyCredits(setting, otherCredits)
  return all.map((judged) => {
    if (!needsCheck(judged)) return verified.get(judged) ?? judged
    const fate = fateOf(questionOf(judged))
    return judged.entry === undefined ? confirmMissing(judged, fate) : confirmBooked(judged, fate)
  })
})
