import type { FieldType, JsonObject } from "../../../../core/plugin/index.ts"

/** What a waiting call would do. It is stored with the sample, and is the field `verdict` of its event, so it is plain JSON. */
export type Verdict = {
  /** Whether running the call would page. */
  readonly harmful: boolean
  readonly findings: ReadonlyArray<JsonObject>
  /** Why the call was not run ahead of time; null if it was. */
  readonly not_run: string | null
}

/** The type of a `Verdict` in an event. Integers of kind `int` are stored as decimal text, and addresses in lower case. */
export const VERDICT: FieldType = {
  kind: "record",
  fields: {
    harmful: { kind: "bool" },
    findings: { kind: "list", items: { kind: "record", fields: {} } },
    not_run: { kind: "string", optional: true },
  },
}
