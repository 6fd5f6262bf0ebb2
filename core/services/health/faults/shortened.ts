import { counted } from "../../../base/format.ts"
import { firstFew } from "../../../base/text.ts"
import { type Fault, textOfCause, withDetail } from "./fault.ts"

/** How many monitors or leftovers are named for one cause. */
const NAMED = 20

const isLeftover = ({ cause }: Fault): boolean => cause === "resource_left_over"

const theRest = (first: Fault, count: number): Fault => {
  const [kind, what, remedy] = isLeftover(first)
    ? (["server", "more resource", "The server's log names them all."] as const)
    : (["monitor", "more monitor", "List them with the query searchMonitors(withProblems: true)."] as const)
  const text = `the same holds for ${counted(count, what)}`
  return { kind, resource: null, cause: first.cause, severity: first.severity, text, remedy, since: null }
}

/** How many groups of dead letters are named. */
const LETTER_GROUPS = 10

/** The key by which faults are grouped to shorten their list. A fault that is never shortened is its own key. */
const kinOf = (fault: Fault): unknown => {
  const { kind, cause, severity, resource } = fault
  if (cause === "job_failing") return `${cause} ${resource}`
  return kind === "monitor" || cause === "dead_letters" || isLeftover(fault) ? `${cause} ${severity}` : fault
}

/**
 * Joins the faults of a server's failing background jobs into one. Jobs that fail together mostly have one cause, such
 * as the database of actions.
 */
const jobsAsOne = (jobs: ReadonlyArray<Fault>): Fault => {
  const { subject: _, ...first } = jobs[0]!
  const common = textOfCause(first.cause)
  const details = jobs.map(({ text }) => text.slice(withDetail(common, "").length))
  return { ...first, text: withDetail(common, firstFew(details, 3)) }
}

const firstOf = (alike: ReadonlyArray<Fault>): ReadonlyArray<Fault> => {
  const first = alike[0]!
  if (first.cause === "dead_letters") return alike.slice(0, LETTER_GROUPS)
  if (first.cause === "job_failing") return [jobsAsOne(alike)]
  const named = [...Map.groupBy(alike, (one) => (isLeftover(one) ? one : one.resource)).values()]
  return named.length <= NAMED ? alike : [...named.slice(0, NAMED).flat(), theRest(first, named.length - NAMED)]
}

/** Replaces the faults of which there can be thousands with the first few. */
export const shortened = (all: ReadonlyArray<Fault>): ReadonlyArray<Fault> =>
  [...Map.groupBy(all, kinOf).values()].flatMap(firstOf)
