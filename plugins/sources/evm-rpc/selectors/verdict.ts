/* What the judge finds about a waiting call. It is stored with a sample, and is the field `verdict` of its event. */
import type { FieldType } from "../../../../core/plugin/index.ts"

/** One thing that a call would do. Addresses are in lower case, and integers are decimal text. */
export type Finding = {
  /**
   * - `control`, `upgrade`: a well-known function changes who controls `address`, or its code.
   * - `delegate`: `address` lets the code at `to` act in its name.
   * - `value`: the read `name` of `address` would change. It would be `to` or `amount`, or gain the entry `to`.
   * - `event`: `address` would log the event `name`, whose argument `account` is `to`.
   * - `loss`: `address` would lose `amount` of `token`, or of its coin. `to` is set if it gets all of that.
   * - `total`: like `loss`, but together with the other calls that wait in the same queue.
   * - `approval`: `to` could take `amount` of `token` from `address` later, and that loss would page.
   */
  readonly kind: "control" | "upgrade" | "delegate" | "value" | "event" | "loss" | "total" | "approval"
  readonly found_by: "decoding" | "running"
  /** Whether it would page. */
  readonly harmful: boolean
  readonly address: string
  readonly name: string | null
  readonly to: string | null
  readonly token: string | null
  readonly amount: string | null
  /** The share of the holding, rounded down. Null if the balance could not be read. */
  readonly percent: number | null
  /** The decimals of the holding's monitor, from which `unit` comes too. */
  readonly decimals: number | null
  readonly unit: string | null
}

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
 * Why a call was not run ahead of time: it would revert today, its content is unknown, no node offers the method, none
 * answered in time, or their answers were errors or malformed.
 */
export type NotRun = "reverts" | "unknown" | "unsupported" | "timeout" | "failed" | "too_many"

/** The judgement of a waiting call: what it would do if it ran, and whether that is harmful. */
export type CallVerdict = {
  /** Whether running the call would page. */
  readonly harmful: boolean
  /** The most important findings, with the harmful ones first. */
  readonly findings: ReadonlyArray<Finding>
  /** Why the call was not run; null if it was. */
  readonly not_run: NotRun | null
  /** How many of the watches' readings the run did not compare. */
  readonly not_compared: number
  /** How many balances and codes the decoding needed and could not read. Each has counted against the call. */
  readonly not_read: number
}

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
