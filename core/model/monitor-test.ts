/* A test of a monitor, as people write it. */
import { Schema } from "effect"
import { durationMs } from "./duration.ts"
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
  Schema.makeFilter((text) => Date.parse(text) >= 0 || expectedStart.message),
)

export const DEFAULT_START = "2025-01-01T00:00:00Z"

const EventFields = Schema.Record(Schema.String, Schema.Unknown)

/** The keys of an entry that are not fields of its event. */
export const EntryKeys = Schema.Struct({
  at: Schema.optionalKey(At).annotateKey({
    description: "The time since the start of the test, such as 30s. By default, that of the entry before.",
  }),
  expect: Schema.optionalKey(Schema.Literals(["none", "match", "firing", "resolved"])).annotateKey({
    description: "What the monitor must make of this entry.",
  }),
  message: Schema.optionalKey(Schema.Union([Schema.NonEmptyString, Schema.Finite])).annotateKey({
    description: "A text that the sentence of the match must contain.",
  }),
  event: Schema.optionalKey(EventFields).annotateKey({
    description: "Fields of the event, such as those named at, expect, message or event. {} is an event of defaults.",
  }),
})

/** One step of a monitor's test: the fields of an event, with its time (`at`) and what it must cause (`expect`). */
export const TestEntry = Schema.StructWithRest(EntryKeys, [EventFields])
export type TestEntry = typeof TestEntry.Type

/** A test of one monitor, as `blockwatcher test` reads it from a file: events in order, and what each must cause. */
export const MonitorTest = Schema.Struct({
  name: Schema.optionalKey(Schema.String).annotateKey({ description: "What the test shows." }),
  monitor: ResourceId.annotateKey({ description: "The id of the monitor." }),
  start: Schema.optionalKey(Start).annotateKey({ description: `When the test begins; ${DEFAULT_START} by default.` }),
  sparse: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "Whether the chain has no blocks between the entries, so that no absence fires there.",
  }),
  lists: Schema.optionalKey(Schema.Record(Schema.String, Schema.Array(Schema.String))).annotateKey({
    description: "The values of lists by their id, in place of those in the seeds.",
  }),
  events: Schema.Array(TestEntry).annotateKey({
    description:
      "In the order of time: the fields of each event, with at and expect. Without fields, only time passes.",
  }),
})
export type MonitorTest = typeof MonitorTest.Type
