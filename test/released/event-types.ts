import { EventType, Schema } from "blockwatcher"

/** The fields of the event type whose shape the test kit has recorded since 0.9.0. */
export const FIELDS = {
  value: Schema.BigInt,
  speed: Schema.Literals(["normal", "fast"]),
  note: Schema.optionalKey(Schema.NullOr(Schema.String)),
  outputs: Schema.Array(Schema.Struct({ to: Schema.NonEmptyString, share: Schema.Int })),
  flags: Schema.Record(Schema.String, Schema.Boolean),
}

export const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Schema.Struct(FIELDS) })
