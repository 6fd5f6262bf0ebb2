import { Metric } from "effect"
import type { SourceRecord } from "../../../../core/plugin/source.ts"
import type { WatchedFactory } from "../selectors/factory.ts"
import { type Log, transactionOf } from "../wire/logs.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { type Child, type Children, type Factories, recordOf } from "./factories.ts"
import type { ListedEvent } from "./log-bucket.ts"
import { LogMatcher, makeShapes } from "./log-matcher.ts"

export const undecodableCreations = Metric.counter("blockwatcher_undecodable_creations_total", {
  description: "Factory logs that name no contract: they did not decode, or contain the zero address",
  incremental: true,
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
  readonly #made = new Map<string, { readonly children: Children; readonly param: string }>()

  constructor(used: ReadonlyArray<WatchedFactory>, factories: Factories) {
    this.listed = listCreations(used)
    this.#factories = factories
    this.#matcher = new LogMatcher(this.listed)
    for (const factory of used) this.#made.set(factory.key, { children: factories.of(factory), param: factory.param })
  }

  /** Adds the children that these ordered logs announce. Returns the records of the new ones. */
  discover(logs: ReadonlyArray<Log>): { readonly records: ReadonlyArray<SourceRecord>; readonly undecodable: number } {
    const records: Array<SourceRecord> = []
    let undecodable = 0
    for (const { children, child } of this.#childrenIn(logs)) {
      if (child === null) undecodable++
      else if (this.#factories.add(children, child)) records.push(recordOf(children, child))
    }
    return { records, undecodable }
  }

  /** Like `discover`, for blocks that were already emitted. The next batch will contain the records too. */
  discoverLate(logs: ReadonlyArray<Log>): ReadonlyArray<SourceRecord> {
    const records: Array<SourceRecord> = []
    for (const { children, child } of this.#childrenIn(logs))
      if (child !== null && children.followed && this.#factories.addPast(children, child))
        records.push(recordOf(children, child))
    return records
  }

  /** The children that the logs announce. `child` is null for a log without a usable address. */
  *#childrenIn(logs: ReadonlyArray<Log>): Iterable<{ readonly children: Children; readonly child: Child | null }> {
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
          const { children, param } = this.#made.get(key)!
          const address = addressIn(() => shape.decode(log.topics, log.data)[param])
          const { block, index } = log
          const transaction = transactionOf(log)?.index ?? null
          const child = address === null ? null : { address, block, index, transaction }
          if (child !== null && !aligned.has(key + child.address)) {
            aligned.add(key + child.address)
            this.#factories.align(children, child)
          }
          yield { children, child }
        }
      }
    }
  }
}

/** Null if the address does not decode or is zero. */
export const addressIn = (read: () => unknown): string | null => {
  try {
    const address = read()
    return typeof address === "string" && address !== ZERO_ADDRESS ? address : null
  } catch {
    return null
  }
}
