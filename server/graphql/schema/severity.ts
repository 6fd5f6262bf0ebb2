import type { Severity } from "../../../core/model/for-server.ts"
import { builder } from "../builder.ts"
import { invalid } from "../errors.ts"

export const SeverityType = builder.enumType("Severity", {
  description: "How urgent a monitor's matches are.",
  values: {
    INFO: { value: "info", description: "Good to know." },
    WARNING: { value: "warning", description: "Needs a look. The default." },
    CRITICAL: { value: "critical", description: "Needs someone now." },
  } as const,
})

/** A `severity` filter. Throws INVALID for an empty list. */
export const severities = (given: ReadonlyArray<Severity> | null | undefined): ReadonlyArray<Severity> | undefined => {
  if (given?.length !== 0) return given == null ? undefined : [...new Set(given)]
  throw invalid([{ path: "severity", message: "is an empty list, which selects nothing; name one, or leave it out" }])
}
