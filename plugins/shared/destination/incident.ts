/* What the services that keep incidents share. */
import { Effect, Struct } from "effect"
import type { DeliveryItem, Message } from "../../../core/plugin/index.ts"
import { isCorrection, isReminder } from "./combine.ts"

/** What an item does to the incident of its key. */
export interface Change {
  readonly isOpen: boolean
  readonly message: Message
}

/**
 * What an item does to its incident. Null if the incident stays as it is: for an alert that has ended, a retracted
 * reminder, or a retracted resolution whose alert does not fire again.
 */
export const changeOf = (item: DeliveryItem): Change | null => {
  const { message, reopens } = item
  if (item.hasEnded === true || (message.retracted && isReminder(item))) return null
  if (reopens !== undefined) return { isOpen: true, message: reopens }
  return message.retracted && message.status === "resolved" ? null : { isOpen: !isCorrection(item), message }
}

/** An item as if it belonged to no alert. */
const withoutAlert = (item: DeliveryItem, key: string, status: Message["status"]): DeliveryItem => ({
  ...item,
  key,
  matches: item.matches.map(Struct.omit(["alert"])),
  message: { ...item.message, status },
})

/**
 * An item once for each incident that it changes, with the key of that. Nobody is told when the text of an open incident
 * changes, so an update and an escalation each get their own. The resolution closes that of the escalation too. An update
 * that only tells of progress is treated as a reminder.
 */
export const forIncidents = (item: DeliveryItem): ReadonlyArray<DeliveryItem> => {
  const [match] = item.matches
  const alert = match?.alert
  const incident = (alert ?? match)?.incident
  if (incident !== undefined) {
    // The warning ends with its alert.
    if (alert?.status === "resolved") return alert.escalation !== undefined && item.receipt !== undefined ? [item] : []
    // Only `closeIncident` ends it, and a reminder would open it again after a person has closed it.
    const isNews = !isCorrection(item) && (alert?.reminder === undefined || alert.update === true)
    return isNews ? [{ ...withoutAlert(item, incident, "firing"), hasEnded: false }] : []
  }
  if (match === undefined || alert === undefined) return [item]
  if (alert.update === true && alert.escalation !== match.id && item.message.isProgress !== true)
    return [withoutAlert(item, match.id, "match")]
  if (alert.escalation === undefined) return [item]
  // The runtime stores what is kept for an escalation under this key. The item's receipt is that of the warning.
  const escalation = { ...item, key: `${alert.id}-critical`, receipt: undefined }
  if (alert.escalation === match.id) return [withoutAlert(escalation, escalation.key, "firing")]
  const page = { ...escalation, keep: () => Effect.void }
  if (alert.status === "firing") return [page]
  if (item.reopens === undefined) return [item, page]
  if (item.reopens.severity !== "critical") return [item]
  return item.receipt === undefined ? [page] : [item, page]
}

/** An object of all entries. A name that is taken gets a number: `to`, `to_2`. */
export const recordOf = (entries: ReadonlyArray<readonly [string, string]>): Record<string, string> => {
  const values = new Map<string, string>()
  for (const [name, value] of entries) {
    let free = name
    for (let number = 2; values.has(free); number++) free = `${name}_${number}`
    values.set(free, value)
  }
  return Object.fromEntries(values)
}
