import { Result } from "effect"
import type { Catalog } from "../../../definitions/catalog/catalog.ts"
import type { NetworkMarks, OpenMark } from "../../../flow/lists/network-marks.ts"
import type { SourceBatch } from "../../../plugin/contract/source.ts"

/**
 * Tracks the lists whose new values a run must search before it finds their events. Their marks stay open meanwhile, so
 * the blocks that it emits are read again afterwards, also by the next owner. The marks of other lists do not wait.
 */
export class Searches {
  readonly #catalog: Catalog
  readonly #network: string
  readonly #marks: NetworkMarks
  /** For the marks that have waited: the last primary that was emitted before their search ended. */
  readonly #endedAt = new WeakMap<OpenMark, number>()

  constructor(catalog: Catalog, network: string, marks: NetworkMarks) {
    this.#catalog = catalog
    this.#network = network
    this.#marks = marks
  }

  /** The enabled monitors' uses of lists that must be searched. */
  get #uses() {
    return this.#catalog.enabledMonitorsOf(this.#network).flatMap(({ active, effectiveFrom }) => {
      const lists = Result.isSuccess(active) ? active.success.compiled.lists : undefined
      return lists?.uses.flatMap(({ list, isSearched }) => (isSearched ? [{ list, lists, effectiveFrom }] : [])) ?? []
    })
  }

  /** The lists whose marks must wait. */
  get #unfinished(): ReadonlySet<string> {
    const isUnfinished = (list: string) => {
      const mark = this.#marks.open.get(this.#catalog.lists.get(list).lastNewValue)
      return mark !== undefined && !this.#endedAt.has(mark)
    }
    return new Set(this.#uses.map(({ list }) => list).filter(isUnfinished))
  }

  /** The marks that need not wait. */
  ready<Mark extends { readonly list: string }>(marks: ReadonlyMap<number, Mark>): ReadonlyArray<Mark> {
    const unfinished = this.#unfinished
    return [...marks.values()].filter(({ list }) => !unfinished.has(list))
  }

  /** The last primary that was emitted before a mark's search ended, or −1 if the mark has not waited. */
  endOf(mark: OpenMark): number {
    return this.#endedAt.get(mark) ?? -1
  }

  /** Notes which searches a batch has ended. `revision` is that of the lists with which the batch was read. */
  onEmitted({ searching, upTo }: SourceBatch, revision: number): void {
    if (searching === undefined || this.#marks.open.size === 0) return
    for (const { list, lists, effectiveFrom } of this.#uses) {
      // A monitor that has not taken effect shows the search already.
      lists.searching = effectiveFrom === null ? null : (searching.get(list) ?? null)
    }
    for (const list of this.#unfinished) {
      if (searching.has(list) || revision < this.#catalog.lists.get(list).lastNewValue) continue
      for (const mark of this.#marks.open.values()) {
        if (mark.list !== list) continue
        this.#endedAt.set(mark, upTo.primary)
        // A rollback during the search has made its values count earlier.
        mark.next = Math.min(mark.next, this.#marks.read.addsFrom(mark.seq))
      }
      this.#marks.due.past.openUnsafe()
    }
  }
}
