/*
 * The limits of a watch, as docs/reference/watches.md and the blind spots of `watch` state them. They are the oracle's only
 * exceptions. Where the manual leaves room, as with "about a minute", a page is allowed but not demanded.
 */
import { HOUR } from "../../support/constants.ts"
import { type Asset, COIN, type Holder, isWallet, MAJOR, MINOR } from "./cast.ts"
import type { History, Transfer } from "./history.ts"
import type { Acts, Span } from "./records.ts"

/** Balances and owners are read at the first block at or after each multiple of this many seconds. */
const EVERY = 30

/** "Within about a minute", in seconds of a running server with a healthy node. */
const ABOUT_A_MINUTE = 90

const overlaps = ({ from, until }: Span, first: number, last: number) => from <= last && until >= first

export class Limits {
  readonly #history: History
  readonly #acts: Acts
  /** The readings that are certain. Around an outage the network may leave a gap, and compare only its ends. */
  readonly #readings: ReadonlyArray<number>

  constructor(history: History, acts: Acts) {
    this.#history = history
    this.#acts = acts
    this.#readings = history.times.filter(
      (time, i) => Math.floor(time / EVERY) > Math.floor(history.times[i - 1]! / EVERY) && !this.#isTroubled(time),
    )
  }

  /** Whether a block may have been read late, or not at all. */
  #isTroubled(time: number): boolean {
    return this.#acts.outages.some((outage) => overlaps(outage, time - EVERY, time + EVERY))
  }

  /** Returns when the server has had about a minute without an outage to act on what happened at a time. */
  #settled(time: number): number {
    const outage = this.#acts.outages.find((one) => one.until > time && one.from < time + ABOUT_A_MINUTE)
    return outage === undefined ? time + ABOUT_A_MINUTE : this.#settled(outage.until)
  }

  #watchAt(holder: Holder, time: number): Span | undefined {
    return this.#acts.watched.findLast((span) => span.holder === holder && overlaps(span, time, time))
  }

  /** Whether a holder was in the watch from one time until the server had judged another. */
  #isCovered(holder: Holder, from: number, to: number): boolean {
    return (this.#watchAt(holder, from)?.until ?? 0) > this.#settled(to)
  }

  /** Whether a holder was in the watch at a time. Its coverage may begin with a slightly earlier block. */
  mayBeWatched(holder: Holder, time: number): boolean {
    return this.#acts.watched.some((span) => span.holder === holder && overlaps(span, time - EVERY, time + EVERY))
  }

  /** Returns when a holder was last added, for a page about a time. */
  #addedBefore(holder: Holder, time: number): number {
    const spans = this.#acts.watched.filter((span) => span.holder === holder)
    return (spans.findLast(({ from }) => from <= time) ?? spans[0])?.from ?? Infinity
  }

  /** Whether a receiver may have been a wallet of the watch when the server judged a payment to it. */
  #mayBeOurs(receiver: Holder, time: number): boolean {
    const isWatched = (span: Acts["watched"][number]) =>
      span.holder === receiver && overlaps(span, time - EVERY, this.#settled(time))
    return isWallet(receiver) && this.#acts.watched.some(isWatched)
  }

  /** Returns the first certain reading that shows a change, if its holder stays in the watch until then. */
  nextReading(holder: Holder, time: number): number | undefined {
    const reading = this.#readings.find((one) => one >= time)
    return reading !== undefined && this.#isCovered(holder, time - 1, reading) ? reading : undefined
  }

  /** Returns the last certain reading before a time, or 0. */
  lastReading(time: number): number {
    return this.#readings.findLast((one) => one < time) ?? 0
  }

  /**
   * Returns the pairs of times whose balances a watch must compare: "funds that arrive and leave between two readings are
   * not seen". The moment at which an address was added counts as a reading. Of the readings between two transfers, only
   * the first and the last can differ in what they demand.
   */
  readingPairs(holders: ReadonlyArray<Holder>, asset: Asset): ReadonlyArray<[number, number]> {
    const times = this.#history.transfers.filter((one) => one.asset === asset).map(({ time }) => time)
    const added = this.#acts.watched.filter(({ holder }) => holders.includes(holder)).map(({ from }) => from)
    const starts = new Set([...added, ...times.map((time) => this.lastReading(time))])
    const ends = new Set(times.flatMap((time) => this.#readings.find((one) => one >= time) ?? []))
    return [...starts].flatMap((from) =>
      [...ends]
        .filter((to) => from < to && holders.every((one) => this.#isCovered(one, from, to)))
        .map((to): [number, number] => [from, to]),
    )
  }

  /** Whether the loss of a holding between two readings must page, if it is large enough. */
  mustPage(holders: ReadonlyArray<Holder>, asset: Asset, from: number, to: number): boolean {
    const held = holders.filter((holder) => this.#history.balance(holder, asset, from) > 0)
    const fall = (holder: Holder) =>
      this.#history.balance(holder, asset, from) - this.#history.balance(holder, asset, to)
    // A token does not page for what it lost before the wallet used it.
    const lostAt = (holder: Holder) =>
      this.#history.between(asset, from, to).findLast((one) => one.from === holder)?.time ?? to
    return (
      held.some((holder) => fall(holder) > (asset === COIN ? 0.01 : 10)) &&
      held.every((holder) => this.#isGuarded(holder, asset, from, lostAt(holder))) &&
      !held.some((holder) => this.#mayBeTrifle(holder, asset, from, to))
    )
  }

  /** "A trifle was worth at most a hundredth of the address's other such holdings, and at most 200,000 dollars." */
  #mayBeTrifle(holder: Holder, asset: Asset, from: number, to: number): boolean {
    if (asset.worth === undefined) return false
    const dollars = this.#history.balance(holder, asset, from) * asset.worth[1]
    const others = MAJOR.filter((other) => other !== asset).reduce(
      (total, other) => total + this.#history.balance(holder, other, to) * other.worth![0],
      0,
    )
    return dollars <= 200_000 && dollars * 100 <= others
  }

  #transfersOf(holder: Holder, asset: Asset, upTo: number): ReadonlyArray<Transfer> {
    return this.#history.between(asset, 0, upTo).filter(({ from, to }) => from === holder || to === holder)
  }

  /** Whether a holding is certain to have a monitor that knows its balance at `from`, and that pages at `to`. */
  #isGuarded(holder: Holder, asset: Asset, from: number, to: number): boolean {
    if (asset.address === null) return true
    const added = this.#watchAt(holder, from)!.from
    const wasHeld = this.#history.balance(holder, asset, added) > 0
    const transfers = this.#transfersOf(holder, asset, to)
    if (!MINOR.includes(asset))
      return wasHeld || transfers.some(({ time }) => time > added && this.#settled(time) <= from)
    // A minor token must be found first. A node with few logs shows only "what came back when funds left".
    const { servesAllLogs } = this.#acts
    if (!isWallet(holder)) return wasHeld && servesAllLogs
    const isTrade = ({ transaction }: Transfer) =>
      this.#history.transfers.some(
        (one) =>
          one.transaction === transaction &&
          one.from === holder &&
          MAJOR.includes(one.asset) &&
          this.#isGuarded(holder, one.asset, Math.max(added, this.lastReading(one.time)), one.time) &&
          this.#history.balance(holder, one.asset, this.#readings.find((time) => time >= one.time) ?? Infinity) <
            0.95 * this.#history.balance(holder, one.asset, Math.max(added, this.lastReading(one.time))),
      )
    const isServed = ({ time }: Transfer) => servesAllLogs || (time > this.#settled(added) && !this.#isTroubled(time))
    const isFound = (one: Transfer) =>
      one.time <= added ? wasHeld : one.to === holder && this.#settled(one.time) <= from && isTrade(one)
    const served = transfers.filter(isServed)
    return served.some(isFound) && served.some(({ executor }) => executor === holder)
  }

  /** Whether a holding may page at all. What strangers have sent to a wallet only warns, until the wallet uses it. */
  mayPage(holder: Holder, asset: Asset, time: number): boolean {
    if (!this.mayBeWatched(holder, time)) return false
    if (!MINOR.includes(asset)) return true
    const added = this.#addedBefore(holder, time)
    // The inspection reads the newest state, so it also knows what happened while it waited.
    const transfers = this.#transfersOf(holder, asset, this.#settled(isWallet(holder) ? time : added))
    return transfers.some(({ executor }) => !isWallet(holder) || executor === holder)
  }

  /**
   * Returns how much of what a holder has paid to other wallets of the watch may still count as its own. For an hour,
   * "whatever the receiver sends out of the watch counts as the sender's loss".
   */
  stillOurs(holders: ReadonlyArray<Holder>, asset: Asset, from: number, to: number): number {
    const isOurs = ({ to: receiver, time }: Transfer) =>
      receiver !== undefined && !holders.includes(receiver) && this.#mayBeOurs(receiver, time)
    const transfers = this.#history.between(asset, from, to)
    const moves = transfers.filter((one) => one.from !== undefined && holders.includes(one.from) && isOurs(one))
    const moved = moves.reduce((total, { value }) => total + value, 0)
    if (moves.length !== 1 || holders.length > 1) return moved
    const next = transfers.slice(transfers.indexOf(moves[0]!) + 1).find((one) => one.from === moves[0]!.to)
    const isLost = next !== undefined && next.to === undefined && to - from < HOUR
    return isLost ? Math.max(0, moved - next.value) : moved
  }

  /**
   * Returns the payments of a holding up to a time that may count as losses, and the last time at which each can have
   * become one. A payment is certainly none if it rests in a wallet of the watch whose monitor can page for it.
   */
  possibleLosses(holder: Holder, asset: Asset, upTo: number) {
    const transfers = this.#history.between(asset, this.#addedBefore(holder, upTo) - EVERY, upTo)
    return transfers.flatMap(({ from, to, time: paidAt, value }) => {
      if (from !== holder) return []
      if (to === undefined || !this.#mayBeOurs(to, paidAt)) return [{ paidAt, lostAt: paidAt, value }]
      const before = this.lastReading(paidAt)
      const watch = this.#watchAt(to, before)
      // "Without a node that has traces, a contract's payment of the coin is proved only if it goes to a Safe."
      const isProved = this.#acts.servesAllLogs || asset !== COIN || holder.kind === "account" || to.kind === "safe"
      const isKept =
        watch !== undefined &&
        this.#settled(watch.from) <= before &&
        this.#isGuarded(to, asset, before, before) &&
        isProved
      const onward = transfers.filter((one) => one.from !== undefined && one.from !== holder && one.time > before)
      // Funds also count as lost "if the receiver's monitor stops, or if the nodes cannot prove where it is".
      const doubts = [
        ...(isKept ? [] : [paidAt]),
        ...(onward.some((one) => one.from === to) ? onward.map(({ time }) => time) : []),
        ...this.#acts.watched.flatMap(({ until }) => (until > before && until < upTo + 2 * EVERY ? upTo : [])),
        ...this.#acts.outages.flatMap((one) =>
          overlaps(one, before - EVERY, upTo + EVERY) ? Math.min(upTo, this.#settled(one.until)) : [],
        ),
      ]
      return doubts.length === 0 ? [] : [{ paidAt, lostAt: Math.max(...doubts), value }]
    })
  }

  /** Returns the least balance that losses since a time may be compared with. Moves to own wallets lower it. */
  leastHighest(holder: Holder, asset: Asset, since: number, upTo: number): number {
    const sameStep = this.#history.between(asset, this.lastReading(since), upTo)
    const before = [this.lastReading(since), ...sameStep.map(({ time }) => time).filter((time) => time < since)]
    return Math.min(...before.map((time) => this.#history.balance(holder, asset, time) || Infinity))
  }

  /** Returns the last time that the page of a reading may be about. After a silence, it tells the newest state. */
  afterSilences(holders: ReadonlyArray<Holder>, time: number): number {
    const silence = this.#acts.silences.find(
      (one) => holders.includes(one.holder) && one.until > time && one.from <= this.#settled(time),
    )
    return silence === undefined ? time : this.afterSilences(holders, silence.until)
  }

  /** Whether one silence held both when something happened and when it was paged. Unwatching ends a silence. */
  isSilenced(holder: Holder, time: number, pagedAt: number): boolean {
    return this.#acts.silences.some(
      (one) =>
        one.holder === holder &&
        one.from < time &&
        pagedAt < Math.min(one.until, this.#watchAt(holder, one.from)!.until),
    )
  }
}
