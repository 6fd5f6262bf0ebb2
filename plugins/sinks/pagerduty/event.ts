import { Array, Record } from "effect"
import { counted, type Message } from "../../../core/plugin/index.ts"
import { type Card, cardOf, fitted, shorten } from "../../shared/destination/card.ts"
import { recordOf } from "../../shared/destination/incident.ts"

const MAX_SUMMARY_BYTES = 1_024
const MAX_LABEL_LENGTH = 500
const MAX_EVENT_BYTES = 500_000

const summaryOf = ({ title, text }: Card): string => {
  for (let length = MAX_SUMMARY_BYTES; ; length = Math.floor(length * 0.9)) {
    const summary = shorten(`${title}: ${text}`, length)
    if (Buffer.byteLength(summary) <= MAX_SUMMARY_BYTES) return summary
  }
}

/** The part of a `trigger` event that describes the incident. */
export const triggerOf = (message: Message) => {
  const timestamp: string | null = new Date(message.time ?? Number.NaN).toJSON()
  const format = (card: Card) => ({
    event_action: "trigger",
    client: "blockwatcher",
    payload: {
      summary: summaryOf(card),
      severity: card.severity,
      source: message.network,
      component: message.monitor,
      // A year outside 0 to 9999 starts with a sign.
      ...(/^\d/.test(timestamp ?? "") && { timestamp }),
      custom_details: {
        message: card.text,
        fields: recordOf(card.fields.map(({ name, value }) => [name, value])),
        ...(card.omitted > 0 && { omitted: counted(card.omitted, "more field") }),
        labels: Record.map(message.labels, (value) => shorten(value, MAX_LABEL_LENGTH)),
      },
    },
    links: Array.dedupeWith(
      [...card.links, ...card.fields].flatMap(({ name, url }) => (url === null ? [] : [{ href: url, text: name }])),
      (a, b) => a.href === b.href,
    ),
  })
  return fitted(cardOf(message), format, (event) => Buffer.byteLength(JSON.stringify(event)) <= MAX_EVENT_BYTES)
}
