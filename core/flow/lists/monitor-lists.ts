import { Struct } from "effect"
import type { Fields, FieldValue } from "../../model/fields.ts"
import { type ListScope, type ListUse, normalValue } from "../../model/lists.ts"
import type { Problem } from "../../model/problem.ts"
import type { PaymentDoubt, SetAsideCode } from "../../model/set-aside.ts"
import type { ListView, ListViews } from "../../plugin/contract/lists.ts"
import type { PaymentFilter } from "../../plugin/contract/source.ts"
import { type List, PRESENT, type Timeline } from "./list.ts"
import type { Lists } from "./lists.ts"
import { MinedBlock, type Rival, UNSURE, YES } from "./mined-blocks.ts"
import type { NetworkMarks } from "./network-marks.ts"
import { type Parties, partiesOf } from "./parties.ts"
import { firstMisfit, someValue, viewOf } from "./view.ts"

export const misfitProblem = ({ list, path, span }: ListUse, value: string, expected: string): Problem => ({
  path,
  message: `list "${list}" holds '${value}'; expected ${expected}. Remove it first`,
  ...span,
})

/** The rules for a primary, or null if it was mined after all changes that record a head. */
const minedBlockAt = (primary: number, timeline: Timeline, mustDecide: boolean): MinedBlock | null => {
  const { heads } = timeline
  return heads === undefined || primary > heads.lastHead ? null : new MinedBlock(primary, timeline, heads, mustDecide)
}

/** A value of an event for which a list might also give the other answer. */
interface DoubtedValue extends Pick<
  PaymentDoubt,
  "code" | "isMoved" | "hasMovedOn" | "isAcrossNetworks" | "mayBeOfOtherList"
> {
  /** The list, the value's index in it, and its role. */
  readonly key: string
}

/** The most combinations of doubted values that are tried for one event. With more, it is set aside. */
const MAX_TRIALS = 32

/** What the lists must know of a payment monitor. */
interface Payments {
  readonly network: string
  readonly filters: ReadonlyArray<PaymentFilter>
  /** Whether it sets payments aside. One with a gate does not. */
  readonly setsAside: boolean
}

/** Connects one compiled monitor to the lists that it uses. */
export class MonitorLists implements ListScope {
  readonly uses: Array<ListUse> = []
  /** Why blocks cannot be read again for new members, by the kind of read. */
  readonly errors = new Map<string, string>()
  /** The progress of a search for the events of new members. */
  searching: string | null = null
  /** The marks of the monitor's network, or null if the monitor does not run on one. */
  readonly marks: NetworkMarks | null
  /** The lists in which a payment monitor has recipients or senders. */
  readonly parties = new Map<string, Parties>()
  /** Whether the source also finds the events of former members, so that their payments can be set aside. */
  findsFormer: boolean
  /** Set for a payment monitor. */
  #payments: Payments | null = null
  /** The values of the event that is being matched that are in doubt. */
  #doubted: Array<DoubtedValue> = []
  /** The keys of those for which the other answer is being tried. */
  #flipped: ReadonlyArray<string> = []
  readonly #lists: Lists
  #timeline: Timeline
  readonly #fields: Array<(fields: Fields) => boolean> = []
  /** The primary of the event that is being matched. */
  #primary = 0
  #current: Timeline

  /**
   * Takes the members of lists as they count in each primary of a network.
   * @param network null to follow `timeline`, which by default has the current members in every primary
   */
  constructor(lists: Lists, network: string | null, timeline = PRESENT) {
    this.#lists = lists
    this.marks = network === null ? null : lists.marksOf(network)
    this.findsFormer = network !== null
    this.#timeline = this.#current = this.marks ?? timeline
  }

  get timeline(): Timeline {
    return this.#timeline
  }

  /**
   * Makes additions count without waiting for the head. An `absence` gate needs this, because the clock of an added key
   * starts at once, and so its hits must too.
   */
  countAdditionsEarly(): void {
    this.#timeline = this.#current = this.marks?.early ?? PRESENT
  }

  /** Makes the monitor's recipients and senders follow the rules of mined-blocks.ts. Call it before the first use. */
  countPayments(payments: Payments): void {
    this.#payments = payments
  }

  /** Whether the monitor has payments, and so needs the chain's head at each change of its lists. */
  get hasPayments(): boolean {
    return this.#payments !== null
  }

