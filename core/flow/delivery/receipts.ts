/*
 * The rules for receipts: which one a sink gets with a delivery, and which one is stored after it. They are pure functions,
 * and sink-receipts.ts reads the stored receipts.
 *
 * A *receipt* holds a value that a sink keeps with a delivery, such as the id of a chat message. The sink gets it back with
 * the retraction or the resolution, and can then edit that message. A receipt is identified by:
 *
 * - its *key*: the id of the match. An alert has the id of its firing match, and its resolution uses that key too.
 * - its *life*: 1 at first. A match that is retracted and then found again starts the next life, with a new message.
 *
 * Its status says what the sink was last told. A *row* is one delivery: a match, or the retraction of one.
 *
 *   the row                              the status after it
 *   a match without an alert             `plain`, also after its retraction
 *   a firing match                       `firing`
 *   a resolution                         `resolved`
 *   the retraction of a firing match     `retracted`
 *   the retraction of a resolution       `firing` if the alert is open again, otherwise `unresolved`; `retracted` stays
 *
 * For example, an alert fires in block 100, and a chat keeps the message id 17: the receipt is (life 1, `firing`, 17). The
 * resolution in block 110 gets 17, edits that message and keeps nothing new: (life 1, `resolved`, 17). A reorg then drops
 * block 110, which opens the alert again. The retraction gets 17 too, and leaves (life 1, `firing`, 17).
 *
 * A *pager* is a sink that opens incidents. It has two more kinds of key, each with only life 1:
 *
 * - An *incident* that a gate names is shared by the critical matches of one block, and so is its receipt.
 * - An *escalation* is the update that makes an alert critical after it has fired as a warning. It opens an incident of its
 *   own, beside that of the warning.
 */
import { isFollowUp } from "../../model/acknowledgement.ts"
import { escalationKey, INCIDENT_LASTS_MS } from "../../model/incident.ts"
import { type Alert, isCriticalIn, type Match } from "../../model/sink-event.ts"
import type { Receipt } from "../../storage/storage.ts"
import { alertOf, changedAlertOf, followsFiring, incidentOf, type Row } from "./envelope.ts"

/** The receipts of one key, at most one for each life. */
export type Lives = ReadonlyArray<Receipt>

/** A row that a sink has accepted, with what is needed to work out its receipt. */
export interface AcceptedRow extends Pick<Receipt, "receivers" | "lastsUntil"> {
  readonly sink: string
  readonly row: Row
  /** What the sink has kept with it, as JSON. Undefined if it has kept nothing. */
  readonly kept: string | undefined
  /** Whether it is the retraction of a resolution, and has made its alert fire again. */
  readonly reopens: boolean
}

/** The key of a row's receipt: the id of the alert that it fires or resolves. Other rows, also reminders, use their match's. */
export const keyOf = (row: Row): string => changedAlertOf(row)?.id ?? row.matchId

/**
 * The alert of a row, if its gate has made it critical. This runs for every delivery, so it avoids parsing the payload:
 * a row that carries its `event` has no alert, and `isCriticalIn` first looks at the end of the text.
 */
const criticalAlertOf = (row: Row): Alert | undefined =>
  row.event === undefined && isCriticalIn(row.payload) ? alertOf(row) : undefined

/**
 * The key whose receipt a row gets if it has none itself. An escalation gets the receipt of its warning, and a
 * resolution that of the escalation.
 */
export const relatedKeyOf = (row: Row): string | undefined => {
  if (row.kind !== "match") return undefined
  const alert = criticalAlertOf(row)
  if (alert === undefined) return undefined
  const isEscalation = alert.escalation === row.matchId
  if (isEscalation) return alert.id
  return alert.status === "resolved" ? alert.escalation : undefined
}

/** The key of the alert that a row updates. An update is a reminder with a new event. */
export const updatedKeyOf = (row: Row): string | undefined => {
  if (row.kind !== "match" || !followsFiring(row)) return undefined
  const alert = alertOf(row)
  return alert?.update === true ? alert.id : undefined
}

