import { Effect } from "effect"
import {
  type Cursor,
  DEPARTED,
  type Fields,
  type SourceEvent,
  type StoredAnswer,
} from "../../../../core/plugin/index.ts"
import type { Member, ReadOutcome, ReadCheck } from "../reading/state/read-check.ts"
import { timeOf } from "../routing/log-events.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { MAX_MEMBERS, type Row } from "../selectors/each.ts"
import { isTextOf } from "../selectors/keys.ts"
import { isComputed, type StateAnswers, type StateRequest, type Unread } from "../selectors/reads/request.ts"
import { reachOf, usualDistance } from "../selectors/state.ts"
import type { SampleBlock } from "../stored.ts"
import { announcedOf, isAnnounced } from "./causes/announcements.ts"
import { causeFields } from "./causes/cause.ts"
import { mintedOf } from "./causes/minted.ts"
import type { Unexplained } from "./causes/searches.ts"
import { comparedWith, keepLastValues } from "./last-value.ts"
import { peaksOf } from "./peaks.ts"
import { waitingFields } from "./queues/events.ts"
import { decodeSample, type MemberAnswers, type Sample } from "./sample.ts"
import { Step } from "./step.ts"
import { extremesOf, previousForWatch } from "./window.ts"

/** Returns the cursor of a block's sample, which comes after everything that happened in the block. */
export const sampleCursor = ({ number }: Pick<SampleBlock, "number">): Cursor => ({
  primary: number,
  secondary: 2 ** 30,
})

/** How many members are prepared in one turn of the event loop. */
const MEMBERS_PER_TURN = 250

const TOO_MANY = `each has more than ${MAX_MEMBERS} members, and only the first ${MAX_MEMBERS} were read; split the monitor`

const answersBefore = (steps: ReadonlyArray<Step>): MemberAnswers["answers"] =>
  Object.fromEntries(steps.map(({ before, request: { key } }) => [key, before.answers[key] ?? null]))

/** The sample that one interest wants of one block, while it is read. */
export class DueSample {
  readonly route: StateRoute
  readonly sample: Sample
  /** Why members are left out whatever the nodes answer. */
  problem: string | null = null
  /** Why the last attempt left members unread. */
  unread: Unread | null = null
  /** The changes since the last sample whose transaction a match needs. `events` finds them. */
  readonly unexplained: Array<Unexplained> = []
  /** Each read of each member since the last sample, if the selector asks about changes. `events` finds them too. */
  readonly steps: Array<Step> = []
  /** Whether `events` has noted peaks, so that the sample must be stored again. */
  hasNewPeaks = false
  /** The keys of the optional requests that no node answered. */
  readonly #givenUp = new Set<string>()
  /** The keys of the members; null while they are not known. */
  #keys: ReadonlySet<string> | null = null
  /** The call that lists the members, until it has an answer. */
  #openCall: StateRequest | null = null
  /** The members on which the predicate may be true. */
  readonly #wanted: Array<Member> = []
  #open: Array<Member> = []

  constructor(route: StateRoute, { number, hash, timestamp }: SampleBlock, stored: StoredAnswer | undefined) {
    this.route = route
    const { every } = route.watched
    const keptUntil =
      number + usualDistance(every) + usualDistance({ unit: "seconds", length: reachOf(route.watched) ?? 0 })
    this.sample =
      stored === undefined
        ? { interest: route.id, block: { number, hash, timestamp }, members: new Map(), listing: undefined, keptUntil }
        : decodeSample(stored)
  }

  /**
   * Adds the members to read. If a call lists them, they come from its stored answer, or else that call becomes the
   * next request.
   */
  addMembers(rows: ReadonlyArray<Row> = []): Effect.Effect<void> {
    const { route, sample } = this
    const { call } = route.watched
    if (call === null) return this.#add(rows)
    if (route.mayMatch?.({ kind: "state", block: sample.block }) === false) return Effect.void
    this.#openCall = this.listed === undefined ? call.request : null
    const keys = call.keysOf(this.listed ?? null)
    if (keys === null) return Effect.void
    route.lastListed = Math.min(keys.length, MAX_MEMBERS)
    return this.#add(keys.map((key) => ({ key })))
  }

