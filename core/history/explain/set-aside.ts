/* Explains a payment that is or was set aside. Only an operator's decision sends it, so no backfill or recheck is offered. */
import { Effect, Predicate } from "effect"
import type { JsonObject } from "../../model/fields.ts"
import { SET_ASIDE_REASONS } from "../../model/set-aside.ts"
import { deadLetterId } from "../../storage/dead-letter-id.ts"
import type { SetAsidePayment } from "../../storage/operations/set-aside/payments.ts"
import { Storage } from "../../storage/storage.ts"
import { type Finding, reasonText, sentences } from "./explanation.ts"
import type { Explained, History } from "./history.ts"

/** The records of an event's payment, for any monitor of the network. */
export const recordsOf = Effect.fnUntraced(function* ({ definition: { network } }: Explained, { payment }: JsonObject) {
  if (!Predicate.hasProperty(payment, "id") || typeof payment.id !== "string") return []
  return yield* (yield* Storage).setAsidePayments({ network, paymentId: payment.id })
})

export const setAsideText = ({ definition }: Explained, record: SetAsidePayment): string => {
  const { monitor, network, code, state, letterSeq } = record
  const why = `set aside${monitor === definition.id ? "" : ` for monitor "${monitor}"`}, because ${SET_ASIDE_REASONS[code]}`
  if (state === "sent") return `The payment was ${why}. It was then sent.`
  if (state === "discarded") return `The payment was ${why}. It was then discarded, and is never credited.`
  const letter = letterSeq !== null && deadLetterId({ network, seq: letterSeq })
  return sentences(
    `The payment is ${why}.`,
    letter &&
      `\`blockwatcher dead-letters replay ${letter}\` sends it, and \`blockwatcher dead-letters discard ${letter}\` drops it.`,
  )
}

/** Explains a selected event without a match, if any monitor has set its payment aside and it was not sent. */
export const explainWithheld = Effect.fnUntraced(function* (monitor: Explained, event: JsonObject) {
  const records = yield* recordsOf(monitor, event)
  const record =
    records.find((one) => one.monitor === monitor.definition.id) ?? records.find(({ state }) => state !== "sent")
  return record === undefined || record.state === "sent" ? null : setAsideText(monitor, record)
})

/**
 * Explains the block's decided payments of which only the record is left, because the monitor does not select them and
 * their matches are pruned. A record does not name its transaction.
 *
 * @param selected the match ids of the block's selected events
 */
export const explainPruned = Effect.fnUntraced(function* (
  monitor: Explained,
  { matches }: History,
  primary: number,
  selected: ReadonlyArray<string>,
) {
  const { id, network } = monitor.definition
  const explained = new Set([...selected, ...matches.map((match) => match.id)])
  const records = yield* (yield* Storage).setAsidePayments({
    network,
    monitor: id,
    blocks: { from: primary, to: primary },
  })
  return records
    .filter(({ matchId, state }) => state !== "waiting" && !explained.has(matchId))
    .map((record): Finding => ({
      verdict: "NOT_SELECTED",
      text: `A transaction of block ${primary} paid ${reasonText(record.recipient ?? "an address")}. ${setAsideText(monitor, record)}`,
    }))
})
