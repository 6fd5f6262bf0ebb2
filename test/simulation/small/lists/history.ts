/*
 * What the user has changed, and where the chain stood each time. It answers what the manual promises for one payment, and
 * shares no code with the runtime. Either answer is accepted only where it depends on when a block was read.
 */
import type { Transfer } from "../chains/chain.ts"

export const LISTS = ["customers", "company"] as const

export type ListId = (typeof LISTS)[number]

export const TOKENS = [0, 1]

/** A raised minimum. Half of the amounts are below it. */
export const MINIMUM = 1000

/** The monitors of one list that are edited together: those of the chain's usual selectors, or that of its further tokens. */
export type Part = "usual" | "tokens"

export const partOf = ({ token }: Transfer): Part => (token === undefined ? "usual" : "tokens")

/** A payment in one block. A fork can put the same payment into another. */
export interface Mined extends Transfer {
  readonly block: number
  readonly hash: string
  /** How many blocks had been mined with this one, on all forks. */
  readonly order: number
}

/** Where the chain and the network stood at a change. */
export interface Moment {
  readonly head: number
  /** How many blocks had been mined, on all forks. */
  readonly order: number
  /** The highest head that the network may have seen. */
  readonly seen: number
}

/** The blocks of which the network cannot tell whether they were mined before a change. */
export interface Doubt {
  /** The customer whose address was changed, the own wallet, or what the monitors select. */
  readonly about: number | "wallet" | "monitors"
  /** The chain's head at the change. */
  readonly head: number
  /** Set if the user has repeated the change after a restore. */
  readonly isRepeat?: true
  from: number
  /** It is infinite until the network has read a block after that head. */
  to: number
}

/** The time from one change until another. */
interface Span {
  /** Null if it holds from the start. */
  readonly began: Moment | null
  ended: Moment | null
}

/** A time for which an address was in a list. Stays overlap only within a move that adds first. */
interface Stay extends Span {
  readonly list: ListId
  /** The option of its removal. */
  afterHead?: boolean | undefined
  /** How many doubts there were at its end. Later changes do not concern its blocks, unless a restore repeats this one. */
  doubts?: number
}

/** What the monitors of a list select, whoever the recipient is. */
export interface Selected {
  readonly hasMonitors: boolean
  readonly selects: (transfer: Transfer) => boolean
  /** The same, but as if no token had left the list of tokens. */
  readonly names: (transfer: Transfer) => boolean
}

/** A time for which the monitors of a list selected the same payments. */
interface Selection extends Span, Selected {}

export type Code = "former_recipient" | "former_sender" | "list_change_unsure" | "no_longer_selected"

/** Whether a block was there at a change. The start is before all blocks, and what has not happened is after them. */
const isBefore = ({ order }: Mined, moment: Moment | null): boolean => moment === null || order <= moment.order

/** A fork's block that takes the height of an earlier one is neither before the change nor after it. */
const isAfter = ({ order, block }: Mined, moment: Moment | null): boolean =>
  moment === null || (order > moment.order && block > moment.head)

const isWithin = (mined: Mined, { began, ended }: Span): boolean => isAfter(mined, began) && isBefore(mined, ended)

export class History {
  readonly doubts: Array<Doubt> = []
  /** When the own wallet left its list. */
  walletLeft: Moment | null = null
  /** The stays of each customer, oldest first. */
  readonly #stays = new Map<number, Array<Stay>>()
  readonly #selections: Record<ListId, Array<Selection>> = { customers: [], company: [] }
  readonly #confirmations: number

  /** @param confirmations those of the network */
  constructor(confirmations: number) {
    this.#confirmations = confirmations
  }

  isListed(customer: number, list: ListId): boolean {
    return this.#staysOf(customer).some((stay) => stay.list === list && stay.ended === null)
  }

  join(customer: number, list: ListId, began: Moment | null): void {
    this.#stays.set(customer, [...this.#staysOf(customer), { list, began, ended: null }])
  }

  leave(customer: number, list: ListId, ended: Moment, afterHead?: boolean): void {
    Object.assign(
      this.#staysOf(customer).findLast((stay) => stay.list === list)!,
      { ended, afterHead, doubts: this.doubts.length },
    )
  }

  /** Notes what the monitors of a list select from now on. */
  select(list: ListId, began: Moment | null, selected: Selected): void {
    const last = this.#selections[list].at(-1)
    if (last !== undefined) last.ended = began
    this.#selections[list].push({ began, ended: null, ...selected })
  }

  /** Whether this is a payment of an accepted token to an address that has been listed, and no `afterHead` excuses it. */
  isOwed(mined: Mined): boolean {
    if (mined.isFromWallet && (this.walletLeft === null || !isAfter(mined, this.walletLeft))) return false
    if (this.isExcused(mined)) return false
    const stays = this.#staysOf(mined.customer)
    const isSelected = ({ list, began }: Stay) =>
      this.#selectionsSince(list, mined)
        .filter((selection, i) => i === 0 || selection.began!.order <= (began?.order ?? 0))
        .every(({ selects }) => selects(mined))
    const own = stays.filter((stay) => isWithin(mined, stay))
    const hasBegun = ({ began }: Stay) => began === null || !isBefore(mined, began) || !this.#mayBeRead(mined, began)
    const candidates = own.length > 0 ? own : stays.filter(hasBegun)
    return candidates.length > 0 && candidates.every(isSelected)
  }