  /** Finds a text in the other lists of recipients on the monitor's chain: those of running monitors, or else `ids`. */
  #rivalsOf({ list: id, encode }: ListUse, text: string, ids?: ReadonlyArray<string>): ReadonlyArray<Rival> {
    const found: Array<Rival> = []
    const running = this.#lists.recipientsOn(this.#payments!.network)
    for (const other of ids ?? running.keys()) {
      if (other === id) continue
      const list = this.#lists.get(other)
      someValue(list, text, encode, (index) => {
        if (index !== -1) found.push({ list, index, isOfSibling: running.get(other) === true })
        return false
      })
    }
    return found
  }

  /**
   * Whether the other side of a recipient's move may have this block's payments, although the rules give them to this one.
   * That is so if one of the two lists had no monitor when the network read the block.
   */
  #mayBeOfOtherList(
    mined: MinedBlock,
    use: ListUse,
    text: string,
    index: number,
    rivals: ReadonlyArray<Rival>,
  ): boolean {
    if (!this.findsFormer || !this.#payments!.setsAside) return false
    const list = this.#lists.get(use.list)
    // A backfill cannot tell whether its monitor ran when the network read a block that was unread at the move.
    const wasUnread = (removal: number) => this.#timeline.heads!.removesFrom(removal) <= this.#primary
    const hasLeft = this.marks === null && !list.isMember(index) && list.rememberedRemovals(index).some(wasUnread)
    if (hasLeft && mined.hasMoved(list, index, rivals)) return true
    const former = this.#lists.formerRecipients.get(this.#payments!.network)
    if (!former?.size) return false
    const ids = [...former.keys()].filter((id) => this.#primary <= former.get(id)!)
    return mined.mayPrecedeMove(list, index, this.#rivalsOf(use, text, ids))
  }

  /** Notes a doubt about a value, and returns the answer to go on with. */
  #doubt(answer: boolean, doubted: DoubtedValue): boolean {
    if (this.#flipped.includes(doubted.key)) return !answer
    this.#doubted.push(doubted)
    return answer
  }

  /** Whether a value of a payment monitor's list counts at the event that is being matched. */
  #countsPayment(use: ListUse, parties: Parties | undefined, text: string, index: number, timeline: Timeline): boolean {
    const primary = this.#primary
    const list = this.#lists.get(use.list)
    const mined = parties !== undefined && minedBlockAt(primary, timeline, true)
    const rivals = mined && parties === "recipients" ? this.#rivalsOf(use, text) : []
    const counts = mined ? mined.counts(list, index, rivals) === YES : list.isMemberAt(index, primary, timeline)
    const key = () => `${use.list} ${index} ${parties}`
    if (counts && mined && parties === "recipients" && this.#mayBeOfOtherList(mined, use, text, index, rivals))
      return this.#doubt(false, { key: key(), code: "list_change_unsure", isMoved: true, mayBeOfOtherList: true })
    const removals = list.rememberedRemovals(index)
    const { heads } = timeline
    if (heads === undefined || !this.#payments!.setsAside || removals.length + rivals.length === 0) return counts
    const doubt = (code: SetAsideCode, move: Pick<PaymentDoubt, "isMoved" | "hasMovedOn"> = {}) =>
      this.#doubt(counts, {
        key: key(),
        code,
        ...move,
        isAcrossNetworks: rivals.some(({ isOfSibling }) => isOfSibling),
      })
    if (parties === undefined) {
      const hasLeft = !list.isMember(index) && removals.length > 0 && use.onlyExcludes !== true
      return hasLeft && (counts || primary <= heads.maxHead(removals[0]!)) ? doubt("no_longer_selected") : counts
    }
    const isForgotten = !list.isMember(index) && removals.length === 0
    const block = minedBlockAt(primary, timeline, false)
    if (block?.counts(list, index, rivals) === UNSURE)
      return isForgotten
        ? false
        : doubt("list_change_unsure", { isMoved: list.isMember(index) && block.counts(list, index, []) === YES })
    if (counts || !removals.some((seq) => heads.removesFrom(seq) <= primary)) return counts
    if (parties === "senders") return doubt("former_sender")
    const late = new MinedBlock(primary, timeline, heads, true)
    const others = this.#rivalsOf(use, text)
    const hasMovedOn = late.hasMovedOn(list, index, others)
    return doubt("former_recipient", { isMoved: late.hasMoved(list, index, others), ...(hasMovedOn && { hasMovedOn }) })
  }

  /** Whether a change of a list may decide about the event that was matched last. */
  get hasDoubts(): boolean {
    return this.#doubted.length > 0
  }

  /**
   * Finds the doubt that decides about the event that was matched last, by trying the other answer for its doubted values.
   * It returns null if none changes the result, as for dust that a former customer gets.
   *
   * @param matches matches the event again, beginning with `selects`
   */
  decidingDoubt(isHit: boolean, matches: () => boolean): PaymentDoubt | null {
    const trials = this.#doubted.map((value) => [value])
    for (const [i, trial] of trials.entries()) {
      this.#flipped = trial.map(({ key }) => key)
      const isDeciding = i === MAX_TRIALS || matches() !== isHit
      this.#flipped = []
      if (isDeciding) return this.#doubtOf(trial, isHit)
      for (const value of this.#doubted) trials.push([...trial, value])
    }
    return null
  }

  #doubtOf(values: ReadonlyArray<DoubtedValue>, isHit: boolean): PaymentDoubt {
    const deciding = values.find(({ code }) => code === "list_change_unsure") ?? values[0]!
    // Gas from a former wallet to a former deposit address must not look like a customer's late payment.
    const mayBeOwn = deciding.code === "former_recipient" && this.#doubted.some(({ code }) => code === "former_sender")
    const code = mayBeOwn ? "former_sender" : deciding.code
    return { ...Struct.omit(deciding, ["key"]), code, isHit, recipientLists: this.recipientLists }
  }

  /** The ids of the monitor's lists of recipients, as `PaymentDoubt` has them. */
  get recipientLists(): ReadonlyArray<string> {
    return Array.from(this.parties.keys().filter((list) => this.parties.get(list) === "recipients")).toSorted()
  }

  /** Whether a token or another value that is no party has left one of the lists since a primary was read. */
  hasLostValueSince(primary: number): boolean {
    return this.uses.some(
      (use) => !this.parties.has(use.list) && this.#timeline.removesFrom(this.get(use).lastRemoval, primary) > primary,
    )
  }

  readonly use = (use: ListUse) => {
    const parties = this.#payments === null ? undefined : partiesOf(use, this.#payments.filters)
    if (parties !== undefined && this.parties.get(use.list) !== "recipients") this.parties.set(use.list, parties)
    const has = (text: string) => {
      const list = this.#lists.get(use.list)
      const timeline = (use.onlyExcludes && this.#current.ofExclusions) || this.#current
      return someValue(list, text, use.encode, (index) =>
        this.#payments === null || index === -1
          ? list.isMemberAt(index, this.#primary, timeline)
          : this.#countsPayment(use, parties, text, index, timeline),
      )
    }
    const isMember = (fields: Fields, path: ReadonlyArray<string>) => {
      const value = path.reduce<FieldValue>((inner, name) => (inner as Fields | null)?.[name] ?? null, fields)
      if (typeof value === "object") return false
      // A list holds hex in lower case, but a field of the kind `string` may have any.
      const text = String(value)
      const normal = normalValue(String(value))
      return has(text) || (normal !== text && has(normal))
    }
    const { field, anyField } = use
    if (field !== undefined) this.#fields.push((fields) => isMember(fields, field))
    if (anyField !== undefined) this.#fields.push((fields) => anyField.some((path) => isMember(fields, path)))
    this.uses.push(use)
    return has
  }

  readonly views: ListViews = (use) => this.viewOf(use)

  /**
   * A list as the source sees it. It may hold former members and values that move, and `selects` decides.
   * @param only limits it to the values with these indexes
   */
  viewOf({ list: id, encode }: Parameters<ListViews>[0], only?: ReadonlySet<number> | null): ListView {
    const timeline = this.#timeline
    const hasParties = this.parties.has(id)
    const findsFormer = this.findsFormer && this.#payments?.setsAside === true
    const counts = (list: List, index: number, primary: number) => {
      if (findsFormer && list.rememberedRemovals(index).length > 0) return true
      const mined = hasParties && index !== -1 && minedBlockAt(primary, timeline, true)
      return mined ? mined.counts(list, index, []) === YES : list.isMemberAt(index, primary, timeline)
    }
    return viewOf(() => this.#lists.get(id), counts, encode, only)
  }

  /**
   * Whether the lists of the selector hold an event; it may have been read before a removal. Call it before the
   * monitor's expressions, which then see the members of the same primary.
   */
  selects(fields: Fields, primary: number, timeline = this.#timeline): boolean {
    this.#primary = primary
    this.#current = timeline
    if (this.#doubted.length > 0) this.#doubted = []
    return this.#fields.every((isMember) => isMember(fields))
  }

  /** Whether a value has been a member from this primary until now. */
  hasKept(use: ListUse, text: string, primary: number): boolean {
    const list = this.get(use)
    const unbroken = { addsFrom: this.#timeline.addsFrom, removesFrom: PRESENT.removesFrom }
    return someValue(list, text, use.encode, (index) => list.isMemberAt(index, primary, unbroken))
  }

  /** For each use, a member that can never match there, but that a seed or an earlier release has stored. */
  misfits(): ReadonlyArray<Problem> {
    return this.uses.flatMap((use) => {
      const value = use.checkStrictly && firstMisfit(this.get(use), use.checkStrictly)
      return value === undefined ? [] : [misfitProblem(use, value, use.checkStrictly!(value)!)]
    })
  }

  /** The uses of lists that have lost all their members. One that never had any is only waiting for its first. */
  emptied(): ReadonlyArray<Problem> {
    return this.uses.flatMap((use) => {
      const { count, lastRemoval } = this.get(use)
      const message = `list "${use.list}" is empty, because all its values were removed. If that was a mistake, add them again with changeList, and set 'since' to find what was missed`
      return count === 0 && lastRemoval > 0 ? [{ path: use.path, message }] : []
    })
  }

  get({ list }: ListUse): List {
    return this.#lists.get(list)
  }
}