/** At a pager, the key of the escalation that a row's match opens or ends. */
export const escalationKeyOf = (row: Row): string | undefined => {
  const alert = criticalAlertOf(row)
  if (alert?.escalation === undefined) return undefined
  // The escalation belongs to the incident that the gate names, which stays open until a person acknowledges it.
  if (alert.incident !== undefined) return undefined
  const opensEscalation = alert.escalation === row.matchId
  const endsEscalation = alert.status === "resolved"
  return opensEscalation || endsEscalation ? escalationKey(alert.id) : undefined
}

/** Adds a receipt, in place of the one of the same life. */
export const withReceipt = (lives: Lives, receipt: Receipt | null): Lives => {
  if (receipt === null) return lives
  const otherLives = lives.filter(({ life }) => life !== receipt.life)
  return [...otherLives, receipt]
}

/** The receipt of the highest life. */
export const newestOf = (lives: Lives): Receipt | undefined => lives.toSorted((a, b) => a.life - b.life).at(-1)

/** The receipt of the message that a row corrects, among those of its key. Undefined if the row needs a new message. */
export const correctedBy = (row: Row, lives: Lives): Receipt | undefined => {
  const isAboutResolution = changedAlertOf(row)?.status === "resolved"
  if (!isAboutResolution) {
    if (row.kind === "match") return undefined
    return lives.find(({ life }) => life === row.life)
  }

  // A resolution is a match of its own, whose life is not that of the firing match. It belongs to the newest.
  const newest = newestOf(lives)
  // The sink was last told that the alert is retracted. So it has fired again since, and the sink did not get that.
  const hasMissedFiring = row.kind === "match" && newest?.status === "retracted"
  return hasMissedFiring ? undefined : newest
}

/** The status after a row, as in the table above. */
const statusAfter = ({ row, reopens }: AcceptedRow, corrected: Receipt | undefined): Receipt["status"] => {
  const alert = changedAlertOf(row)
  if (row.kind === "match") return alert?.status ?? "plain"

  const retractsResolution = alert?.status === "resolved"
  if (!retractsResolution) {
    // A retraction does not always say whether its match fired an alert, but the receipt does.
    const wasAlert = corrected !== undefined && corrected.status !== "plain"
    return wasAlert ? "retracted" : "plain"
  }
  if (corrected?.status === "retracted") return "retracted"
  const isOpen = reopens || corrected?.status === "firing"
  return isOpen ? "firing" : "unresolved"
}

/** The optional fields of a receipt: the receivers that were told, and until when the sink refreshes a plain match. */
const optionalFieldsOf = ({ row, receivers, lastsUntil }: AcceptedRow, status: Receipt["status"]) => {
  const isRefreshed = lastsUntil !== undefined && status === "plain" && row.kind === "match"
  return {
    ...(receivers && { receivers }),
    ...(isRefreshed && { lastsUntil }),
  }
}

/**
 * The receipt to store with the outcome of a delivered row; null if no receipt changes.
 * @param lives the receipts of the row's key
 */
export const receiptAfter = (accepted: AcceptedRow, lives: Lives): Receipt | null => {
  const corrected = correctedBy(accepted.row, lives)
  const status = statusAfter(accepted, corrected)
  return corrected === undefined ? newReceipt(accepted, status, lives) : updatedReceipt(accepted, status, corrected)
}

/** The receipt after a row that corrects an earlier message. It has the old value, unless the sink has kept a new one. */
const updatedReceipt = (accepted: AcceptedRow, status: Receipt["status"], corrected: Receipt): Receipt | null => {
  const { sink, kept, lastsUntil } = accepted
  // If the sink refreshes matches, a retraction must store the receipt again without `lastsUntil`, to end the refreshes.
  const mustEndRefreshes = lastsUntil !== undefined
  if (kept === undefined && status === "plain" && !mustEndRefreshes) return null

  const { key, life, alertKey, value } = corrected
  return { sink, key, life, status, alertKey, value: kept ?? value, ...optionalFieldsOf(accepted, status) }
}

