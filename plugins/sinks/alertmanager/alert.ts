import { Option, Schema } from "effect"
import { type Json, type Labels, MAX_RECEIPT_BYTES, type Message } from "../../../core/plugin/index.ts"
import { type Card, cardOf, fitted, shorten } from "../../shared/destination/card.ts"
import { recordOf } from "../../shared/destination/incident.ts"

const Texts = Schema.Record(Schema.String, Schema.String)

/** An alert without its end. It is also the receipt, because only the same labels end it. */
export const Alert = Schema.Struct({
  labels: Texts,
  annotations: Texts,
  startsAt: Schema.String.check(Schema.makeFilter((text) => !Number.isNaN(Date.parse(text)))),
  generatorURL: Schema.optionalKey(Schema.String),
})
export type Alert = typeof Alert.Type

export interface Posted extends Alert {
  readonly endsAt: string
}

/** The alert that a receipt holds. Null if the receipt is missing, or from another plugin. */
export const alertIn = (receipt: Json | undefined): Alert | null =>
  Option.getOrNull(Schema.decodeUnknownOption(Alert)(receipt))

const hasEnd = Schema.is(Schema.Struct({ endsAt: Schema.String }))

/** The room that the receipt of a plain match needs for its end. */
const END_BYTES = 40

/** The label that holds the key of the match or alert. */
export const ID_LABEL = "alert_id"

const validName = (name: string): string => name.replace(/\W/g, "_").replace(/^(?=\d|$)/, "_")

/** The most bytes of an alert's labels. It leaves the other half of a receipt to the annotations. */
const MAX_LABEL_BYTES = MAX_RECEIPT_BYTES / 2

/** The labels that fit, by name. Those that routing needs are short, so the longest are left out. */
const fittingLabels = (labels: Labels) => {
  const sized = Object.entries(labels).map((label) => ({ label, size: Buffer.byteLength(JSON.stringify(label)) }))
  let total = 0
  return sized
    .toSorted((a, b) => a.size - b.size)
    .filter(({ size }) => (total += size) <= MAX_LABEL_BYTES)
    .map(({ label }) => label)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
}

const labelsOf = (key: string, { monitor, network, severity, labels }: Message) => {
  const ours = { alertname: monitor, network, severity, [ID_LABEL]: key }
  // Prometheus renames a label that it sets itself in the same way.
  const theirs = (name: string) => (Object.hasOwn(ours, name) ? `exported_${name}` : name)
  return recordOf([
    ...Object.entries(ours),
    ...fittingLabels(labels).map(([name, value]) => [theirs(validName(name)), value] as const),
  ])
}

export const alertOf = (key: string, message: Message, now: number): Alert => {
  const labels = labelsOf(key, message)
  const startsAt = new Date(Math.min(Math.max(message.time ?? now, 1), now)).toISOString()
  const format = ({ title, text, fields, links }: Card): Alert => ({
    labels,
    annotations: recordOf([
      ["summary", title],
      ["description", text],
      ...links.map(({ name, url }) => [`${validName(name.toLowerCase())}_url`, url] as const),
      // The prefix keeps an event's argument from posing as an annotation that templates trust, such as `runbook_url`.
      ...fields.map(({ name, value }) => [validName(`field_${name}`), value] as const),
    ]),
    startsAt,
    ...(links[0] !== undefined && { generatorURL: links[0].url }),
  })
  return fitted(
    cardOf(message),
    format,
    (alert) => Buffer.byteLength(JSON.stringify(alert)) <= MAX_RECEIPT_BYTES - END_BYTES,
  )
}

const MINUTE_MS = 60_000

/** How long Alertmanager keeps an alert that nobody ends. Each refresh renews a firing one. */
export const LIFETIMES_MS = { test: 2 * MINUTE_MS, match: 60 * MINUTE_MS, firing: 365 * 24 * 60 * MINUTE_MS }

export const opened = (alert: Alert, kind: keyof typeof LIFETIMES_MS, now: number): Posted => ({
  ...alert,
  endsAt: new Date(now + LIFETIMES_MS[kind]).toISOString(),
})

/**
 * Returns the alert that a refresh posts again for a receipt, if any. The alert of a plain match keeps its end, and is
 * not posted after it.
 */
export const repeated = (receipt: Json, now: number): ReadonlyArray<Posted> => {
  const alert = alertIn(receipt)
  if (alert === null) return []
  if (!hasEnd(receipt)) return [opened(alert, "firing", now)]
  return Date.parse(receipt.endsAt) > now ? [{ ...alert, endsAt: receipt.endsAt }] : []
}

/**
 * An alert with its end. Alertmanager keeps the later of two ends if both are in its future, so the end is a minute
 * ago, but not before the start. That allows for a clock that is behind.
 */
export const ended = (alert: Alert, why: string, now: number): Posted => ({
  ...alert,
  annotations: { ...alert.annotations, resolution: shorten(why, 1_000) },
  endsAt: new Date(Math.max(Date.parse(alert.startsAt), now - MINUTE_MS)).toISOString(),
})
