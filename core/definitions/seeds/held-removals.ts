/*
 * Keeps a list's file that is being rewritten from losing payments.
 *
 * A watched file is applied whenever it has been still for a moment, so a script that writes it in pages is seen half way.
 * If the list holds a payment monitor's recipients or senders, a value therefore leaves it only once the file has lacked
 * that value for `HOLD_MS`. A value that has joined another list of recipients within the last `HOLD_MS`, by whatever
 * route, is moving. It leaves at once, because both ledgers would otherwise get its payments.
 *
 * For example, a script writes 1,000 customers in four pages, 3 s apart. After the first page, 750 removals are held. They
 * are forgotten as their values come back, except that of one retired address, which is applied after 30 s.
 */
import { Clock, Effect, Result } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { counted } from "../../base/format.ts"
import type { Lists } from "../../flow/lists/lists.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { usersAmong } from "../check/lists.ts"

const HOLD_MS = 30_000

const recipientsIn = (monitors: ReadonlyArray<MonitorEntry>): ReadonlySet<string> => {
  const parties = monitors.flatMap(({ active }) => [...(Result.getOrUndefined(active)?.compiled.lists?.parties ?? [])])
  return new Set(parties.flatMap(([list, kind]) => (kind === "recipients" ? [list] : [])))
}

/** The lists of payment monitors that hold no recipients or senders. A token leaves at once, because it may be exploited. */
const tokensIn = (monitors: ReadonlyArray<MonitorEntry>): ReadonlySet<string> => {
  const all = monitors.flatMap(({ active }) => Result.getOrUndefined(active)?.compiled.lists ?? [])
  const used = new Set(all.flatMap(({ hasPayments, uses }) => (hasPayments ? uses.map(({ list }) => list) : [])))
  return used.difference(new Set(all.flatMap(({ parties }) => [...parties.keys()])))
}

/** The removals from one watched folder that are not applied yet. */
export class HeldRemovals {
  /** For each list, when each held value is due to leave it. */
  #due = new Map<string, ReadonlyMap<string, number>>()
  #firstDue = Infinity
  /** The stored lists, and the newest entry of their log that was seen. Null until the folder is first applied. */
  #seen: { readonly lists: Lists; seq: number } | null = null
  /** The changes of lists in the last `HOLD_MS`, oldest first: when each was seen, and the entry that it follows. */
  #recent: ReadonlyArray<{ readonly at: number; readonly after: number }> = []

  /** Waits until a removal is due, or a held value joins another list. */
  readonly untilDue: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    while (true) {
      const changed = this.#seen?.lists.changed.next ?? Effect.never
      const now = yield* Clock.currentTimeMillis
      this.#noteChanges(now)
      if (this.isDue(now)) return
      yield* Effect.timeoutOption(changed, this.#firstDue - now)
    }
  })

  /** Notes the new entries of the lists' log. If one has added a held value, the folder is due to be applied again. */
  #noteChanges(now: number): void {
    this.#recent = this.#recent.filter(({ at }) => now - at < HOLD_MS)
    if (this.#seen === null || this.#seen.seq === this.#seen.lists.seq) return
    const { lists, seq: after } = this.#seen
    this.#seen.seq = lists.seq
    this.#recent = [...this.#recent, { at: now, after }]
    for (const held of this.#due.values()) {
      for (const list of lists.all.values()) {
        const isHeld = (index: number) => list.isMember(index) && held.has(list.values.at(index))
        if (list.changedAfter(after).some(isHeld)) this.#firstDue = now
      }
    }
  }

  isDue(now: number): boolean {
    return this.#firstDue <= now
  }

  /** Whether a list keeps values that its file lacks. */
  holds(list: string): boolean {
    return this.#due.has(list)
  }

  /** Starts all waits again. Call it when the folder is refused, because its files may then hold any value unseen. */
  clear(): void {
    this.#due = new Map()
    this.#firstDue = Infinity
  }

  /** Returns the folder's changes of lists without the removals that must wait. */
  sift(catalog: Catalog, set: CheckedSet): Effect.Effect<ReadonlyArray<ListChange>> {
    return Effect.gen({ self: this }, function* () {
      const changes = set.lists
      const monitors = [...catalog.monitors.values(), ...set.monitors]
      const recipients = recipientsIn(monitors)
      const ofTokens = tokensIn(monitors)
      const usersOf = usersAmong(catalog, monitors)
      const now = yield* Clock.currentTimeMillis
      const before = this.#due
      this.clear()
      this.#seen ??= { lists: catalog.lists, seq: catalog.lists.seq }
      this.#noteChanges(now)
      const lastOldEntry = this.#recent[0]?.after ?? catalog.lists.seq
      const joins = [...recipients].map((id) => {
        const list = catalog.lists.get(id)
        const added = new Set(changes.find((change) => change.id === id)?.add)
        const hasJoined = (index: number) => list.isMember(index) && !list.wasMemberAfter(index, lastOldEntry)
        return { id, has: (value: string) => added.has(value) || hasJoined(list.values.indexOf(value)) }
      })
      const sifted: Array<ListChange> = []
      for (const change of changes) {
        const { id, recordsHeadOn = [] } = change
        const isMoving = (value: string) => joins.some((other) => other.id !== id && other.has(value))
        const held = new Map<string, number>()
        // A list without monitors records heads too.
        const holdsParties = recordsHeadOn.length > 0 && usersOf(id).monitors.length > 0 && !ofTokens.has(id)
        yield* forEachYielding(holdsParties ? change.remove : [], (value) => {
          const due = before.get(id)?.get(value) ?? now + HOLD_MS
          if (due <= now || !catalog.lists.get(id).has(value) || (recipients.has(id) && isMoving(value))) return
          held.set(value, due)
          this.#firstDue = Math.min(this.#firstDue, due)
        })
        if (held.size > 0) this.#due.set(id, held)
        if (held.keys().some((value) => !before.get(id)?.has(value))) {
          const values = counted(held.size, "value")
          yield* Effect.logInfo(
            `list ${id} keeps ${values} for up to ${HOLD_MS / 1000} s, in case its file is being rewritten`,
          )
        }
        sifted.push({ ...change, remove: change.remove.filter((value) => !held.has(value)) })
      }
      return sifted
    })
  }
}
