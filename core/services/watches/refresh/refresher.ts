import { Clock, Effect } from "effect"
import type { Derivation } from "../../../model/watch.ts"
import type { Refresh } from "../../../plugin/contract/preset.ts"
import { Engine } from "../../../runtime/engine/engine.ts"
import { IDLE_MONITOR } from "../../../storage/operations/monitor-activity.ts"
import { Storage } from "../../../storage/storage.ts"
import { type Marks, stateOf } from "../state.ts"
import type { WatchTarget } from "../targets.ts"
import type { MonitorGenerator } from "../monitor-generator.ts"
import { Allowances, needsInspection, scheduledAt } from "./pace.ts"
import { makeTriggerReader, type Revealing, type RefreshTrigger } from "./triggers.ts"

const POLL_MS = 5000

/** The most triggers of each cause that an address keeps until they are followed. */
const MAX_TRIGGERS = { trifle: 2, other: 8 }

const MAX_RETRACTIONS = 1000

/** Clues that could not be read are tried again after these times, and then given up. */
const CLUE_RETRIES_MS = [30_000, 300_000]

/** The work that is due for an address: an inspection, named by its reason, or only a look at some clues. */
export type Due = "first" | "event" | "routine" | "look"

/** What this process has seen of an address since its last stored inspection. */
interface Followed {
  readonly start: Marks
  readonly readers: Map<string, ReturnType<typeof makeTriggerReader>>
  readonly allowances: Allowances
  /** The place up to which triggers were read. */
  marks: Marks
  triggers: ReadonlyArray<RefreshTrigger>
  retry?: { readonly count: number; readonly at: number } | undefined
}

/** Adds triggers to an address, and keeps the heaviest of each cause. Of those that weigh the same, the newest are kept. */
const addTriggers = (followed: Followed, added: ReadonlyArray<RefreshTrigger>): void => {
  if (added.length === 0) return
  const all = [...added.toReversed(), ...followed.triggers].toSorted((a, b) => b.weight - a.weight)
  const kept = [...Map.groupBy(all, ({ cause }) => cause)].flatMap(([cause, triggers]) =>
    triggers.slice(0, cause === "trifle" ? MAX_TRIGGERS.trifle : MAX_TRIGGERS.other),
  )
  followed.triggers = kept.toSorted((a, b) => b.weight - a.weight)
}

const refreshOf = (last: Derivation, triggers: ReadonlyArray<RefreshTrigger>): Refresh => ({
  memory: stateOf(last).memory,
  clues: triggers.flatMap(({ clue }) => clue ?? []),
})

const settle = Effect.fnUntraced(function* (followed: Followed, triggers: ReadonlyArray<RefreshTrigger>) {
  const now = yield* Clock.currentTimeMillis
  for (const cause of new Set(triggers.map((trigger) => trigger.cause))) followed.allowances.spend(cause, now)
  followed.triggers = followed.triggers.filter((trigger) => !triggers.includes(trigger))
})

