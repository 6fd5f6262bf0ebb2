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
