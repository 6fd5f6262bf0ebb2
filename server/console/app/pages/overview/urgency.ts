/* Orders what needs a person, in the same way on the overview and under Contracts. */
import { percentLost } from "../../../loss.ts"
import type { Severity } from "../../api/graphql.ts"
import type { ShownMatch } from "../../api/incidents.ts"
import { dueAt, waitingOf } from "../matches/waiting.ts"

const SEVERITIES: ReadonlyArray<Severity> = ["CRITICAL", "WARNING", "INFO"]
const KINDS = ["open loss", "loss", "match", "waiting call", "fault", "silence", "planned silence"] as const

export interface Urgency {
  readonly severity: Severity
  readonly kind: (typeof KINDS)[number]
  /** Orders the items of one kind. Equal ones keep their order, so that a noisy monitor does not move the buttons about. */
  readonly order?: number
}

export const isOpenLoss = ({ kind, severity }: Urgency): boolean => kind === "open loss" && severity !== "INFO"

export const worstFirst = (a: Urgency, b: Urgency): number =>
  Number(isOpenLoss(b)) - Number(isOpenLoss(a)) ||
  SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
  KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) ||
  (a.order ?? 0) - (b.order ?? 0) ||
  0

export const urgencyOf = (match: ShownMatch, isOpen: boolean): Urgency => {
  const { severity } = match.message
  const call = waitingOf(match)
  if (isOpen && call) return { severity, kind: "waiting call", order: dueAt(call) }
  const percent = percentLost(match)
  if (percent === undefined) return { severity, kind: "match" }
  return { severity, kind: isOpen ? "open loss" : "loss", order: -percent }
}
