import type { Alert } from "../../core/model/sink-event.ts"
import { indexInBlock } from "../../server/devnet/simulated/faults/numbering.ts"
import { keyOf } from "./oracle.ts"
import { isRuleMonitor, readRuleMatch } from "./rules/matches.ts"
import type { SinkSetup } from "./setup.ts"

/** Where a log is. */
export interface LogPlace {
  readonly block: number
  readonly hash: string
  readonly index: number
  /** A change of a list or monitor may have caused its match, which is then late. */
  readonly followsChange?: boolean
}

/** A match as it appears in a body. */
export interface Member extends LogPlace {
  /** As its node numbered it. */
  readonly logIndex: number
  readonly id: string
  readonly key: string
  readonly monitor: string
  readonly value: string
  readonly alert?: Alert | undefined
}

/** The facts that a receiver needs to check its deliveries. */
export interface Known {
  /** Monitors that have a gate. */
  readonly gated: ReadonlySet<string>
  /** Whether some fork holds both blocks. */
  readonly areOnOneFork: (hash: string, other: string) => boolean
  /** Whether a match of the log may come late. */
  readonly mayBeLate: (place: LogPlace) => boolean
  /** Whether the source put off the match's reads, or held its clock. It then keeps its order only within its monitor. */
  readonly wasDeferred: (member: Member) => boolean
  readonly mayBeTakenBack: (member: Member) => boolean
  /** The generations that restores have started. The id of a retraction has its generation after an earlier life. */
  readonly generations: ReadonlySet<number>
  readonly heard: (place: LogPlace) => void
}

/** A message to a sink. */
export interface Told {
  /** Of the delivery. */
  readonly id: string
  readonly body: string
  readonly content: Content
  /** It may be a replay, which can arrive out of order. */
  readonly isReplay: boolean
}

export type Content =
  | { readonly kind: "match" | "digest"; readonly members: ReadonlyArray<Member> }
  | { readonly kind: "retracted"; readonly match: string }

/** What a receiver holds of a match. */
export interface Held extends Member {
  /** The keys of all matches in the same message. */
  readonly together: ReadonlyArray<string>
}

const readMatch = ({ id, monitor, event }: any): Member => ({
  id,
  key: keyOf(monitor, event.block.hash, event.log.index),
  monitor,
  block: event.block.number,
  hash: event.block.hash,
  index: indexInBlock(event.log.index),
  logIndex: event.log.index,
  value: event.args.value,
})

export const readBody = (body: string): Content => {
  const json = JSON.parse(body)
  if (json.type === "retracted") return { kind: "retracted", match: json.match_id }
  const matches: ReadonlyArray<any> = json.type === "digest" ? json.matches : [json]
  const members = matches.map((match) => (isRuleMonitor(match.monitor) ? readRuleMatch(match) : readMatch(match)))
  return { kind: json.type, members }
}

const DELIVERY = /^([0-9a-f]{64})(?:-(\d+))?(-r)?$/

const comesBefore = (a: Member, b: Member): boolean => a.block < b.block || (a.block === b.block && a.index < b.index)

/** A receiver that applies deliveries in order and reports violations. */
export class Receiver {
  readonly setup: SinkSetup
  readonly held = new Map<string, Held>()
  /** All received matches by id, including retracted ones. */
  readonly known = new Map<string, Member>()
  /** Every delivery that was accepted, in order. */
  readonly accepted: Array<Told> = []
  /** A retraction may be a dead letter, so the receiver may hold an orphaned match until it is resent. */
  missedRetraction = false
  /** A backfill with `again` runs. It repeats the retraction of every life, because a backup may hold any of them. */
  expectsRepeats = false
  readonly #bodies = new Map<string, string>()
  readonly #lives = new Map<string, { readonly life: number; readonly ended: boolean }>()
  /** The newest first-time delivery since the last retraction. */
  #newest: Member | null = null
  readonly #newestOfMonitor = new Map<string, Member>()
  readonly #simulation: Known
  readonly #violation: (text: string) => void

  constructor(setup: SinkSetup, simulation: Known, violation: (text: string) => void) {
    this.setup = setup
    this.#simulation = simulation
    this.#violation = (text) => violation(`${setup.id}: ${text}`)
  }

  /** Resets the order check after a retraction attempt or a change of runtime. */
  beginOrder(): void {
    this.#newest = null
    this.#newestOfMonitor.clear()
  }

