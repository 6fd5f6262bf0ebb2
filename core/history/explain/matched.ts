/*
 * Explains an event that a monitor matches, for a user who asks why it did or did not arrive. There are two cases:
 *
 * - `explainStored`: a match is stored. It says what the match did and whether it was retracted. It then describes each
 *   delivery to a sink or action, and the sinks that have none.
 * - `explainMissing`: no match is stored. Either the monitor did not see the block, or the block's rows are pruned, or
 *   the event was missed. Where a command repairs that, the text names it.
 *
 * For example, a match of block 100 went to the sink `chat`, and `ledger` was added to the monitor later. The text says
 * `Delivered to "chat".`, that the match was not addressed to `ledger` at the time, and which backfill sends it there.
 * If the deliveries of block 100 may be pruned, it says instead that the outcome at `ledger` is no longer known.
 */
import { Clock, Effect, String } from "effect"
import { counted, formatDuration } from "../../base/format.ts"
import { waitText } from "../../model/confirmations.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { Match } from "../../model/sink-event.ts"
import { type MatchDelivery, Storage, type StoredMatch } from "../../storage/storage.ts"
import { actionOf } from "../../storage/events.ts"
import { codeOfReason, type LetterCode } from "../../storage/letter-reason.ts"
import { type ActionOutcome, needsOperator, outcomeText } from "../../storage/operations/match-actions.ts"
import { type Finding, reasonText, sentences } from "./explanation.ts"
import { backfillCommand, type Explained, type History, recheckCommand } from "./history.ts"
import { recordsOf, setAsideText } from "./set-aside.ts"
import { lateMemberAdvice } from "./unlisted.ts"

const NO_SINK = "The monitor reaches no sink; give it sinks or a route."

export const PRUNED = "It matched, but its rows are pruned, so its deliveries are no longer known."

const FAILURES: ReadonlySet<LetterCode> = new Set(["predicate", "unread_state"])

const because = (reason: string | null): string => (reason === null ? "" : ` (${reasonText(reason)})`)

const afterAttempts = (attempts: number): string => (attempts === 0 ? "" : ` after ${counted(attempts, "attempt")}`)

const actionText = (outcome: ActionOutcome): string => {
  const { id, state, attempts, code, reason } = outcome
  // Only failed attempts are counted.
  const tries = state === "succeeded" ? "" : afterAttempts(attempts)
  const remedy =
    code === "outcome_unknown"
      ? `Ask the provider what happened, and record that with \`blockwatcher actions resolve ${id}\`.`
      : `Once that is dealt with, \`blockwatcher actions retry ${id}\` runs it again.`
  return sentences(
    `${String.capitalize(outcomeText(outcome))}${tries}${because(reason)}.`,
    needsOperator(outcome) && remedy,
  )
}

const sinkText = ({ sinkTrouble, waits }: Explained, delivery: MatchDelivery, now: number): string => {
  const { sink, state, attempts, reason, unconfirmed } = delivery
  if (unconfirmed !== undefined) {
    const waited = formatDuration(Math.max(1_000, now - unconfirmed.since), 1)
    return `Unconfirmed at "${sink}" for ${waited}: it waits for ${waitText(waits, sink, unconfirmed.primary)}.`
  }
  const why = because(reason)
  const tries = afterAttempts(attempts)
  switch (state) {
    case "DELIVERED":
      return `Delivered to "${sink}".`
    case "WAITING":
      return `Waiting for "${sink}"${tries}${sinkTrouble(sink) === null ? "" : `, which is ${sinkTrouble(sink)}`}.`
    case "DEAD":
      return `Failed for "${sink}"${tries}${why}, and is now a dead letter.`
    case "SILENCED":
      return `Silenced for "${sink}", and so not sent there.`
    case "RETRACTED":
      return `Retracted at "${sink}"${why}.`
  }
}

const NO_ACTION = "No delivery to an action is stored: no action has got it, or the retention has ended."

/** Describes each delivery. The actions stand in for the built-in sink. */
const deliveryTexts = (monitor: Explained, deliveries: ReadonlyArray<MatchDelivery>, now: number) =>
  deliveries.flatMap((delivery) => {
    const { actions, retraction } = delivery
    if (actions === undefined) return sinkText(monitor, delivery, now)
    return [
      actions.length === 0 && deliveries.every(({ sink }) => actionOf(sink) === null) && NO_ACTION,
      ...actions.map(actionText),
      retraction !== null && retraction.state !== "DELIVERED" && "The retraction has not reached the actions.",
    ]
  })

const whatItDid = ({ id, alert, sum, count }: Match): string => {
  if (alert?.escalation === id) return "It matched, and made an alert critical that was already firing."
  if (alert?.update) return "It matched, and updated an alert that was already firing."
  if (alert?.reminder !== undefined)
    return `Reminder ${alert.reminder} of a firing alert came at the end of this block.`
  if (alert !== undefined) return `It matched, and ${alert.status === "firing" ? "fired" : "resolved"} the alert.`
  return sum === undefined
    ? "It matched."
    : `It matched, with a total of ${sum} in ${count} ${count === 1 ? "hit" : "hits"}.`
}

