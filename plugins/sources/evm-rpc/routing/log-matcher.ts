import { ANY_EVENT, type WatchedEvent } from "../selectors/log-event.ts"
import { formName } from "../wire/abi.ts"
import { compileArguments } from "../wire/decode.ts"
import { compileFit } from "../wire/fit.ts"
import type { Log } from "../wire/logs.ts"
import { Bucket, type ListedEvent, type LogShape, NO_ROUTES, type Route } from "./log-bucket.ts"

/** Makes a cache of shapes, so that events that decode alike share one. */
export const makeShapes = (): ((event: WatchedEvent) => LogShape) => {
  const shapes = new Map<string, LogShape>()
  /**
   * The shapes by their event's parameters. Selectors that write an event alike share those, so no key has to be
   * computed.
   */
  const byParameters = new Map<WatchedEvent["parameters"], LogShape>()
  return ({ name, signature, parameters, topic0 }) =>
    byParameters.getOrInsertComputed(parameters, () => {
      const anonymous = topic0 === null
      const key = `${anonymous} ${formName(signature, parameters)}`
      return shapes.getOrInsertComputed(key, () => ({
        name,
        signature,
        decode: compileArguments({ signature, parameters, firstTopic: anonymous ? 0 : 1 }),
        fits: anonymous && signature !== ANY_EVENT ? compileFit(parameters) : null,
      }))
    })
}

/** Buckets by the count of topics. */
const bucketsOf = (listed: ReadonlyArray<ListedEvent>, position: number): ReadonlyArray<Bucket | undefined> => {
  const counts: Array<Bucket | undefined> = []
  for (const [count, members] of Map.groupBy(listed, ({ event }) => event.topics))
    counts[count] = new Bucket(members, position)
  return counts
}

/** Finds the interests that want a log, in constant time. */
export class LogMatcher {
  readonly #named = new Map<string, ReadonlyArray<Bucket | undefined>>()
  readonly #anonymous: ReadonlyArray<Bucket | undefined>
  /** The named events of the interests that want anonymous ones as well, by first topic and count of topics. */
  readonly #alsoNamed = new Map<string, Set<string>>()

  constructor(listed: ReadonlyArray<ListedEvent>) {
    const byTopic0 = Map.groupBy(listed, ({ event }) => event.topic0)
    const anonymous = byTopic0.get(null) ?? []
    this.#anonymous = bucketsOf(anonymous, 0)
    for (const [topic0, members] of byTopic0) if (topic0 !== null) this.#named.set(topic0, bucketsOf(members, 1))
    for (const { id } of anonymous) this.#alsoNamed.set(id, new Set())
    for (const { id, event } of listed)
      if (event.topic0 !== null) this.#alsoNamed.get(id)?.add(`${event.topic0} ${event.topics}`)
  }

  /** The interests that want a log, grouped by how they decode it. `topic0` is the log's first topic in lower case. */
  routes(topic0: string | undefined, log: Log): ReadonlyArray<Route<LogShape>> {
    const count = log.topics.length
    const named = topic0 === undefined ? undefined : this.#named.get(topic0)?.[count]
    const routes = named === undefined ? NO_ROUTES : named.routes(log)
    const anonymous = this.#anonymous[count]
    return anonymous === undefined ? routes : [...routes, ...this.#anonymousRoutes(anonymous, topic0, log)]
  }

  /**
   * The routes of the anonymous events that fit a log. A log that matches a named event of an interest does not also
   * match its anonymous events.
   */
  #anonymousRoutes(bucket: Bucket, topic0: string | undefined, log: Log): ReadonlyArray<Route<LogShape>> {
    const name = `${topic0} ${log.topics.length}`
    return bucket.routes(log).flatMap(({ shape, interests }) => {
      if (shape.fits?.(log.topics, log.data) === false) return []
      const unnamed = interests.filter((id) => this.#alsoNamed.get(id)?.has(name) !== true)
      return unnamed.length === 0 ? [] : [{ shape, interests: unnamed }]
    })
  }
}
