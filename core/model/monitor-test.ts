/* A test of a monitor, as people write it. */
import { Schema } from "effect"
import { durationMs } from "./duration.ts"
import { instantMs } from "./time.ts"
import { ResourceId } from "./resource.ts"

/** The folder of a seeds directory that holds the tests. */
export const TESTS_FOLDER = "tests"

const expectedAt = { message: "expected the time since the start of the test, such as 0s, 90s or 1h30m" }

const At = Schema.Union([
  Schema.String.check(Schema.isPattern(/^(\d{1,12}(ms|s|m|h|d) ?){1,5}$/, expectedAt)),
  Schema.Literal(0),
]).annotate(expectedAt)

/** The milliseconds of a valid `at`. */
export const offsetOf = (at: typeof At.Type): number =>
  (String(at).match(/\d+[a-z]+/g) ?? []).reduce((total, part) => total + durationMs(part), 0)

const expectedStart = { message: "expected a time with its zone, such as 2025-01-01T00:00:00Z" }

const Start = Schema.String.check(
  Schema.isPattern(/^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d))?$/, expectedStart),
  Schema.makeFilter(
    (text) => (instantMs(text.length > 10 ? text : `${text}T00:00Z`) ?? -1) >= 0 || expectedStart.message,
  ),
)

export const DEFAULT_START = "2025-01-01T00:00:00Z"

const EventFields = Schema.Record(Schema.String, Schema.Unknown)

/** The keys of an entry that are not fields of its event. */
export const EntryKeys = Schema.Struct({
  at: Schema.optionalKey(At).annotateKey({
    description:
      "The time since the start of the test, such as `30s` or `1h30m`. By default, that of the entry before.",
  }),
  expect: Schema.optionalKey(Schema.Literals(["none", "match", "firing", "resolved"])).annotateKey({
    description: "The expected outcome. A reminder or an update of an alert counts as `firing`.",
  }),
  message: Schema.optionalKey(Schema.Union([Schema.NonEmptyString, Schema.Finite])).annotateKey({
    description: "Text that the summary sentence of the match's message must contain.",
  }),
  event: Schema.optionalKey(EventFields).annotateKey({
    description:
      "More fields of the event, for those that have the name of one of these keys. With `{}`, every field has its default.",
  }),
})

/**
 * One step of a monitor's test: the fields of an event, with its time (`at`) and what it must cause (`expect`). An entry
 * with neither `expect` nor `message` only prepares the state for later ones, but the selector must still select it.
 * Amounts are in their smallest unit, as `1500000`, `"1_500_000"` or `1.5e6`.
 *
 * A field that is left out gets a default:
 * - If the selector filters on it, that is the selector's first value for it, the first member of its list, or its minimum.
 * - `name` and `signature` are those of the selector's event or function. If several fit your `args`, give `name`.
 * - `previous`, `highest`, `lowest` and `changed` follow from the earlier entries.
 * - What would need a request, such as `reads` and `token`, is null.
 * - Any other field is made up, 0, false or empty, and a transaction has the status `success`.
 */
export const TestEntry = Schema.StructWithRest(EntryKeys, [EventFields])
export type TestEntry = typeof TestEntry.Type

/** A test of one monitor, as `blockwatcher test` reads it from a file: events in order, and what each must cause. */
export const MonitorTest = Schema.Struct({
  name: Schema.optionalKey(Schema.String).annotateKey({ description: "What the test shows." }),
  monitor: ResourceId.annotateKey({ description: "The ID of the monitor. Its gate starts empty in each test." }),
  start: Schema.optionalKey(Start).annotateKey({
    description: `The date and time at which the test begins; ${DEFAULT_START} by default.`,
  }),
  sparse: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "With true, there are no blocks between the entries, so an `absence` gate can fire only at an entry.",
  }),
  lists: Schema.optionalKey(Schema.Record(Schema.String, Schema.Array(Schema.String))).annotateKey({
    description: "Replacement values for lists in this test, such as `{ customers: [ADDRESS] }`.",
  }),
  events: Schema.Array(TestEntry).annotateKey({
    description: "The entries, in chronological order. An entry without any field of an event only lets time pass.",
  }),
})
export type MonitorTest = typeof MonitorTest.Type
