import { Schema } from "effect"

/** The severities, from the least to the most severe. */
export const Severity = Schema.Literals(["info", "warning", "critical"])
export type Severity = typeof Severity.Type

/** Names and values, such as `{ team: "payments" }`, by which routes and silences select matches. */
export type Labels = Readonly<Record<string, string>>

/** One detail of a message for people, such as the sender of a transfer. */
export interface MessageField {
  readonly name: string
  readonly value: string
  /** The value's page in the network's explorer. */
  readonly url: string | null
}

/** A link in a message for people, such as to the transaction in the network's explorer. */
export interface MessageLink {
  readonly name: string
  readonly url: string
}

/** An amount for calculations. */
export interface MessageAmount {
  /** In units of `asset`, with all its digits and without separators: `1234.5`. */
  readonly value: string
  /** A symbol, which says so if it is unverified, or `base units` if the decimals are unknown. */
  readonly asset: string
  /** The token's address; null for the chain's own coin. */
  readonly token: string | null
}

/**
 * What a person is told about a match. Every text is one line of plain text, without control characters or changes of
 * direction. It may hold any other character, so whoever shows it in a markup language must escape it.
 *
 * Links and chat mentions in text from the chain are disabled, as in `evil[.]com`. A stored match keeps the wording that
 * its monitor had at the time, but uses the network's present `names` and `explorer`.
 */
export interface Message {
  readonly title: string
  readonly severity: Severity
  /** One sentence. It says so itself if the alert is resolved or the match retracted. */
  readonly text: string
  /** The details of the match, the most important first. */
  readonly fields: ReadonlyArray<MessageField>
  /** The links, the most important first. */
  readonly links: ReadonlyArray<MessageLink>
  /** What was paid or lost. A match that only repeats or ends an alert has none. */
  readonly amount?: MessageAmount
  /** The event's time in ms since 1970, if it has one. */
  readonly time: number | null
  /** Whether the match fires or resolves an alert. It is `match` for any other. */
  readonly status: "match" | "firing" | "resolved"
  /** Set if the alert ends without a recovery: it has a `reason`, has only run out, or its harm has happened. Do not show that as good news. */
  readonly lapsed?: boolean
  /** Set if the match is an update that only tells how its alert goes on. It belongs to the incident of that alert. */
  readonly isProgress?: boolean
  readonly retracted: boolean
  /** Set if the match is retracted and its source is no chain. Otherwise a reorg has removed it. */
  readonly removedBy?: "correction"
  /** Whether `testSink` made it up. Its title and text say so too. */
  readonly test: boolean
  readonly monitor: string
  readonly network: string
  readonly labels: Labels
}

/** @internal A message as templates read it. Its `time` is in seconds, as the filter `date` expects. */
export const messageVariable = (message: Message) => ({
  ...message,
  lapsed: message.lapsed === true,
  url: message.links[0]?.url ?? null,
  time: message.time === null ? null : Math.floor(message.time / 1_000),
})
