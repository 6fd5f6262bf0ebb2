import { Effect } from "effect"
import type { Cursor, SourceEvent, StoredAnswer } from "../../../../core/plugin/index.ts"
import type { Member, ReadCheck } from "../reading/state/read-check.ts"
import { timeOf } from "../routing/log-events.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { MAX_MEMBERS, type Row } from "../selectors/each.ts"
import type { StateAnswers, StateRequest, Unread } from "../selectors/reads/request.ts"
import { decodeSample, type MemberAnswers, type Sample, type SampleBlock } from "./sample.ts"
import { usualDistance } from "./sampled-blocks.ts"

/** A sample comes after everything that happened in its block. */
export const sampleCursor = ({ number }: Pick<SampleBlock, "number">): Cursor => ({
  primary: number,
  secondary: 2 ** 30,
})

/** Members that are prepared in one turn of the event loop. */
const AT_ONCE = 250

const TOO_MANY = `each has more than ${MAX_MEMBERS} members, and only the first ${MAX_MEMBERS} were read; split the monitor`

/** The sample that one interest wants of one block, while it is read. */
export class DueSample {
  readonly route: StateRoute
  readonly sample: Sample
  /** Why members are left out whatever the nodes answer. */
  problem: string | null = null
  /** Why the last attempt left members unread. */
  unread: Unread | null = null
  readonly #keys: Array<string> = []
  /** The members on which the predicate may be true. */
  readonly #wanted: Array<Member> = []
  #open: Array<Member> = []

  constructor(route: StateRoute, { number, hash, timestamp }: SampleBlock, stored: StoredAnswer | undefined) {
    this.route = route
    const keptUntil = number + usualDistance(route.watched.every)
    this.sample =
      stored === undefined
        ? { interest: route.id, block: { number, hash, timestamp }, members: new Map(), keptUntil }
        : decodeSample(stored)
  }

  readonly addMembers = Effect.fnUntraced(function* (this: DueSample, rows: ReadonlyArray<Row>) {
    if (rows.length > MAX_MEMBERS) this.problem = TOO_MANY
    for (const row of rows.slice(0, MAX_MEMBERS)) {
      const { key } = row
      if (this.#keys.push(key) % AT_ONCE === 0) yield* Effect.yieldNow
      if (this.route.mayMatch?.({ kind: "state", key, block: this.sample.block }) === false) continue
      const requests = this.route.requestsOf(row)
      if (typeof requests === "string") this.problem ??= `a member of each does not fit ${requests}`
      else this.#wanted.push({ key, requests })
    }
    this.#open = this.#wanted.filter((member) => this.#missing(member).length > 0)
  })

  get isComplete(): boolean {
    return this.#open.length === 0
  }

  /** Whether it is incomplete, and another attempt may change that. */
  get isOpen(): boolean {
    return !this.isComplete && this.unread?.isGone !== true
  }

  /** Whether it shows how the reads fare. It also does if the last member was removed. */
  get hasAnswers(): boolean {
    return this.#open.length < this.#wanted.length || this.#keys.length === 0
  }

  get requests(): ReadonlyArray<StateRequest> {
    return this.#open.flatMap((member) => this.#missing(member))
  }

  /** Keeps the answers of the members that are complete now. Returns whether there are any. */
  accept({ answers, unread }: StateAnswers): boolean {
    const { block, members } = this.sample
    const open = this.#open
    this.#open = []
    this.unread = null
    for (const member of open) {
      const missing = this.#missing(member)
      const failed = missing.find(({ key }) => unread.has(key))
      if (failed === undefined) {
        const added = Object.fromEntries(missing.map(({ key }) => [key, answers.get(key) ?? null]))
        members.set(member.key, { block, answers: { ...this.#answersOf(member.key), ...added } })
      } else {
        this.unread = unread.get(failed.key)!
        this.#open.push(member)
      }
    }
    return this.#open.length < open.length
  }

  tell(check: ReadCheck): Effect.Effect<void> {
    const answerOf = ({ key }: StateRequest, member: string) => this.#answersOf(member)[key] ?? null
    return check.noteSample(this.route, this.sample.block.number, this.#complete, answerOf)
  }

  /** Gives the members that were not read their older answers. Returns whether that changed the sample. */
  carryOver(previous: Sample): boolean {
    const { members } = this.sample
    const absent = this.#keys.filter((key) => !members.has(key) && previous.members.has(key))
    for (const key of absent) members.set(key, previous.members.get(key)!)
    return absent.length > 0
  }

  /** One event for each member that was read. */
  events(previous: Sample | null): ReadonlyArray<SourceEvent> {
    const { block, members } = this.sample
    const { id, watched } = this.route
    const shared = {
      cursor: sampleCursor(block),
      index: 0,
      interests: [id],
      time: timeOf(block),
    }
    return this.#complete.map(({ key, requests }) => {
      const decode = ({ block, answers }: MemberAnswers) => ({
        reads: Object.fromEntries(
          watched.reads.map((read, i) => [read.name, read.decode(answers[requests[i]!.key] ?? null)]),
        ),
        block,
      })
      const [now, before] = [members.get(key)!, previous?.members.get(key)]
      const origin = this.route.originOf(key, block.number)
      const fields = () => ({
        kind: "state",
        key,
        ...origin,
        ...decode(now),
        previous: before === undefined ? null : decode(before),
      })
      return { ...shared, fields }
    })
  }

  get #complete(): ReadonlyArray<Member> {
    const open = new Set(this.#open)
    return this.#wanted.filter((member) => !open.has(member))
  }

  #answersOf(key: string): MemberAnswers["answers"] {
    const known = this.sample.members.get(key)
    return known?.block.hash === this.sample.block.hash ? known.answers : {}
  }

  #missing({ key, requests }: Member): ReadonlyArray<StateRequest> {
    const answers = this.#answersOf(key)
    return requests.filter((request) => answers[request.key] === undefined)
  }
}
