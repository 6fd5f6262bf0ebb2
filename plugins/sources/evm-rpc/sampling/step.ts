import { hash } from "node:crypto"
import { type FieldValue, oncePerObject } from "../../../../core/plugin/index.ts"
import type { Format } from "../../../shared/stored.ts"
import type { Member } from "../reading/state/read-check.ts"
import type { Read } from "../selectors/reads/read.ts"
import { isDirect, type StateRequest } from "../selectors/reads/request.ts"
import type { WatchedState } from "../selectors/state.ts"
import { NOTES, readNote, writeNote } from "./notes.ts"
import type { MemberAnswers, Sample } from "./sample.ts"

export const NOBODY: ReadonlySet<string> = new Set()

/**
 * A short hash of a set of addresses. It is part of stored keys, so that a finding no longer applies after `trusted` is
 * edited.
 */
export const checksumOf = oncePerObject((addresses: ReadonlySet<string>) =>
  hash("sha256", [...addresses].join()).slice(0, 12),
)

/**
 * The cache of decoded values for a read. Each sample is in the windows of many later ones, and is decoded only once.
 */
const decodedBy = oncePerObject(() => new WeakMap<MemberAnswers, { key: string; value: FieldValue }>())

export const valueIn = (reading: MemberAnswers, read: Read, { key }: StateRequest): FieldValue => {
  const decoded = decodedBy(read)
  if (decoded.get(reading)?.key !== key) decoded.set(reading, { key, value: read.decode(reading.answers[key] ?? null) })
  return decoded.get(reading)!.value
}

/**
 * Returns a member's readings in which a read has a value, oldest first. A reading that later samples carry over counts
 * once.
 */
export const readingsIn = (samples: ReadonlyArray<Sample>, key: string, read: Read, request: StateRequest) => {
  const readings: Array<{ readonly sample: Sample; readonly reading: MemberAnswers }> = []
  for (const sample of samples) {
    const reading = sample.members.get(key)
    if (reading === undefined || reading.block.hash === readings.at(-1)?.reading.block.hash) continue
    if (valueIn(reading, read, request) !== null) readings.push({ sample, reading })
  }
  return readings
}

/** The answers to the request for a balance at two blocks. */
export type Span = Pick<Step, "request" | "holder" | "before" | "after">

/** A kind of fact that a search finds out about a step. */
export type Finding<Value> = Format<Value, "request" | "since" | "trusted" | "events">

/**
 * One read of one member, from a reading to the next. What is found out about the blocks between them is stored with the
 * later reading, so that a restart or a second read gives the same event.
 */
export class Step {
  readonly read: Read
  readonly request: StateRequest
  readonly trusted: ReadonlySet<string>
  readonly after: MemberAnswers
  readonly #sampled: MemberAnswers

  /** `index` is the position of the read in the selector. */
  constructor(watched: WatchedState, member: Member, index: number, before: MemberAnswers, after: MemberAnswers) {
    this.read = watched.reads[index]!
    this.request = member.requests[index]!
    this.trusted = watched.trusted.get(this.read.name) ?? NOBODY
    this.#sampled = before
    this.after = after
  }

  /**
   * The earlier reading. For a contract that was deployed within the step, it is the reading of the block of its
   * deployment.
   */
  get before(): MemberAnswers {
    return this.finding(NOTES.deployment) ?? this.#sampled
  }

  /**
   * Whether a change of the answer must come from a transaction in the step's blocks. That is false for a read of
   * another network or of an earlier block.
   */
  get isTraceable(): boolean {
    const { key, blocksAgo } = this.request
    return isDirect(this.request) && blocksAgo === 0 && this.before.answers[key] !== undefined
  }

  /** Whether something in the step's blocks has changed the answer. */
  get isChange(): boolean {
    const { key } = this.request
    return this.isTraceable && this.before.answers[key] !== this.after.answers[key]
  }

  /** How much the value fell. It is negative for a rise, and zero unless both values are integers. */
  get fall(): bigint {
    const [before, after] = [this.before, this.after].map((reading) => valueIn(reading, this.read, this.request))
    return typeof before === "bigint" && typeof after === "bigint" ? before - after : 0n
  }

  /** The address whose balance is read, or null if the read is no balance. */
  get holder(): string | null {
    const { kind, address, data } = this.request
    return this.read.holder === null ? null : (kind === "balance" ? address : `0x${data.slice(-40)}`).toLowerCase()
  }

  /**
   * Returns what a search found about this step: undefined if there was no search, and null if it found nothing.
   *
   * @param events the checksum of the events, for an announcement
   */
  finding<Value>(what: Finding<Value>, events?: string): Value | null | undefined {
    return readNote(this.after, what, this.#subject(events))
  }

  note<Value>(what: Finding<Value>, value: Value | null, events?: string): void {
    writeNote(this.after, what, this.#subject(events), value)
  }

  #subject(events = "") {
    return { request: this.request.key, since: this.#sampled.block.number, trusted: checksumOf(this.trusted), events }
  }
}
