/*
 * Decides when a watched address is inspected again. Its monitors were derived from an inspection, which goes out of
 * date when the address gets a new owner or token, for example. Inspections cost RPC calls, so they are rationed.
 *
 * 1. `poll` collects triggers, which are reasons to inspect, from what the address's monitors have seen. It reads them
 *    at most every 5 seconds, unless an address is new. `pollArrivals` asks the source what the addresses have
 *    received.
 * 2. `dueOf` says what is due: an inspection, a cheaper look at the clues that the triggers carry, or nothing.
 * 3. `inspect` or `look` does that work, and charges the triggers to the address's allowances.
 *
 * For example, an inspection cannot read one of its clues because a node fails. The clues are kept, and the address is
 * inspected again after 30 seconds, and once more 5 minutes later. If that fails too, they are dropped with a warning.
 */
import { Clock, Effect, FiberHandle, Struct } from "effect"
import { pastedId } from "../../../base/explorer-link.ts"
import { pluginOfNetwork } from "../../../definitions/catalog/network-plugin.ts"
import type { NetworkDefinition } from "../../../model/resource.ts"
import { Plugins } from "../../../plugin/registry.ts"
import { addressKey, type Derivation } from "../../../model/watch.ts"
import type { Refresh } from "../../../plugin/contract/preset.ts"
import { Engine } from "../../../runtime/engine/engine.ts"
import { IDLE_MONITOR } from "../../../storage/operations/monitor-activity.ts"
import { Storage } from "../../../storage/storage.ts"
import { unpack } from "../packing.ts"
import { type ReadMarks, stateOf } from "../state.ts"
import type { WatchTarget } from "../targets.ts"
import type { MonitorGenerator } from "../monitor-generator.ts"
import { addressesByWatch, namedBeside, selectorsBeside } from "../vouched.ts"
import { ARRIVALS_EVERY_MS, makeArrivalFinder } from "./arrivals.ts"
import { Allowances, type Cause, counterOf, needsInspection, scheduledAt } from "./pace.ts"
import { makeTriggerReader, readChanges, type Revealing, type RefreshTrigger } from "./triggers.ts"

const POLL_MS = 5000

/** The most triggers of each cause that an address keeps until they are followed. */
const maxTriggers = (cause: Cause): number =>
  cause === "arrival" ? Infinity : cause === "trifle" || cause === "fee" ? 2 : 8

const MAX_RETRACTIONS = 1000

/** Clues that could not be read are tried again after these times, and then given up. */
const CLUE_RETRIES_MS = [30_000, 300_000]

/** The work that is due for an address: an inspection, named by its reason, or only a look at some clues. */
export type Due = "first" | "event" | "routine" | "look"

/** What this process has seen of an address since its last stored inspection. */
interface Followed {
  readonly start: ReadMarks
  readonly readers: Map<string, ReturnType<typeof makeTriggerReader>>
  readonly allowances: Allowances
  /** The place up to which triggers were read. */
  marks: ReadMarks
  /** The primary up to which the source was asked for arrivals, once that is known. */
  arrivalsTo: number | undefined
  triggers: ReadonlyArray<RefreshTrigger>
  retry?: { readonly count: number; readonly at: number } | undefined
}

/** Adds triggers to an address, and keeps the heaviest of each cause. Of those that weigh the same, the newest are kept. */
const addTriggers = (followed: Followed, added: ReadonlyArray<RefreshTrigger>): void => {
  if (added.length === 0) return
  const all = [...added.toReversed(), ...followed.triggers].toSorted((a, b) => b.weight - a.weight)
  const kept = [...Map.groupBy(all, counterOf).values()].flatMap((same) => same.slice(0, maxTriggers(same[0]!.cause)))
  followed.triggers = kept.toSorted((a, b) => b.weight - a.weight)
}

const refreshOf = (last: Derivation, triggers: ReadonlyArray<RefreshTrigger>): Refresh => ({
  memory: stateOf(last).memory,
  clues: triggers.flatMap(({ clue }) => clue ?? []),
})

const settle = Effect.fnUntraced(function* (followed: Followed, triggers: ReadonlyArray<RefreshTrigger>) {
  const now = yield* Clock.currentTimeMillis
  for (const [first] of Map.groupBy(triggers, counterOf).values()) followed.allowances.spend(first!, now)
  followed.triggers = followed.triggers.filter((trigger) => !triggers.includes(trigger))
})