/** The receipt after a row that corrects no earlier message. */
const newReceipt = (accepted: AcceptedRow, status: Receipt["status"], lives: Lives): Receipt | null => {
  const { sink, row, kept } = accepted
  // An alert that fires again gets a receipt even without a value, so that its resolution does not get an earlier life's.
  const firesAgain = row.kind === "match" && status === "firing" && row.life > 1
  if (kept === undefined && !firesAgain) return null

  const alert = changedAlertOf(row)
  // A resolution does not know the life of its alert, so it takes the next one that is free.
  const life = alert?.status === "resolved" ? nextLifeOf(lives) : row.life
  return {
    sink,
    key: keyOf(row),
    life,
    status,
    alertKey: alert?.key ?? null,
    value: kept ?? null,
    ...optionalFieldsOf(accepted, status),
  }
}

const nextLifeOf = (lives: Lives): number => (newestOf(lives)?.life ?? 0) + 1

/**
 * Like `receiptAfter`, for a row that a pager has accepted.
 * @param known the receipts that were read for the row, by key
 * @param reopens the firing match of the alert that the row has opened again, if it has
 */
export const pagerReceiptAfter = (
  accepted: AcceptedRow,
  known: ReadonlyMap<string, Lives>,
  reopens: Match | undefined,
  now: number,
): Receipt | null => {
  const { row } = accepted
  const incident = incidentOf(row)
  if (incident !== undefined) return incidentReceiptAfter(accepted, incident, known.get(incident) ?? [], now)

  const receipt = receiptAfter(accepted, known.get(keyOf(row)) ?? [])
  const keyOfEscalation = escalationKeyOf(row)
  if (keyOfEscalation === undefined) return receipt

  // The row opens or ends an escalation, but a delivery can store only one receipt.
  const escalation = escalationReceiptAfter(accepted, keyOfEscalation, known.get(keyOfEscalation)?.[0], reopens)
  const isAboutEscalation = alertOf(row)!.status === "firing"
  if (receipt === null || isAboutEscalation) return escalation
  // A resolution stores the alert's receipt, and only notes what it did to the escalation's incident. The escalation's
  // receipt may then stay `firing`, because it is not refreshed once the alert has ended.
  return { ...receipt, ...(escalation && { escalation }) }
}

/**
 * The receipt after a row that belongs to an incident which its gate names. It lasts until that incident is closed. A
 * retraction stores it too, because the outcome of its match may have been lost.
 */
const incidentReceiptAfter = (
  { sink, row, kept, receivers }: AcceptedRow,
  key: string,
  lives: Lives,
  now: number,
): Receipt | null => {
  // A resolution, or a reminder without a new event, does not change the incident.
  if (isFollowUp(alertOf(row))) return null
  // The receipt records that the incident is open, so it needs a value even if the sink has kept none.
  const value = kept ?? newestOf(lives)?.value ?? "null"
  const lastsUntil = Math.floor(now + INCIDENT_LASTS_MS)
  return { sink, key, life: 1, status: "plain", alertKey: null, value, lastsUntil, receivers }
}

/** The receipt of an escalation after a row that opens or ends it, or retracts either. Null if it would have no value. */
const escalationReceiptAfter = (
  { sink, row, kept, receivers }: AcceptedRow,
  key: string,
  previous: Receipt | undefined,
  reopens: Match | undefined,
): Receipt | null => {
  const alert = alertOf(row)!
  const opensEscalation = row.kind === "match" && alert.status === "firing"
  const value = opensEscalation ? kept : previous?.value
  if (value === undefined || value === null) return null

  const reopensEscalation = row.kind === "retracted" && reopens?.alert?.escalation !== undefined
  const status = opensEscalation || reopensEscalation ? "firing" : "resolved"
  return { sink, key, life: 1, status, alertKey: alert.key, value, receivers }
}
