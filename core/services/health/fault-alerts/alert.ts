import { Schema } from "effect"
import { Severity } from "../../../model/message.ts"
import type { PendingNotice } from "../../../model/notice.ts"
import { FaultRef } from "./root-faults.ts"

/** What people are told, as of the time at which the alert began. */
export const Report = Schema.Struct({
  title: Schema.String,
  severity: Severity,
  cause: Schema.String,
  network: Schema.NullOr(Schema.String),
  text: Schema.String,
  remedy: Schema.String,
  fields: Schema.Array(Schema.Struct({ name: Schema.String, value: Schema.String })),
})
export type Report = typeof Report.Type

/** The alert of one destination about one or more faults. Times are in ms since 1970. */
export const FaultAlert = Schema.Struct({
  /** The key of the incident at the receiver. */
  id: Schema.String,
  sink: Schema.String,
  group: Schema.String,
  since: Schema.Finite,
  report: Report,
  /** The faults that are not over yet. */
  faults: Schema.Array(FaultRef),
  /** Whether the destination has accepted the firing message. */
  isDelivered: Schema.Boolean,
  /** Where it has opened an incident: the `receivers` of its sink at that time. */
  receivers: Schema.optional(Schema.Array(Schema.String)),
  /** Of a notice: all destinations that were given it. */
  recipients: Schema.optional(Schema.Array(Schema.String)),
  receipt: Schema.optional(Schema.Json),
  /**
   * Set once no fault is left. The alert is deleted when the destination has accepted its resolution. A notice is sent
   * the same way, as an alert that has nothing but its end.
   */
  end: Schema.optionalKey(
    Schema.Struct({ at: Schema.Finite, how: Schema.Literals(["recovered", "removed", "unrecorded", "notice"]) }),
  ),
})
export type FaultAlert = typeof FaultAlert.Type

export const alertOfNotice = ({ id, sink, time, notice, recipients }: PendingNotice): FaultAlert => ({
  id,
  sink,
  group: id,
  since: time,
  report: { severity: "info", fields: [], ...notice, cause: "notice", network: null, remedy: "" },
  faults: [],
  isDelivered: false,
  recipients,
  end: { at: time, how: "notice" },
})

export const isNotice = ({ end }: FaultAlert): boolean => end?.how === "notice"