  /** Whether the user has decided with `afterHead` that the payment need not count. */
  isExcused(mined: Mined): boolean {
    const stays = this.#staysOf(mined.customer)
    return stays.some(
      ({ afterHead, ended }, i) =>
        afterHead !== undefined &&
        !(afterHead && isBefore(mined, ended) && isAfter(mined, stays[i]!.began)) &&
        !stays.slice(i + 1).some(({ began }) => isAfter(mined, began)),
    )
  }

  /** Whether the sender and the recipient let a payment go to a list's ledgers without an operator. */
  belongsTo(list: ListId, mined: Mined): boolean {
    if (mined.isFromWallet) return false
    const stays = this.#staysOf(mined.customer)
    return stays.some((stay) => {
      const { began, ended } = stay
      if (stay.list !== list || (ended !== null && isAfter(mined, ended))) return false
      if (began === null || !isBefore(mined, began)) return true
      // An added address counts in unread blocks, unless it was the other list's then, or has left before they are read.
      const isOthers = stays.some(
        (other) =>
          other.list !== list &&
          other.afterHead !== false &&
          isWithin(mined, other) &&
          this.#selectionsSince(other.list, mined)[0]!.hasMonitors,
      )
      return !isOthers && (ended === null || stay.afterHead === true || this.#mayBeRead(mined, ended))
    })
  }

  /** Whether a list's monitors selected a payment at a time when its block may have had so many confirmations. */
  wasSelectedWith(confirmations: number, list: ListId, mined: Mined): boolean {
    return this.#selectionsSince(list, mined).some(
      ({ selects, ended }) => selects(mined) && (ended === null || mined.block + confirmations <= ended.seen),
    )
  }

  /** The codes with which a payment may be set aside for a list's ledgers. Without any, it needs no operator. */
  reasonsFor(list: ListId, mined: Mined): ReadonlySet<Code> {
    const stays = this.#staysOf(mined.customer)
    const removals = stays.filter(({ ended, afterHead }) => ended !== null && afterHead === undefined)
    const own = stays.filter((stay) => stay.list === list)
    const isInDoubt = (about: Doubt["about"], count = Infinity) =>
      this.doubts.some(
        (doubt, i) =>
          (i < count || doubt.isRepeat) &&
          doubt.about === about &&
          doubt.from <= mined.block &&
          mined.block <= doubt.to,
      )
    const isUnsure =
      removals.length > 0 && isInDoubt(mined.customer, stays.findLast((stay) => isWithin(mined, stay))?.doubts)
    // A move that adds first divides the blocks at its addition.
    const within = stays.filter((stay) => isWithin(mined, stay))
    const isSafe = !isUnsure && within.at(-1)?.list === list
    const ownRemovals = isSafe ? [] : removals.filter((stay) => stay.list === list)
    const reasons = new Set<Code>()
    if (own.length === 0) return reasons
    // Either side of a move may have had it, if the old list has been without monitors.
    const hasMoved = stays.some((stay) => stay.list !== list)
    if (hasMoved && stays.some((stay) => stay.ended !== null && !this.#hasKeptMonitors(stay.list, mined)))
      reasons.add("list_change_unsure")
    if (isUnsure || ownRemovals.some(({ began }) => !isAfter(mined, began))) reasons.add("list_change_unsure")
    // A block that a move gives to the other list is also after this one's part of the stay.
    if (ownRemovals.some(({ ended }) => !isBefore(mined, ended) || stays.length > own.length || isUnsure))
      reasons.add("former_recipient")
    if (mined.isFromWallet && this.walletLeft !== null) {
      if (!isBefore(mined, this.walletLeft)) reasons.add("former_sender")
      if (isInDoubt("wallet")) reasons.add("former_sender").add("list_change_unsure")
    }
    const selections = this.#selections[list].filter(
      ({ ended }) => ended === null || !isAfter(mined, ended) || isInDoubt("monitors"),
    )
    // A former definition gives this code to all that it sets aside.
    if (selections.some(({ selects }) => !selects(mined)) || (reasons.size > 0 && selections.length > 1))
      reasons.add("no_longer_selected")
    return reasons
  }

  /** Describes the changes that concern a payment, for a violation. */
  describe(mined: Mined): string {
    const at = (moment: Moment | null) => (moment === null ? "" : `${moment.head}`)
    const stays = this.#staysOf(mined.customer).map(
      ({ list, began, ended, afterHead }) =>
        `${list} ${at(began)}..${at(ended)}${afterHead === undefined ? "" : ` afterHead: ${afterHead}`}`,
    )
    const doubts = this.doubts.filter(({ about }) => about === mined.customer).map(({ from, to }) => `${from}..${to}`)
    const gaps = LISTS.flatMap((list) =>
      this.#selections[list].flatMap(({ selects, began, ended }) =>
        selects(mined) ? [] : [`${list} ${at(began)}..${at(ended)}`],
      ),
    )
    return `listed in [${stays.join(", ")}], in doubt in [${doubts.join(", ")}], not selected by [${gaps.join(", ")}]`
  }

  #staysOf(customer: number): ReadonlyArray<Stay> {
    return this.#stays.get(customer) ?? []
  }

  /** The selection under which a payment was mined, and all later ones. */
  #selectionsSince(list: ListId, mined: Mined): ReadonlyArray<Selection> {
    return this.#selections[list].filter(({ ended }) => isBefore(mined, ended))
  }

  /** Whether a list has had a monitor ever since a payment was mined. */
  #hasKeptMonitors(list: ListId, mined: Mined): boolean {
    return this.#selectionsSince(list, mined).every(({ hasMonitors }) => hasMonitors)
  }

  #mayBeRead(mined: Mined, moment: Moment): boolean {
    return isBefore(mined, moment) && mined.block + this.#confirmations <= moment.seen
  }
}
