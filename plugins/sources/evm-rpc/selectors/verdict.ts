/* What the judge finds about a waiting call. It is stored with a sample, and is the field `verdict` of its event. */
import { Schema } from "effect"
import type { FieldType } from "../../../../core/plugin/index.ts"

/** One thing that a call would do. Addresses are in lower case, and integers are decimal text. */
export const Finding = Schema.Struct({
  /**
   * - `control`, `upgrade`: a well-known function changes who controls `address`, or its code.
   * - `delegate`: `address` lets the code at `to` act in its name.
   * - `value`: the read `name` of `address` would change. It would be `to` or `amount`, or gain the entry `to`.
   * - `event`: `address` would log the event `name`, which names `to`.
   * - `loss`: `address` would lose `amount` of `token`, or of its coin. `to` is set if it gets all of that.
   * - `total`: like `loss`, but together with the other calls that wait in the same queue.
   * - `approval`: `to` could take `amount` of `token` from `address` later, and that loss would page.
   */
  kind: Schema.Literals(["control", "upgrade", "delegate", "value", "event", "loss", "total", "approval"]),
  found_by: Schema.Literals(["decoding", "running"]),
  /** Whether it would page. */
  harmful: Schema.Boolean,
  address: Schema.String,
  name: Schema.NullOr(Schema.String),
  to: Schema.NullOr(Schema.String),
  token: Schema.NullOr(Schema.String),
  amount: Schema.NullOr(Schema.String),
  /**
   * The share of the holding, rounded down. Null if the balance could not be read. For a `value`, it is the change of its
   * number, which is negative for a fall.
   */
  percent: Schema.NullOr(Schema.Number),
  /** The decimals of the monitor's read, from which `unit` comes too. */
  decimals: Schema.NullOr(Schema.Number),
  unit: Schema.NullOr(Schema.String),
})
export type Finding = typeof Finding.Type

/** Makes a finding, which is harmful unless it says otherwise. */
export const finding = (known: Pick<Finding, "kind" | "found_by" | "address"> & Partial<Finding>): Finding => ({
  harmful: true,
  name: null,
  to: null,
  token: null,
  amount: null,
  percent: null,
  decimals: null,
  unit: null,
  ...known,
})

/**
 * Why a call was not run ahead of time as a whole: it or a part of it would revert today, its content is unknown, no node offers the method, none
 * answered in time, their answers were errors or malformed, or it schedules calls in more than three timelocks.
 */
export const NotRun = Schema.Literals(["reverts", "unknown", "unsupported", "timeout", "failed", "too_many"])
export type NotRun = typeof NotRun.Type

/** The judgement of a waiting call: what it would do if it ran, and whether that is harmful. */
export const CallVerdict = Schema.Struct({
  /** Whether running the call would page. */
  harmful: Schema.Boolean,
  /** The most important findings, with the harmful ones first. */
  findings: Schema.Array(Finding),
  /** Why the call was not run as a whole; null if it was. The parts that ran still have their findings. */
  not_run: Schema.NullOr(NotRun),
  /** How many of the watches' readings the run did not compare. */
  not_compared: Schema.Number,
  /** How many balances and codes the decoding needed and could not read. Each has counted against the call. */
  not_read: Schema.Number,
})
export type CallVerdict = typeof CallVerdict.Type

const TEXT = { kind: "string", optional: true } as const
const ADDRESS = { kind: "address", optional: true } as const
const NUMBER = { kind: "number", optional: true } as const

const FINDING = {
  kind: { kind: "string" },
  found_by: { kind: "string" },
  harmful: { kind: "bool" },
  address: { kind: "address" },
  name: TEXT,
  to: ADDRESS,
  token: ADDRESS,
  amount: { kind: "int", optional: true },
  percent: NUMBER,
  decimals: NUMBER,
  unit: TEXT,
} satisfies Record<keyof Finding, FieldType>

/** The type of a `CallVerdict` in an event. */
export const VERDICT: FieldType = {
  kind: "record",
  fields: {
    harmful: { kind: "bool" },
    findings: { kind: "list", items: { kind: "record", fields: FINDING } },
    not_run: TEXT,
    not_compared: { kind: "number" },
    not_read: { kind: "number" },
  } satisfies Record<keyof CallVerdict, FieldType>,
}
