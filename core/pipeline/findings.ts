import { Effect } from "effect"
import type { Decoding, Finding } from "../plugin/source.ts"

type Known = Pick<Finding, "level" | "problem">

/** A monitor can have millions of addresses, and each can be a subject. */
const KEPT_SUBJECTS = 1000

const SHOWN_PROBLEMS = 5

/** What its source has found wrong with a monitor revision, across runs. */
export class Findings {
  readonly #problems = new Map<string, Known>()
  readonly #decoded = new Set<string>()

  /** Returns the finding if it is new. A problem that only changes its words is not. */
  note(subject: string, finding: Known): Known | null {
    const before = this.#problems.get(subject)
    if (finding.problem === null) this.#problems.delete(subject)
    else if (before !== undefined || this.#problems.size < KEPT_SUBJECTS) {
      this.#problems.set(subject, finding)
      if (before?.level !== finding.level) return finding
    }
    return null
  }

  /** Once a subject has decoded, its later problems are warnings: a contract may emit two forms of one event. */
  noteDecoding({ subject, problem }: Decoding): Known | null {
    if (problem === null && this.#decoded.size < KEPT_SUBJECTS) this.#decoded.add(subject)
    return this.note(`decoding ${subject}`, { level: this.#decoded.has(subject) ? "warning" : "error", problem })
  }

  /** The first few problems of a level. */
  problems(level: Finding["level"]): ReadonlyArray<string> {
    const all = [...this.#problems.values()].flatMap((one) => (one.level === level ? (one.problem ?? []) : []))
    const more = all.length - SHOWN_PROBLEMS
    return more > 0 ? [...all.slice(0, SHOWN_PROBLEMS), `and ${more} more, which the log lists`] : all
  }
}

const log = (monitor: string, found: Known | null): Effect.Effect<void> =>
  found === null
    ? Effect.void
    : Effect.logWithLevel(found.level === "error" ? "Error" : "Warn")(`monitor "${monitor}": ${found.problem}`)

interface Monitor {
  readonly id: string
  readonly findings: Findings
}

/** Records a finding, and logs it if it is new. */
export const noteFinding = ({ id, findings }: Monitor, { subject, level, problem }: Omit<Finding, "interest">) =>
  log(id, findings.note(subject, { level, problem }))

/** Lists that were noted already: a source may repeat its list with each batch. */
const noted = new WeakSet<ReadonlyArray<Decoding>>()

/** Passes a batch's decoding results to the monitors that it was read for. */
export const noteDecoding = Effect.fnUntraced(function* (
  monitors: ReadonlyMap<string, Monitor>,
  decoding: ReadonlyArray<Decoding>,
) {
  if (noted.has(decoding)) return
  noted.add(decoding)
  for (const one of decoding) {
    const found = monitors.get(one.interest)?.findings.noteDecoding(one) ?? null
    if (found !== null) yield* log(one.interest, found)
  }
})
