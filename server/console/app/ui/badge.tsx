import type { ReactNode } from "react"
import type { Severity } from "../api/graphql.ts"

/** The colour of a state. Colour means state, and never stands without a word. */
export type Tone = "good" | "warning" | "bad" | "neutral"

interface Props {
  readonly tone: Tone
  readonly children: ReactNode
}

export const Badge = ({ tone, children }: Props) => (
  <span className="badge" data-tone={tone}>
    {children}
  </span>
)

/** A dot and a word. It is quieter than a badge, for the states in a table. */
export const Status = ({ tone, children }: Props) => (
  <span className="status" data-tone={tone}>
    {children}
  </span>
)

/** Capitalises a name of the API, such as `RUNNING` to `Running`. */
export const capitalised = (name: string): string => name[0]!.toUpperCase() + name.slice(1).toLowerCase()

const SEVERITY_TONES: Readonly<Record<Severity, Tone>> = { CRITICAL: "bad", WARNING: "warning", INFO: "neutral" }

export const SeverityBadge = ({ severity }: { readonly severity: Severity }) => (
  <Badge tone={SEVERITY_TONES[severity]}>{capitalised(severity)}</Badge>
)