/** Decides when the addresses of one network are inspected again, and with which clues. */
export const makeRefresher = Effect.fnUntraced(function* (network: string, targets: () => ReadonlyArray<WatchTarget>) {
  const { catalog, activity: activityOf } = yield* Engine
  const storage = yield* Storage
  const plugins = yield* Plugins
  const all = new Map<string, Followed>()
  const findArrivals = yield* makeArrivalFinder(network)
  const findingArrivals = yield* FiberHandle.make()
  let polledAt = -Infinity
  let arrivalsAskedAt = -Infinity

  const revealingOf = (last: Derivation | undefined): ReadonlyArray<Revealing> =>
    (last?.monitors ?? []).flatMap((id) => {
      const { reveals, covers } = stateOf(last).monitors[id] ?? {}
      const active = catalog.monitors.get(id)?.active
      if (reveals === undefined || reveals === "plan" || active?._tag !== "Success") return []
      const { plotted } = active.success.compiled
      return [{ id, reveals, plotted, isOfCoin: covers === undefined, since: last!.since?.[id] }]
    })

  const follow = (key: string, end: number): Followed => {
    const stored = stateOf(catalog.watches.derivations.get(key)).marks
    const start = { position: Math.min(stored?.position ?? end, end), fellAt: stored?.fellAt ?? 0 }
    return all.getOrInsertComputed(key, () => ({
      start,
      marks: start,
      readers: new Map(),
      allowances: new Allowances(),
      arrivalsTo: stored?.arrivalsTo ?? undefined,
      triggers: [],
    }))
  }

  /** Reads the retractions between two positions of the feed, by monitor. An inspection may have relied on what a retracted match showed. */
  const retractions = Effect.fnUntraced(function* (after: number, upTo: number) {
    const page = { network, kinds: ["retracted"], after, upTo, limit: MAX_RETRACTIONS } as const
    return after < upTo ? Map.groupBy(yield* storage.feedPage(page), ({ monitor }) => monitor) : new Map<never, never>()
  })

  const poll = Effect.fnUntraced(function* (now: number) {
    for (const key of all.keys()) if (!catalog.watches.addresses.has(key)) all.delete(key)
    const isRecent = now >= polledAt && now < polledAt + POLL_MS
    if (isRecent && targets().every(({ key }) => all.has(key))) return
    const addresses = targets().map(({ key }) => ({ key, monitors: revealingOf(catalog.watches.derivations.get(key)) }))
    const ids = new Set(addresses.flatMap(({ monitors }) => monitors.map(({ id }) => id)))
    // In this order, every match that is counted is within the end.
    const activities = yield* storage.monitorActivity([...ids])
    const end = (yield* storage.feedEnds(network))[0]?.position ?? 0
    const retracted = yield* retractions(Math.min(...addresses.map(({ key }) => follow(key, end).marks.position)), end)
    for (const { key, monitors } of addresses) {
      const followed = follow(key, end)
      const { readers, marks } = followed
      for (const monitor of monitors) {
        const reader = readers.getOrInsertComputed(monitor.id, () => makeTriggerReader(network, followed.start))
        const activity = activities.get(monitor.id) ?? IDLE_MONITOR
        const found = [
          ...(yield* reader.ofMatches(monitor, activity, end)),
          ...(yield* reader.ofFalls(monitor, activity)),
        ]
        if (retracted.get(monitor.id)?.some(({ position }) => position > marks.position))
          found.push({ cause: monitor.reveals === "control" ? "control" : "alarm", weight: 0 })
        const suspect = catalog.watches.onlyWarns(monitor.id) ? monitor.id : undefined
        addTriggers(
          followed,
          found.map((trigger) => ({ ...trigger, suspect })),
        )
      }
      const sampled = monitors.filter(({ reveals }) => reveals === "outflow")
      const times = sampled.map(({ id }) => readers.get(id)!.readTo() ?? activities.get(id)?.lastEventAt ?? Infinity)
      const fellAt = Math.min(...times)
      followed.marks = { position: end, fellAt: fellAt === Infinity ? marks.fellAt : Math.max(marks.fellAt, fellAt) }
    }
    polledAt = now
  })

  /** Asks the source in the background what has come to the addresses, if that is due. */
  const pollArrivals = Effect.fnUntraced(function* (now: number) {
    const head = activityOf(network)?.head?.primary
    if (head === undefined || (now >= arrivalsAskedAt && now < arrivalsAskedAt + ARRIVALS_EVERY_MS)) return
    const addressesOf = addressesByWatch(targets())
    const holders = targets().flatMap((target) => {
      const followed = all.get(target.key)
      const last = catalog.watches.derivations.get(target.key)
      const { memory, monitors } = stateOf(last)
      if (followed === undefined || !Object.values(monitors).some(({ reveals }) => reveals === "outflow")) return []
      const after = (followed.arrivalsTo ??= head)
      // An arrival that waits for its inspection would be found again.
      if (after >= head || followed.triggers.some(({ cause }) => cause === "arrival")) return []
      return [{ followed, holder: { address: target.address, memory, after, vouched: addressesOf(target) } }]
    })
    if (holders.length === 0) return
    arrivalsAskedAt = now
    const asking = Effect.map(
      findArrivals(
        holders.map(({ holder }) => holder),
        head,
      ),
      (arrivals) => {
        if (arrivals === null) return
        const byAddress = Map.groupBy(arrivals, ({ address }) => address)
        for (const { followed, holder } of holders) {
          const own = byAddress.get(holder.address) ?? []
          addTriggers(
            followed,
            own.map(({ clue }) => ({ cause: "arrival", weight: 0, ...(clue && { clue }) })),
          )
          followed.arrivalsTo = head
        }
      },
    )
    yield* FiberHandle.run(findingArrivals, asking, { onlyIfMissing: true })
  })

  /** The `presetKeys` that the config of a network has, as one text; undefined if it has none. */
  const presetKeysOf = (definition: NetworkDefinition | undefined): string | undefined => {
    const keys = definition && pluginOfNetwork(plugins, definition)?.presetKeys
    return keys?.filter((key) => key in definition!.config).join() || undefined
  }

  const dueOf = ({ key, abiRevision }: WatchTarget, last: Derivation | undefined, now: number): Due | null => {
    const followed = all.get(key)
    if (followed === undefined) return null
    if (last?.inspectedAt == null) return "first"
    if (stateOf(last).marks?.abi !== abiRevision) return "event"
    if (stateOf(last).marks?.presetKeys !== presetKeysOf(catalog.networks.get(network)?.definition)) return "event"
    const { triggers, allowances, retry } = followed
    const causes = triggers.filter((trigger) => allowances.has(trigger, now)).map(({ cause }) => cause)
    if (causes.some(needsInspection) || now >= (retry?.at ?? Infinity)) return "event"
    if (now >= scheduledAt(last)) return "routine"
    return causes.length > 0 && retry === undefined ? "look" : null
  }

  const lastAbiOf = (address: string) => {
    const [, stored] = unpack(stateOf(catalog.watches.derivations.get(addressKey({ network, address }))).findings)
    return stored.inspections.values().next().value?.abi ?? undefined
  }

  /** Inspects an address with the clues that it has gathered. Returns the inspection, and the marks to store with it. */
  const inspect = Effect.fnUntraced(function* (
    generator: MonitorGenerator,
    target: WatchTarget,
    last: Derivation | undefined,
    since: number | undefined,
  ) {
    const { key, address } = target
    const followed = all.get(key)!
    const { triggers, marks: read, arrivalsTo = Infinity } = followed
    const isFirst = (last?.inspectedAt ?? null) === null
    const selectors = stateOf(last).memory === null ? selectorsBeside(catalog, target) : []
    const vouched = [
      ...addressesByWatch(targets())(target),
      ...namedBeside(address, selectors, generator.plugin.address.parse),
    ]
    const after = stateOf(last).marks?.changesTo ?? 0
    const { changes, changesTo } = yield* readChanges(network, revealingOf(last), after, read.position).pipe(
      Effect.provideService(Storage, storage),
      Effect.tapError(({ message }) =>
        Effect.logWarning(
          `the reported changes of ${address} were not read, and wait for its next inspection; check the database: ${message}`,
        ),
      ),
      Effect.orElseSucceed(() => ({ changes: [], changesTo: after })),
    )
    const cohort = targets().flatMap((one) =>
      catalog.watches.derivations.get(one.key)?.inspectedAt == null ? one.address : [],
    )
    const found = yield* generator.inspect(address, {
      vouched,
      chosen: generator.valueAddresses(target.choices).map((text) => generator.plugin.address.parse(pastedId(text))!),
      lastAbiOf,
      abis: Object.fromEntries(targets().flatMap((one) => (one.written.abi ? [[one.address, one.written.abi]] : []))),
      ...(isFirst ? { since, cohort } : { refresh: { ...refreshOf(last!, triggers), changes } }),
    })
    // The search for arrivals begins at the first inspection, and goes back if the chain has become shorter.
    const { primary = arrivalsTo } = found
    if (primary < arrivalsTo) followed.arrivalsTo = primary
    const presetKeys = presetKeysOf(generator.network)
    // The inspection has used these even if it leaves clues unread, so they must not call for another one.
    const used = {
      changesTo,
      ...(target.abiRevision !== undefined && { abi: target.abiRevision }),
      ...(presetKeys !== undefined && { presetKeys }),
    }
    const marks = { ...read, ...used, arrivalsTo: primary < Infinity ? Math.min(primary, arrivalsTo) : null }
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
    return { found, marks: { ...Struct.omit(stateOf(last).marks ?? marks, ["abi", "presetKeys"]), ...used } }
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
        triggers.map((trigger) => ({ ...trigger, cause: "acquired" })),
      )
  })

  return { poll, pollArrivals, dueOf, inspect, look, forget: () => all.clear() }
})
