/* A subscription may come before its monitor, so a mistyped name cannot be refused. But it must not look like a quiet chain. */
import { Effect, Latch } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import { firstFew, shortened } from "../../base/text.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { makeTrouble } from "../../plugin/trouble.ts"
import type { Confinement } from "./confinement.ts"
import type { FeedListener } from "./item.ts"

interface Filter {
  readonly network?: string | undefined
  readonly monitor?: string | undefined
  readonly confinement?: Confinement | undefined
}

interface Subscriber {
  readonly filter: Filter
  readonly listener: FeedListener
  /** The problem that the subscriber was last warned of. */
  problem: string | null
}

const quoted = (id: string): string => JSON.stringify(shortened(id, 128))

/** What is wrong with the monitors that a subscriber is confined to, or null. One missing among several is a problem too. */
const problemOfConfinement = (catalog: Catalog, { monitors }: Confinement): string | null => {
  if (monitors.size === 0) return "the token lists no monitor"
  const missing = [...monitors].filter((id) => !catalog.monitors.has(id))
  if (missing.length === 0) return null
  const ids = firstFew(missing, 5, quoted)
  return missing.length === 1 ? `monitor ${ids} does not exist` : `monitors ${ids} do not exist`
}

/** Why a subscriber cannot get the items that its filter asks for, or null if it can. */
const problemOf = (catalog: Catalog, { network, monitor, confinement }: Filter): string | null => {
  if (network !== undefined && !catalog.networks.has(network)) return `network ${quoted(network)} does not exist`
  if (monitor === undefined) return confinement === undefined ? null : problemOfConfinement(catalog, confinement)
  const watched = catalog.monitors.get(monitor)?.stored.definition.network
  if (watched === undefined) return `monitor ${quoted(monitor)} does not exist`
  if (network === undefined || network === watched) return null
  return `monitor ${quoted(monitor)} watches network ${quoted(watched)}, not ${quoted(network)}`
}

/**
 * Returns a function that watches a filter until the scope closes. A problem is a warning to its subscriber. It is also a
 * trouble, unless the subscriber is confined, because that can be anyone.
 */
export const makeFilterWatch = Effect.fnUntraced(function* (catalog: Catalog, sync: Effect.Effect<void>) {
  const setTrouble = yield* makeTrouble()
  const subscribers = new Set<Subscriber>()
  const isNeeded = yield* Latch.make()

  const check = (subscriber: Subscriber): string | null => {
    const before = subscriber.problem
    const problem = (subscriber.problem = problemOf(catalog, subscriber.filter))
    if (problem !== null && problem !== before) {
      const message = `${problem}. The subscription stays open, but lacks those items until that changes.`
      subscriber.listener.onWarning?.({ code: "NOT_FOUND", message })
      if (subscriber.filter.monitor !== undefined) subscriber.listener.onMissingMonitor?.(subscriber.filter.monitor)
    }
    return subscriber.filter.confinement === undefined ? problem : null
  }

  const checkAll = Effect.sync(() => {
    const problems = new Set([...subscribers].flatMap((subscriber) => check(subscriber) ?? []))
    setTrouble(problems.size === 0 ? null : "subscription_unmatched", firstFew([...problems], 5))
    if (subscribers.size === 0) isNeeded.closeUnsafe()
  })
  yield* Effect.forkScoped(
    backgroundJob("check the filters of subscriptions", checkAll, { before: () => isNeeded.await, after: "1 second" }),
  )

  return Effect.fnUntraced(function* (filter: Filter, listener: FeedListener) {
    if ((filter.network ?? filter.monitor ?? filter.confinement) === undefined) return
    // Another server may just have created it.
    if (problemOf(catalog, filter) !== null) yield* sync
    const subscriber: Subscriber = { filter, listener, problem: null }
    yield* Effect.acquireRelease(
      Effect.sync(() => subscribers.add(subscriber)),
      () => Effect.sync(() => subscribers.delete(subscriber)),
    )
    check(subscriber)
    yield* isNeeded.open
  })
})