  accept(told: Told): void {
    const { content } = told
    const isFirst = !this.#bodies.has(told.id)
    this.#checkBytes(told)
    this.accepted.push(told)
    if (content.kind === "retracted") {
      const isRequestedRepeat = this.expectsRepeats && !isFirst && this.#lives.get(content.match)?.ended === true
      if (!isRequestedRepeat) this.#checkLife(told, content.match, true)
      this.#checkTakenBack(told, content.match)
      this.held.delete(content.match)
      return
    }
    const { members } = content
    if (members.length === 1) this.#checkLife(told, members[0]!.id, false)
    const fresh = members.filter(({ id }) => !this.held.has(id))
    if (fresh.length > 0 && !told.isReplay) this.#checkOrder(told, members, fresh)
    if (isFirst) this.#checkFork(told, members)
    const together = members.map(({ key }) => key)
    for (const member of members) {
      this.held.set(member.id, { ...member, together })
      this.known.set(member.id, member)
      this.#simulation.heard(member)
    }
  }

  #checkBytes({ id, body }: Told): void {
    const before = this.#bodies.get(id)
    if (before !== undefined && before !== body) this.#violation(`other bytes for ${id}: ${body}, before ${before}`)
    this.#bodies.set(id, body)
  }

  #withoutGeneration(id: string): string {
    return id.replace(/-(\d+)-r$/, (end, number) => (this.#simulation.generations.has(Number(number)) ? "-r" : end))
  }

  #checkLife({ id }: Told, match: string, ended: boolean): void {
    const [, ofMatch, text, retraction] = DELIVERY.exec(this.#withoutGeneration(id)) ?? []
    if (ofMatch !== match || (retraction !== undefined) !== ended) {
      this.#violation(`the delivery ${id} holds ${match}`)
      return
    }
    const life = Number(text ?? 1)
    const present = this.#lives.get(match)
    if (present !== undefined && (!this.missedRetraction || life === present.life)) {
      const isNew = present.ended && life > present.life
      if (!isNew && life !== present.life)
        this.#violation(`${id} came in life ${present.life} (ended: ${present.ended})`)
      else if (!isNew && present.ended && !ended) this.#violation(`${id} came after its retraction`)
    }
    if (present === undefined || life >= present.life) this.#lives.set(match, { life, ended })
  }

  #checkOrder({ id }: Told, members: ReadonlyArray<Member>, fresh: ReadonlyArray<Member>): void {
    const isGated = this.#simulation.gated.has(members[0]!.monitor)
    // A part of an emission has the position of the whole emission, which the body does not show.
    if (isGated && this.setup.splits) return
    const inOrder = (isGated ? members : fresh).filter((member) => !this.#simulation.mayBeLate(member))
    // An emission that a late hit completes arrives when that hit is found.
    if (inOrder.length === 0 || (isGated && inOrder.length < members.length)) return
    const last = inOrder.at(-1)!
    const wasDeferred = this.#simulation.wasDeferred(last)
    const newest = [this.#newestOfMonitor.get(last.monitor), wasDeferred ? null : this.#newest].find(
      (earlier) => earlier != null && comesBefore(last, earlier),
    )
    if (this.setup.isOrdered && newest != null) {
      this.#violation(
        `${id} of ${last.monitor} ${last.block}:${last.index} came behind ${newest.monitor} ${newest.block}:${newest.index}`,
      )
    }
    this.#newestOfMonitor.set(last.monitor, last)
    if (!wasDeferred) this.#newest = last
  }

  /** A canonical match is retracted only together with an orphaned member of its emission. */
  #checkTakenBack({ id }: Told, match: string): void {
    const member = this.known.get(match)
    if (member === undefined || this.#simulation.gated.has(member.monitor) || this.#simulation.mayBeTakenBack(member))
      return
    this.#violation(`${id} of block ${member.block} is taken back, although that never left the chain`)
  }

  #checkFork({ id }: Told, members: ReadonlyArray<Member>): void {
    if (this.missedRetraction) return
    let newest: Held | null = null
    for (const held of this.held.values()) if (newest === null || held.block > newest.block) newest = held
    const last = members.at(-1)!
    if (newest === null || this.#simulation.areOnOneFork(last.hash, newest.hash)) return
    this.#violation(
      `${id} of block ${last.block} ${last.hash.slice(0, 8)} came while ${newest.block} ${newest.hash.slice(0, 8)} is held`,
    )
  }
}
