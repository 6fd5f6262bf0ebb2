import { builder } from "../builder.ts"

export const SeverityType = builder.enumType("Severity", {
  description: "How urgent a monitor's matches are.",
  values: {
    INFO: { value: "info", description: "Good to know." },
    WARNING: { value: "warning", description: "Needs a look. The default." },
    CRITICAL: { value: "critical", description: "Needs someone now." },
  } as const,
})
