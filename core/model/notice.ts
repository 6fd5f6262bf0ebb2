import { Schema } from "effect"
import { Severity } from "./message.ts"

/** A one-off message about a change, or about the end of a silence. It opens no alert, and so nothing follows it. */
export const Notice = Schema.Struct({
  title: Schema.String,
  /** The notice's text. It is cut to the 1,000 characters of a message's sentence. */
  text: Schema.String,
  /** The severity, which is `info` by default. Only a critical notice is sent to a pager. */
  severity: Schema.optionalKey(Severity),
  fields: Schema.optionalKey(Schema.Array(Schema.Struct({ name: Schema.String, value: Schema.String }))),
})
export type Notice = typeof Notice.Type

/** A notice that one destination has not accepted yet. */
export const PendingNotice = Schema.Struct({
  /** The id of its delivery, which is the same on every attempt. */
  id: Schema.String,
  sink: Schema.String,
  /** When the notice was made, in ms since 1970. */
  time: Schema.Finite,
  notice: Notice,
  /** All destinations that were given this notice. None of them gets it again if `sink` is deleted. */
  recipients: Schema.optionalKey(Schema.Array(Schema.String)),
})
export type PendingNotice = typeof PendingNotice.Type
