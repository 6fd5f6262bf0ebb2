import { Schema } from "effect"
import type { RecordType } from "../../../../core/plugin/index.ts"
import { HASH } from "../wire/abi.ts"

/** The transaction of an event. */
export const transactionFields: RecordType = {
  kind: "record",
  fields: { hash: HASH, index: { kind: "number" } },
}

/** The block of an event. */
export const blockFields: RecordType = {
  kind: "record",
  fields: { number: { kind: "number" }, hash: HASH, timestamp: { kind: "number", optional: true } },
}

/** Whether a selector sees only transactions, or also what contracts do inside them. That needs traces. */
export const Depth = Schema.Literals(["transaction", "any"])
export type Depth = typeof Depth.Type

/** How and where in its transaction something happened. Not part of ids, because nodes number calls differently. */
export const originFields = {
  via: { kind: "string" },
  path: { kind: "list", items: { kind: "number" } },
} as const satisfies RecordType["fields"]
