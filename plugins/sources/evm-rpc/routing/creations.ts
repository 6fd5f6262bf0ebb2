import { Effect, Metric } from "effect"
import { counted, type Fields, firstFew, type SourceRecord } from "../../../../core/plugin/index.ts"
import type { WatchedFactory } from "../selectors/factory.ts"
import { recordedKey, textOfKey } from "../selectors/keys.ts"
import { type Log, transactionOf } from "../wire/logs.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { type Child, type Children, type Factories, nameOf, NO_ANNOUNCEMENT, recordOf } from "./factories.ts"
import type { ListedEvent } from "./log-bucket.ts"
import { LogMatcher, makeShapes } from "./log-matcher.ts"

const undecodableCreations = Metric.counter("blockwatcher_undecodable_creations_total", {
  description: "Factory logs that name no contract: they did not decode, or contain the zero address",
  incremental: true,
})

/**
 * Counts and logs the creation events that name no contract, because each may leave a contract unwatched.
 *
 * This raises no fault. `SignatureCheck` does, for a creation event that does not decode, in a new block or in the
 * factory's past. It does not report a zero address.
 *
 * @param factories the addresses that may have emitted them
 */
export const reportUndecodableCreations = Effect.fnUntraced(function* (
  count: number,
  factories: ReadonlyArray<string>,
) {
  if (count === 0) return
  yield* Metric.update(undecodableCreations, count)
  const logs = `${counted(count, "log")} of the factory ${firstFew([...new Set(factories)], 3)}`
  yield* Effect.logWarning(
    `skipped ${logs}, because no contract address could be decoded; check the factory's "event" and "param"`,
  )
})

/** The creation events of factories, each listed under its factory's key. */
const listCreations = (factories: ReadonlyArray<WatchedFactory>): ReadonlyArray<ListedEvent> => {
  const shapeOf = makeShapes()
  return factories.map(({ key, addresses, event }) => ({
    id: key,
    addresses,
    children: null,
    event,
    shape: shapeOf(event),
  }))
}

/** Finds the children of factories in the factories' logs. */
export class Creations {
  /** The events to request from nodes. */
  readonly listed: ReadonlyArray<ListedEvent>
  readonly #factories: Factories
  readonly #matcher: LogMatcher
  readonly #made = new Map<string, { readonly children: Children; readonly factory: WatchedFactory }>()

  constructor(used: ReadonlyArray<WatchedFactory>, factories: Factories) {
    this.listed = listCreations(used)
    this.#factories = factories
    this.#matcher = new LogMatcher(this.listed)
    for (const factory of used) this.#made.set(factory.key, { children: factories.of(factory), factory })
  }

  /**
   * Adds the children that these ordered logs announce. Returns the records of the new ones, and the logs that name no
   * contract.
   */
  discover(logs: ReadonlyArray<Log>): {
    readonly records: ReadonlyArray<SourceRecord>
    readonly undecodable: ReadonlyArray<Log>
  } {
    const records: Array<SourceRecord> = []
    const undecodable: Array<Log> = []
    for (const { log, children, child } of this.#childrenIn(logs)) {
      if (child === null) undecodable.push(log)
      else if (this.#factories.add(children, child)) records.push(recordOf(children, child))
    }
    return { records, undecodable }
  }

  /**
   * Adds the children that the logs of already emitted blocks announce, and returns the records of the new ones. The
   * next batch will contain the records too.
   */
  discoverLate(logs: ReadonlyArray<Log>): ReadonlyArray<SourceRecord> {
    const records: Array<SourceRecord> = []
    for (const { children, child } of this.#childrenIn(logs))
      if (child !== null && children.followed && this.#factories.addPast(children, child))
        records.push(recordOf(children, child))
    return records
  }

  isCreation(log: Log): boolean {
    return this.#matcher.routes(log.topics[0]?.toLowerCase(), log).length > 0
  }

  /** The children that the logs announce. `child` is null for a log without a usable address. */
  *#childrenIn(
    logs: ReadonlyArray<Log>,
  ): Iterable<{ readonly log: Log; readonly children: Children; readonly child: Child | null }> {
    const aligned = new Set<string>()
    let rawTopic: string | undefined
    let topic0: string | undefined
    for (const log of logs) {
      const first = log.topics[0]
      if (first !== rawTopic) {
        rawTopic = first
        topic0 = first?.toLowerCase()
      }
      for (const { shape, interests } of this.#matcher.routes(topic0, log)) {
        for (const key of interests) {
          const { children, factory } = this.#made.get(key)!
          const announced = announcedBy(factory, () => ({
            address: log.address,
            args: shape.decode(log.topics, log.data),
          }))
          const { block, index } = log
          const transaction = transactionOf(log)?.index ?? null
          const child = announced === null ? null : { ...announced, block, index, transaction }
          if (child !== null && !aligned.has(key + nameOf(child))) {
            aligned.add(key + nameOf(child))
            this.#factories.align(children, child)
          }
          yield { log, children, child }
        }
      }
    }
  }
}

/** The contract that the fields of a factory's log announce; null if they do not decode, or its address is zero. */
export const announcedBy = (
  { param, paramType, lists, event }: WatchedFactory,
  read: () => Fields,
): Pick<Child, "address" | "announcement"> | null => {
  try {
    const fields = read()
    const args = fields["args"] as Fields
    const value = args[param]
    if (value == null || (paramType.kind === "address" && value === ZERO_ADDRESS)) return null
    const address = recordedKey(paramType, textOfKey(paramType, value))
    if (lists.length === 0) return { address, announcement: NO_ANNOUNCEMENT }
    const values = [fields["address"], ...event.lists.map(({ field }) => args[field![1]!])]
    return { address, announcement: values.map(String) }
  } catch {
    return null
  }
}
