import type { Fields, FieldValue } from "../../model/fields.ts"
import { type ListScope, type ListUse, normalValue } from "../../model/lists.ts"
import type { Problem } from "../../model/problem.ts"
import type { ListView, ListViews } from "../../plugin/contract/lists.ts"
import type { PaymentFilter } from "../../plugin/contract/source.ts"
import { type List, PRESENT, type Timeline } from "./list.ts"
import type { Lists } from "./lists.ts"
import { MinedBlock } from "./mined-blocks.ts"
import type { NetworkMarks } from "./network-marks.ts"
import { type Parties, partiesOf } from "./parties.ts"
import { firstMisfit, someValue, viewOf } from "./view.ts"

export const misfitProblem = ({ list, path, span }: ListUse, value: string, expected: string): Problem => ({
  path,
  message: `list "${list}" holds '${value}'; expected ${expected}. Remove it first`,
  ...span,
})

/** The rules for a primary, or null if it was mined after all changes that record a head. */
const minedBlockAt = (primary: number, timeline: Timeline): MinedBlock | null => {
  const { heads } = timeline
  return heads === undefined || primary > heads.lastHead ? null : new MinedBlock(primary, timeline, heads)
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
  /** Set for a payment monitor. */
  #payments: { readonly network: string; readonly filters: ReadonlyArray<PaymentFilter> } | null = null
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
  countPayments(network: string, filters: ReadonlyArray<PaymentFilter>): void {
    this.#payments = { network, filters }
  }

  /** Finds a text in the other lists of recipients on the monitor's chain. */
  #elsewhere({ list: id, encode }: ListUse, text: string) {
    const found: Array<readonly [List, number]> = []
    for (const other of this.#lists.recipientsOn(this.#payments!.network)) {
      if (other === id) continue
      const list = this.#lists.get(other)
      someValue(list, text, encode, (index) => {
        if (index !== -1) found.push([list, index])
        return false
      })
    }
    return found
  }

  readonly use = (use: ListUse) => {
    const parties = this.#payments === null ? undefined : partiesOf(use, this.#payments.filters)
    if (parties !== undefined && this.parties.get(use.list) !== "recipients") this.parties.set(use.list, parties)
    const has = (text: string) => {
      const list = this.#lists.get(use.list)
      const timeline = (use.onlyExcludes && this.#current.ofExclusions) || this.#current
      return someValue(list, text, use.encode, (index) => {
        const mined = parties !== undefined && index !== -1 && minedBlockAt(this.#primary, timeline)
        if (!mined) return list.isMemberAt(index, this.#primary, timeline)
        return mined.counts(list, index, parties === "recipients" ? this.#elsewhere(use, text) : [])
      })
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
   * A list as the source sees it. A value that moves may be in both of its lists there, and `selects` decides.
   * @param only limits it to the values with these indexes
   */
  viewOf({ list: id, encode }: Parameters<ListViews>[0], only?: ReadonlySet<number> | null): ListView {
    const timeline = this.#timeline
    const hasParties = this.parties.has(id)
    const counts = (list: List, index: number, primary: number) => {
      const mined = hasParties && index !== -1 && minedBlockAt(primary, timeline)
      return mined ? mined.counts(list, index, []) : list.isMemberAt(index, primary, timeline)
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