/** Decides when the addresses of one network are inspected again, and with which clues. */
export const makeRefresher = Effect.fnUntraced(function* (network: string) {
  const { catalog } = yield* Engine
  const storage = yield* Storage
  const all = new Map<string, Followed>()
  let polledAt = -Infinity

  const revealingOf = (last: Derivation | undefined): ReadonlyArray<Revealing> =>
    (last?.monitors ?? []).flatMap((id) => {
      const [reveals, active] = [stateOf(last).monitors[id]?.reveals, catalog.monitors.get(id)?.active]
      if (reveals === undefined || reveals === "plan" || active?._tag !== "Success") return []
      return [{ id, reveals, plotted: active.success.compiled.plotted, since: last!.since?.[id] }]
    })

  const follow = (key: string, end: number): Followed => {
    const stored = stateOf(catalog.watches.derivations.get(key)).marks
    const start = { position: Math.min(stored?.position ?? end, end), fellAt: stored?.fellAt ?? 0 }
    if (!all.has(key))
      all.set(key, { start, marks: start, readers: new Map(), allowances: new Allowances(), triggers: [] })
    return all.get(key)!
  }

  /** Reads the retractions between two positions of the feed, by monitor. An inspection may have relied on what a retracted match showed. */
  const retractions = Effect.fnUntraced(function* (after: number, upTo: number) {
    const page = { network, kinds: ["retracted"], after, upTo, limit: MAX_RETRACTIONS } as const
    return after < upTo ? Map.groupBy(yield* storage.feedPage(page), ({ monitor }) => monitor) : new Map<never, never>()
  })

  const poll = Effect.fnUntraced(function* (targets: ReadonlyArray<WatchTarget>, now: number) {
    for (const key of all.keys()) if (!catalog.watches.addresses.has(key)) all.delete(key)
    const isRecent = now >= polledAt && now < polledAt + POLL_MS
    if (isRecent && targets.every(({ key }) => all.has(key))) return
    const addresses = targets.map(({ key }) => ({ key, monitors: revealingOf(catalog.watches.derivations.get(key)) }))
    const ids = new Set(addresses.flatMap(({ monitors }) => monitors.map(({ id }) => id)))
    // In this order, every match that is counted is within the end.
    const activities = yield* storage.monitorActivity([...ids])
    const end = (yield* storage.feedEnds(network))[0]?.position ?? 0
    const retracted = yield* retractions(Math.min(...addresses.map(({ key }) => follow(key, end).marks.position)), end)
    for (const { key, monitors } of addresses) {
      const followed = follow(key, end)
      const { readers, marks } = followed
      for (const monitor of monitors) {
        if (!readers.has(monitor.id)) readers.set(monitor.id, makeTriggerReader(network, followed.start))
        const [reader, activity] = [readers.get(monitor.id)!, activities.get(monitor.id) ?? IDLE_MONITOR]
        addTriggers(followed, yield* reader.ofMatches(monitor, activity, end))
        addTriggers(followed, yield* reader.ofFalls(monitor, activity))
        if (retracted.get(monitor.id)?.some(({ position }) => position > marks.position))
          addTriggers(followed, [{ cause: monitor.reveals === "control" ? "control" : "alarm", weight: 0 }])
      }
      const sampled = monitors.filter(({ reveals }) => reveals === "outflow")
      const times = sampled.map(({ id }) => readers.get(id)!.readTo() ?? activities.get(id)?.lastEventAt ?? Infinity)
      const fellAt = Math.min(...times)
      followed.marks = { position: end, fellAt: fellAt === Infinity ? marks.fellAt : Math.max(marks.fellAt, fellAt) }
    }
    polledAt = now
  })

  const dueOf = ({ key }: WatchTarget, last: Derivation | undefined, now: number): Due | null => {
    const followed = all.get(key)
    if (followed === undefined) return null
    if (last?.inspectedAt == null) return "first"
    const { triggers, allowances, retry } = followed
    const causes = triggers.map(({ cause }) => cause).filter((cause) => allowances.has(cause, now))
    if (causes.some(needsInspection) || now >= (retry?.at ?? Infinity)) return "event"
    if (now >= scheduledAt(last)) return "routine"
    return causes.length > 0 && retry === undefined ? "look" : null
  }

  /** Inspects an address with the clues that it has gathered. Returns the inspection, and the marks to store with it. */
  const inspect = Effect.fnUntraced(function* (
    generator: MonitorGenerator,
    { key, address }: WatchTarget,
    last: Derivation | undefined,
  ) {
    const followed = all.get(key)!
    const { triggers, marks } = followed
    const isFirst = (last?.inspectedAt ?? null) === null
    const found = yield* generator.inspect(address, isFirst ? {} : { refresh: refreshOf(last!, triggers) })
    const count = followed.retry?.count ?? 0
    const wait = found.hasUnreadClues === true ? CLUE_RETRIES_MS[count] : undefined
    followed.retry = wait === undefined ? undefined : { count: count + 1, at: (yield* Clock.currentTimeMillis) + wait }
    yield* settle(followed, triggers)
    if (wait === undefined) {
      if (found.hasUnreadClues === true)
        yield* Effect.logWarning(
          `the nodes did not tell what ${address} got for funds that left it; if it is a token, give it under tokens of the preset funds-leaving`,
        )
      return { found, marks }
    }
    addTriggers(
      followed,
      triggers.flatMap((trigger) => (trigger.clue === undefined ? [] : [{ ...trigger, cause: "clue" as const }])),
    )
    return { found, marks: stateOf(last).marks ?? marks }
  })

  /** Follows the clues alone, and asks for an inspection only if they show something new. */
  const look = Effect.fnUntraced(function* (
    generator: MonitorGenerator,
    { key, address }: WatchTarget,
    last: Derivation,
  ) {
    const followed = all.get(key)!
    const triggers = followed.triggers.filter(({ cause }) => !needsInspection(cause))
    const hasAcquired = yield* generator.hasAcquired(address, refreshOf(last, triggers))
    yield* settle(followed, triggers)
    if (hasAcquired)
      addTriggers(
        followed,
        triggers.map((trigger) => ({ ...trigger, cause: "arrival" })),
      )
  })

  return { poll, dueOf, inspect, look, forget: () => all.clear() }
})
