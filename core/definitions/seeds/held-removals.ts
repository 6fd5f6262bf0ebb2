/*
 * Keeps a list's file that is being rewritten from losing payments.
 *
 * A watched file is applied whenever it has been still for a moment, so a script that writes it in pages is seen half way.
 * If the list holds a payment monitor's recipients or senders, a value therefore leaves it only once the file has lacked
 * that value for `HOLD_MS`. A value that joins another list of recipients meanwhile is moving. It leaves at once, because
 * both ledgers would otherwise get its payments.
 *
 * For example, a script writes 1,000 customers in four pages, 3 s apart. After the first page, 750 removals are held. They
 * are forgotten as their values come back, except that of one retired address, which is applied after 30 s.
 */
import { Clock, Effect, Result } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { counted } from "../../base/format.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import type { CheckedSet } from "../check/definitions.ts"

const HOLD_MS = 30_000

const recipientsIn = (monitors: ReadonlyArray<MonitorEntry>): ReadonlySet<string> => {
  const parties = monitors.flatMap(({ active }) => [...(Result.getOrUndefined(active)?.compiled.lists?.parties ?? [])])
  return new Set(parties.flatMap(([list, kind]) => (kind === "recipients" ? [list] : [])))
}

/** The removals from one watched folder that are not applied yet. */
export class HeldRemovals {
  /** For each list, when each held value is due to leave it. */
  #due = new Map<string, ReadonlyMap<string, number>>()
  #firstDue = Infinity
  /** What the folder has added to lists of recipients within the last `HOLD_MS`. */
  #joined: ReadonlyArray<{ readonly at: number; readonly list: string; readonly values: ReadonlySet<string> }> = []

  /** Waits until a removal is due, or for ever if none is held. */
  readonly untilDue: Effect.Effect<void> = Effect.flatMap(Clock.currentTimeMillis, (now) =>
    this.#firstDue === Infinity ? Effect.never : Effect.sleep(this.#firstDue - now),
  )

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
      const recipients = recipientsIn([...catalog.monitors.values(), ...set.monitors])
      const now = yield* Clock.currentTimeMillis
      const before = this.#due
      this.clear()
      this.#joined = [
        ...this.#joined.filter(({ at }) => now - at < HOLD_MS),
        ...changes.flatMap(({ id, add }) => (recipients.has(id) ? [{ at: now, list: id, values: new Set(add) }] : [])),
      ]
      const sifted: Array<ListChange> = []
      for (const change of changes) {
        const { id, recordsHeadOn = [] } = change
        const isMoving = (value: string) => this.#joined.some(({ list, values }) => list !== id && values.has(value))
        const held = new Map<string, number>()
        yield* forEachYielding(recordsHeadOn.length > 0 ? change.remove : [], (value) => {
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