  readonly #add = Effect.fnUntraced(function* (this: DueSample, rows: ReadonlyArray<Row>) {
    this.#keys = new Set(rows.map(({ key }) => key))
    if (rows.length > MAX_MEMBERS) this.problem = TOO_MANY
    for (const [i, row] of rows.slice(0, MAX_MEMBERS).entries()) {
      const { key } = row
      if ((i + 1) % MEMBERS_PER_TURN === 0) yield* Effect.yieldNow
      if (this.route.mayMatch?.({ kind: "state", key: this.route.fieldOf(key), block: this.sample.block }) === false)
        continue
      const requests = this.route.requestsOf(row)
      if (typeof requests === "string") this.problem ??= `a member of each does not fit ${requests}`
      else this.#wanted.push({ key, requests })
    }
    this.#open = this.#wanted.filter((member) => this.#missing(member).length > 0)
  })

  /** The answer of the call that lists the members; undefined if there is none. */
  get listed(): string | null | undefined {
    const { listing } = this.sample
    return listing?.[0] === this.route.watched.call?.request.key ? listing?.[1] : undefined
  }

  get awaitsMembers(): boolean {
    return this.#openCall !== null
  }

  get isComplete(): boolean {
    return this.#open.length === 0 && !this.awaitsMembers
  }

  /** Whether the sample is incomplete, and another attempt may complete it. */
  get isOpen(): boolean {
    return !this.isComplete && this.unread?.isGone !== true
  }

  /**
   * Whether the sample can tell the read check if the reads work: some member was read, or there are no members to
   * read.
   */
  get hasAnswers(): boolean {
    return (
      this.#open.length < this.#wanted.length ||
      (this.#keys === null ? this.listed !== undefined : this.#keys.size === 0)
    )
  }

  /** The requests that still lack an answer. */
  get requests(): ReadonlyArray<StateRequest> {
    return this.#openCall !== null ? [this.#openCall] : this.#open.flatMap((member) => this.#missing(member))
  }

  /** The `requests` that are not optional, and without which the sample is incomplete. */
  get required(): ReadonlyArray<StateRequest> {
    if (this.#openCall !== null) return [this.#openCall]
    return this.#open.flatMap((member) => this.#missing(member).filter((one) => this.#needs(member, one)))
  }

  #needs({ requests }: Member, { key }: StateRequest): boolean {
    return this.route.watched.reads.some(({ isOptional }, i) => !isOptional && requests[i]!.key === key)
  }

  /** Returns the outcome of each plugin's function among `requests`. */
  runsIn({ unread }: StateAnswers): ReadonlyArray<ReadOutcome> {
    const { route: interest } = this
    const { call, reads } = interest.watched
    if (this.#openCall !== null) return [{ interest, read: call!.read, why: unread.get(this.#openCall.key) }]
    return reads.flatMap((read, i) =>
      isComputed(read) ? this.#open.map(({ requests }) => ({ interest, read, why: unread.get(requests[i]!.key) })) : [],
    )
  }

  /** Keeps the answers to `requests`. Returns whether that changed the sample. */
  accept(state: StateAnswers): Effect.Effect<boolean> {
    if (this.#openCall === null) return Effect.succeed(this.#acceptReads(state))
    const { key } = this.#openCall
    this.unread = state.unread.get(key) ?? null
    if (this.unread !== null) return Effect.succeed(false)
    this.sample.listing = [key, state.answers.get(key) ?? null]
    return Effect.as(this.addMembers(), true)
  }

  /** Keeps the answers of the members that are complete now. Returns whether there are any. */
  #acceptReads({ answers, unread }: StateAnswers): boolean {
    const { block, members } = this.sample
    const open = this.#open
    this.#open = []
    this.unread = null
    for (const member of open) {
      const missing = this.#missing(member)
      const failed = missing.find((one) => unread.has(one.key) && this.#needs(member, one))
      if (failed === undefined) {
        for (const { key } of missing) if (unread.has(key)) this.#givenUp.add(key)
        const added = Object.fromEntries(missing.map(({ key }) => [key, answers.get(key) ?? null]))
        members.set(member.key, { block, answers: { ...this.#answersOf(member.key), ...added } })
      } else {
        this.unread = unread.get(failed.key)!
        this.#open.push(member)
      }
    }
    return this.#open.length < open.length
  }

  /** Reports the sample's answers to the read check, which shows failing reads on the monitor. */
  tell(check: ReadCheck): Effect.Effect<void> {
    const answerOf = ({ key }: StateRequest, member: string) =>
      this.#givenUp.has(key) ? undefined : (this.#answersOf(member)[key] ?? null)
    return check.noteSample(this.route, this.sample.block.number, this.complete, answerOf, this.listed)
  }

  /**
   * Copies from the previous sample the answers of members that were not read, and the last value of each read that has
   * none now. Returns whether that changed the sample.
   */
  carryOver(previous: Sample): boolean {
    const { members } = this.sample
    const absent = [...previous.members.keys()].filter((key) => !members.has(key) && !this.#hasLeft(key))
    for (const key of absent) members.set(key, previous.members.get(key)!)
    // A selector with announcers reports both the loss of a value and its return.
    const withLastValues = (this.route.watched.announcers.size > 0 ? [] : this.complete).filter((member) => {
      const before = previous.members.get(member.key)
      return before !== undefined && keepLastValues(member, members.get(member.key)!, before)
    })
    return absent.length + withLastValues.length > 0
  }

  /**
   * One event for each member that was read, or for each call that waits in a queue.
   *
   * @param window the samples of the selector's `window`, oldest first
   */
  events(previous: Sample | null, window: ReadonlyArray<Sample>): ReadonlyArray<SourceEvent> {
    const { watched, mayHit } = this.route
    const { block, members } = this.sample
    const shared = this.#position
    if (watched.queue !== null)
      return waitingFields(watched.queue, this.sample).map((fields) => ({ ...shared, fields }))
    return this.complete.map((member) => {
      const { key, requests } = member
      const extremes = watched.window === null ? null : extremesOf(watched, member, window)
      const peaks = peaksOf(watched, member, window)
      this.hasNewPeaks ||= peaks.isNew
      const now = members.get(key)!
      const before = this.#withAddedReads(previous?.members.get(key), member, now)
      const origin = this.route.originOf(key, block.number)
      const compared = (i: number) => comparedWith(requests[i]!, now, before!)
      const sampled = () =>
        before && {
          block: before.block,
          answers: Object.fromEntries(requests.map(({ key }, i) => [key, compared(i).answers[key] ?? null])),
        }
      const previousOf = (earlier: MemberAnswers) => {
        const decoded = this.#decode(requests, earlier)
        return watched.window === null ? decoded : previousForWatch(decoded, watched, member, [before!, now])
      }
      const fields = (earlier = sampled()) => ({
        kind: "state",
        key: this.route.fieldOf(key),
        ...origin,
        ...this.#decode(requests, now),
        previous: earlier === undefined ? null : previousOf(earlier),
        ...extremes,
        peaks: peaks.field,
      })
      const { announcers } = watched
      const isExplained = watched.includesTransaction || watched.includesMinted
      if (!isExplained && announcers.size === 0) return { ...shared, fields: () => fields() }
      const steps =
        before === undefined
          ? []
          : watched.reads.flatMap(({ isOptional }, i) =>
              isOptional ? [] : [new Step(watched, member, i, compared(i), now)],
            )
      this.steps.push(...steps)
      // A deployment that is found later turns a change into none.
      const changes = () => steps.filter(({ isChange }) => isChange)
      // A mint and a burn can cancel out.
      const open = watched.includesMinted ? steps.filter(({ isTraceable }) => isTraceable) : changes()
      const isWanted = () => !watched.includesMinted || mayHit?.({ ...fields(), minted: mintedOf(open[0]) }) !== false
      // The sender of an announced change must not be blamed for a silent one, and it is not known yet which is which.
      if (isExplained && open.length > 0 && mayHit?.(fields()) !== false)
        for (const step of announcers.size === 0 ? open.slice(0, 1) : open) this.unexplained.push({ step, isWanted })
      return {
        ...shared,
        fields: () => ({
          ...fields(before && { block: before.block, answers: { ...sampled()!.answers, ...answersBefore(steps) } }),
          announced: announcedOf(watched, changes()),
          minted: mintedOf(open[0]),
          ...causeFields(changes().find((step) => !isAnnounced(watched, step)) ?? changes()[0]),
        }),
      }
    })
  }

  /**
   * Completes a member's earlier reading with the current answers to the reads that a watch has added to an alarm since. Such
   * an alarm pages when a getter begins to answer, and a getter that was merely not asked before has not changed.
   */
  #withAddedReads(before: MemberAnswers | undefined, { requests }: Member, now: MemberAnswers) {
    if (before === undefined) return before
    const added = requests.filter(({ key }) => before.answers[key] === undefined)
    if (added.length === 0 || this.route.custody?.()?.reveals !== "control") return before
    const answers = Object.fromEntries(added.map(({ key }) => [key, now.answers[key] ?? null]))
    return { ...before, answers: { ...before.answers, ...answers } }
  }

  /** One event for each member of the last sample that the call no longer lists. The runtime follows lists itself. */
  departures(last: Sample | null): ReadonlyArray<SourceEvent> {
    const { call } = this.route.watched
    if (last === null || call === null) return []
    return [...last.members].flatMap(([key, { answers }]) => {
      // The key may be of another type, if the monitor was edited.
      if (!this.#hasLeft(key) || !isTextOf(call.keyType, key)) return []
      const requests = this.route.requestsOf({ key })
      if (typeof requests === "string") return []
      const fields = () => ({
        kind: "state",
        key: this.route.fieldOf(key),
        ...this.#decode(requests, { answers, block: this.sample.block }),
        previous: null,
        highest: null,
        lowest: null,
        peaks: null,
        trusted: null,
        forwarded: null,
        announced: announcedOf(this.route.watched, []),
        minted: null,
        ...causeFields(undefined),
        [DEPARTED]: true,
      })
      return [{ ...this.#position, fields }]
    })
  }

  #hasLeft(key: string): boolean {
    return this.#keys?.has(key) === false
  }

  get #position(): Omit<SourceEvent, "fields"> {
    const { block } = this.sample
    return { cursor: sampleCursor(block), index: 0, interests: [this.route.id], time: timeOf(block) }
  }

  #decode(requests: ReadonlyArray<StateRequest>, { block, answers }: MemberAnswers): Fields {
    const values = this.route.watched.reads.map((read, i) => [
      read.name,
      read.decode(answers[requests[i]!.key] ?? null),
    ])
    return { reads: Object.fromEntries(values), block }
  }

  /** The members that were read. */
  get complete(): ReadonlyArray<Member> {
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
