import { Schema } from "effect"
import type { RecordType } from "../../../../core/plugin/index.ts"

/** Whether a selector sees only transactions, or also what contracts do inside them. That needs traces. */
export const Depth = Schema.Literals(["transaction", "any"])
export type Depth = typeof Depth.Type

/** How and where in its transaction something happened. Not part of ids, because nodes number calls differently. */
export const originFields = {
  via: { kind: "string" },
  path: { kind: "list", items: { kind: "number" } },
} as const satisfies RecordType["fields"]