const takenBack = ({ primary }: Cursor): string =>
  `Then it was retracted: a reorg or a rewind took back block ${primary}.`

/** What became of a stored match. */
export const explainStored = Effect.fnUntraced(function* (
  monitor: Explained,
  { id, life, cursor, revision, isRetracted, payload }: StoredMatch,
  mayBePruned: boolean,
  isKnownToFail = false,
) {
  const { definition, compiled, sinks } = monitor
  const [deliveries = []] = yield* (yield* Storage).matchDeliveries([{ network: definition.network, cursor, id, life }])
  const now = yield* Clock.currentTimeMillis
  const match: Match = JSON.parse(payload)
  const record = (yield* recordsOf(monitor, match.event)).find((one) => one.monitor === definition.id)
  const history = record && setAsideText(monitor, record)
  if (record !== undefined && record.state !== "sent") {
    // A chat may have got it, or a ledger that did not wait.
    const others = deliveries.filter(({ reason }) => codeOfReason(reason ?? "") !== "set_aside")
    const text = sentences(
      isRetracted && record.state === "waiting" ? `It was set aside. ${takenBack(cursor)}` : history,
      ...deliveryTexts(monitor, others, now),
    )
    return { verdict: "MATCHED", text, event: match.event, matchId: id, deliveries } satisfies Finding
  }
  // An event on which the monitor failed is stored like a match, with dead deliveries.
  const hasFailed = isKnownToFail || deliveries.some(({ reason }) => FAILURES.has(codeOfReason(reason ?? "")))
  const others = sinks.filter((sink) => !deliveries.some((delivery) => delivery.sink === sink))
  const names = others.map((sink) => `"${sink}"`).join(", ")
  const missing = (): string | false => {
    if (others.length > 0 && mayBePruned)
      return `What became of it at ${names} is no longer known: finished deliveries of this block are pruned.`
    if (others.length > 0) {
      return sentences(
        `It has no delivery to ${names}, which it was not addressed to at the time.`,
        !isRetracted && `${backfillCommand(definition.id, cursor.primary, others)} sends what is missing.`,
      )
    }
    return (
      deliveries.length === 0 &&
      `It is in the feed${mayBePruned ? ", and any delivery is pruned" : " only"}. ${NO_SINK}`
    )
  }
  const text = sentences(
    hasFailed ? "The monitor failed on it, which made it a dead letter." : whatItDid(match),
    revision !== compiled.matchRevision && "That was before the monitor was edited.",
    history,
    isRetracted && takenBack(cursor),
    ...deliveryTexts(monitor, deliveries, now),
    !isRetracted && missing(),
    deliveries.some(({ state, deadLetter }) => state === "DEAD" && deadLetter !== null) &&
      (hasFailed
        ? `Remove the cause, then judge it with \`blockwatcher dead-letters replay --monitor ${definition.id}\`.`
        : "`blockwatcher dead-letters` lists and replays dead letters."),
  )
  const verdict = hasFailed ? "PREDICATE_FAILED" : "MATCHED"
  return { verdict, text, event: match.event, matchId: id, deliveries } satisfies Finding
})

/** Why an event that matches has no stored match. */
export const explainMissing = (monitor: Explained, { unseenAt, mayLack }: History, cursor: Cursor): Finding => {
  const { definition, compiled, sinks } = monitor
  const unseen = unseenAt(cursor)
  const why = (): string => {
    if (unseen !== null) {
      const earlier = mayLack.matches && "If it matched at the time, its rows are pruned."
      return sentences(`It would match, but ${unseen.reason}.`, earlier, unseen.advice)
    }
    if (mayLack.matches)
      return `It matches, but the rows of block ${cursor.primary} are pruned, so its deliveries are no longer known.`
    // Only the source applies such a list, as that of a factory, so `whyUnlisted` knows nothing of it.
    const hasOpaqueList = compiled.lists?.uses.some(
      ({ path, field, anyField }) => path.startsWith("selector") && (field ?? anyField) === undefined,
    )
    return sentences(
      `It would match, but no match is stored, although the network has read block ${cursor.primary}.`,
      "A node may have left the event out, its reads may be deferred, or the block may have just been replaced.",
      `${recheckCommand(definition.network, cursor.primary)} delivers what was missed.`,
      hasOpaqueList &&
        !compiled.samples &&
        `It does not if a value joined the monitor's list after this block. In that case, ${lateMemberAdvice(monitor, cursor.primary)}.`,
    )
  }
  return { verdict: "MATCHED", text: sentences(why(), sinks.length === 0 && NO_SINK) }
}
