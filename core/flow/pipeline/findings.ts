import { Clock, Effect } from "effect"
import type { Fields } from "../../model/fields.ts"
import type { Decoding, Finding } from "../../plugin/contract/source.ts"
import type { SkippedRange } from "../../storage/stored.ts"

type Known = Pick<Finding, "level" | "problem" | "ifDerived" | "isWait" | "isOfService">

/** The most subjects that are remembered. A monitor can have millions of addresses, and each can be a subject. */
const KEPT_SUBJECTS = 1000

const SHOWN_PROBLEMS = 5

const STORED_SUBJECTS = 20

/** The subject under which a monitor's first repetition is stored among its errors of decoding. */
const REPETITION = "repetition"

/** A problem that was found with a monitor and has not cleared yet. */
export interface StandingFinding extends Pick<Finding, "isWait" | "isOfService"> {
  readonly subject: string
  readonly text: string
  /** When the problem was first found, in ms since 1970, if that is known. */
  readonly since: number | null
}

/** The texts of the first few findings, and a line that counts the rest. */
export const shownTexts = (found: ReadonlyArray<StandingFinding>): ReadonlyArray<string> => {
  const texts = found.slice(0, SHOWN_PROBLEMS).map(({ text }) => text)
  return found.length > texts.length
    ? [...texts, `and ${found.length - texts.length} more, which the log lists`]
    : texts
}

/** The problems that a source has found with one revision of a monitor. They last across runs of the source. */
export class Findings {
  readonly #problems = new Map<string, Known & Pick<StandingFinding, "since">>()
  readonly #decoded = new Set<string>()
  #decodingErrors: ReadonlyArray<SkippedRange> = []
  #firstRepetition: SkippedRange | null = null
  /** Since when its predicate, gate or reads have failed without judging a later event, in ms. */
  failingSince: number | null = null
  /** Called when the problems may have changed. */
  onChange: (() => void) | undefined
  /** Whether a watch derives the monitor now. */
  isDerived: (() => boolean) | undefined
  /** Explains how a match with these fields repeats one of another monitor, or returns null. */
  repetitionIn: ((fields: Fields) => string | null) | undefined

  /** The text of a problem, with advice that can be followed for this monitor. */
  #textOf({ problem, ifDerived }: Pick<Known, "problem" | "ifDerived">): string {
    return ifDerived !== undefined && this.isDerived?.() === true ? ifDerived : problem!
  }

  /** The block and the reason of the first match that repeated one of another monitor. */
  get firstRepetition(): Pick<SkippedRange, "from" | "reason"> | null {
    return this.#firstRepetition
  }

  noteRepetition(primary: number, reason: string): void {
    this.#firstRepetition ??= { subject: REPETITION, reason, from: primary, to: primary, count: 1 }
    this.onChange?.()
  }

  /** The errors of decoding, which are stored: a source finds the others again, but the next such event may take months. */
  get decodingErrors(): ReadonlyArray<SkippedRange> {
    return this.#decodingErrors
  }

  /** The findings that outlast a restart. */
  get stored(): ReadonlyArray<SkippedRange> {
    return this.#firstRepetition === null ? this.#decodingErrors : [...this.#decodingErrors, this.#firstRepetition]
  }

  /** Restores the findings that `stored` has listed: the errors of decoding, and the first repetition. */
  load(all: ReadonlyArray<SkippedRange>): void {
    const repetition = all.find(({ subject }) => subject === REPETITION) ?? null
    if (repetition !== this.#firstRepetition) this.onChange?.()
    this.#firstRepetition = repetition
    const stored = all.filter((one) => one !== repetition)
    for (const { subject } of this.#decodingErrors) this.#problems.delete(`decoding ${subject}`)
    for (const { subject, reason } of stored) this.note(`decoding ${subject}`, { level: "error", problem: reason })
    if (this.#decodingErrors.length > 0) this.onChange?.()
    this.#decodingErrors = stored
  }

  /**
   * Records or clears the problem of a subject, and returns the finding if it is new. A problem that only changes its
   * words is not new.
   */
  note(subject: string, finding: Known, now: number | null = null): Known | null {
    const before = this.#problems.get(subject)
    if (before !== undefined || finding.problem !== null) this.onChange?.()
    if (finding.problem === null) this.#problems.delete(subject)
    else if (before !== undefined || this.#problems.size < KEPT_SUBJECTS) {
      const isNew = before?.level !== finding.level
      this.#problems.set(subject, { ...finding, since: isNew ? now : before.since })
      if (isNew) return { ...finding, problem: this.#textOf(finding) }
    }
    return null
  }

  /**
   * Records whether a subject decodes, and returns the finding if it is new. Once a subject has decoded, its later
   * problems are warnings, because a contract may emit two forms of one event.
   */
  noteDecoding(decoding: Decoding, primary: number, now: number | null = null): Known | null {
    const { subject, problem, ifDerived } = decoding
    if (problem === null && this.#decoded.size < KEPT_SUBJECTS) this.#decoded.add(subject)
    const at = this.#decodingErrors.findIndex((one) => one.subject === subject)
    const level = this.#decoded.has(subject) || (decoding.level === "warning" && at === -1) ? "warning" : "error"
    if (problem === null) {
      if (at !== -1) this.#decodingErrors = this.#decodingErrors.toSpliced(at, 1)
    } else if (level === "error" && at === -1 && this.#decodingErrors.length < STORED_SUBJECTS) {
      const reason = this.#textOf({ problem, ifDerived })
      this.#decodingErrors = [...this.#decodingErrors, { subject, reason, from: primary, to: primary, count: 1 }]
    }
    return this.note(`decoding ${subject}`, { level, problem, ifDerived }, now)
  }

  /** The problems of a level, oldest first. */
  at(level: Finding["level"]): ReadonlyArray<StandingFinding> {
    return [...this.#problems].flatMap(([subject, one]) =>
      one.level === level
        ? [{ subject, text: this.#textOf(one), since: one.since, isWait: one.isWait, isOfService: one.isOfService }]
        : [],
    )
  }

  /** The first few problems of a level. */
  problems(level: Finding["level"]): ReadonlyArray<string> {
    return shownTexts(this.at(level))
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
export const noteFinding = (
  { id, findings }: Monitor,
  { subject, level, problem, ifDerived, isWait, isOfService }: Omit<Finding, "interest">,
) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) =>
    log(id, findings.note(subject, { level, problem, ifDerived, isWait, isOfService }, now)),
  )

/** Lists that were noted already: a source may repeat its list with each batch. */
const noted = new WeakSet<ReadonlyArray<Decoding>>()

/** Passes a batch's decoding results to the monitors that it was read for. Returns those that must be stored. */
export const noteDecoding = Effect.fnUntraced(function* <M extends Monitor>(
  monitors: ReadonlyMap<string, M>,
  decoding: ReadonlyArray<Decoding>,
  primary: number,
) {
  if (noted.has(decoding)) return []
  noted.add(decoding)
  const changed = new Set<M>()
  const now = yield* Clock.currentTimeMillis
  for (const one of decoding) {
    const monitor = monitors.get(one.interest)
    if (monitor === undefined) continue
    const { decodingErrors } = monitor.findings
    const found = monitor.findings.noteDecoding(one, primary, now)
    if (monitor.findings.decodingErrors !== decodingErrors) changed.add(monitor)
    if (found !== null) yield* log(one.interest, found)
  }
  return [...changed]
})
