/*
 * Commits the derivations of one network. It asks no node: it derives what it can from the results in memory and from stored
 * inspections, under the writer lock, and commits the monitors together with their derivations and notices.
 */
import { Array as Arrays, Clock, Effect, Result } from "effect"
import { EMPTY_SET } from "../../definitions/check/definitions.ts"
import { canonicalJson } from "../../model/canonical.ts"
import type { AddressProblem, Derivation } from "../../model/watch.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { Failure } from "./attempts.ts"
import { deriveAddress } from "./derive.ts"
import { makeDraft } from "./draft.ts"
import type { StoredInspections } from "./packing.ts"
import { unpackInspections } from "./stored-inspections.ts"
import { hasProblem, withProblem } from "./problems.ts"
import type { NetworkProgress, AddressProgress } from "./progress.ts"
import type { Due } from "./refresh/refresher.ts"
import { isAdoptionDue, isDerivationDue } from "./schedule.ts"
import { stateOf } from "./state.ts"
import type { WatchTarget } from "./targets.ts"
import type { makeMonitorGenerator, MonitorGenerator } from "./monitor-generator.ts"

/** The most addresses in one commit. Other changes wait for it. */
const BATCH = 50
/** How long an address may wait for its first inspection before that is a fault. */
const OVERDUE_MS = 600_000
/** How many inspections of an address that has its monitors must fail in a row before that is a fault. */
const OUTDATED_AFTER = 4
/** How often refused choices are tried again. The cause may pass, such as a list that is missing. */
const RETRY_REFUSAL_MS = 300_000
/**
 * From so many new `addresses` on, first inspections are committed in groups. The monitors of each commit read the blocks
 * since their addresses were added, which would leave a limited node no capacity for the other inspections. An address waits at
 * most as long again as it has waited for its turn: if that came after 10 s, it is committed after 20 s.
 */
const GROUPING = { addresses: 4, longestMs: 120_000 }

export const makeCommitter = Effect.fnUntraced(function* (options: {
  readonly network: string
  readonly targets: () => ReadonlyArray<WatchTarget>
  readonly progress: NetworkProgress
  readonly currentGenerator: ReturnType<typeof makeMonitorGenerator>
  /** How the inspections of an address have failed since the last one that succeeded. */
  readonly failureOf: (target: WatchTarget) => Failure | undefined
  /** Why an address must be inspected again; null if it need not. */
  readonly dueOf: (target: WatchTarget, derivation: Derivation, now: number) => Due | null
}) {
  const { network, targets, progress, currentGenerator, failureOf, dueOf } = options
  const engine = yield* Engine
  const { catalog } = engine
  const derivationOf = ({ key }: WatchTarget) => catalog.watches.derivations.get(key)

  /**
   * The inspections from which an address is derived: the new one, if any, and the stored ones. Returns null if the
   * node must be asked first, and records in `pending.lacks` for what.
   */
  const inspectionsOf = (
    generator: MonitorGenerator,
    target: WatchTarget,
    pending: AddressProgress,
    stored: StoredInspections,
  ): StoredInspections | null => {
    const inspections = new Map([...(pending.inspected ? [pending.inspected] : []), ...stored.inspections])
    const needed = generator.valueAddresses(target.choices)
    const known = (text: string) => progress.values.get(text) ?? stored.values.get(text)
    const lacking = needed.filter((text) => known(text) === undefined)
    const isComplete = inspections.size > 0 && lacking.length === 0
    pending.lacks = isComplete
      ? undefined
      : { revision: target.revision, inspection: inspections.size === 0, values: lacking }
    return isComplete ? { inspections, values: new Map(needed.map((text) => [text, known(text)!])) } : null
  }

  /** Whether an address has a new result, or another reason to be derived again. */
  const isDerivable = Effect.fnUntraced(function* (target: WatchTarget, pending: AddressProgress, now: number) {
    const derivation = derivationOf(target)
    if (progress.stillLacks(pending)) return false
    if (pending.inspected !== undefined || pending.backtested !== undefined) return true
    if (derivation === undefined || derivation.inspectedAt === null) return false
    if (hasProblem(derivation, "choices_refused") && now >= (pending.derivedAt ?? -Infinity) + RETRY_REFUSAL_MS)
      return true
    const hasFailed = hasProblem(derivation, "address_outdated") && stateOf(derivation).unfinishedSearch === undefined
    if (hasFailed && dueOf(target, derivation, now) === null) return true
    return yield* isDerivationDue(catalog, target, derivation)
  })

  /** The problem of an address that is not stored yet, if it has one. */
  const newProblemOf = (target: WatchTarget, pending: AddressProgress, now: number): AddressProblem | null => {
    const derivation = derivationOf(target)
    const failure = failureOf(target)
    const isWatched = (derivation?.inspectedAt ?? null) !== null
    const code = isWatched ? "address_outdated" : "address_uninspected"
    if (failure !== undefined && failure.count >= (isWatched ? OUTDATED_AFTER : 1) && !hasProblem(derivation, code))
      return { code, text: `it cannot be inspected: ${failure.reason}`, since: now }
    if (isWatched || derivation?.problems !== undefined || now < pending.since + OVERDUE_MS) return null
    return { code: "address_waiting", text: "it still waits for its first inspection", since: pending.since }
  }

  /**
   * Derives some addresses and stores the result. It reads them again, because another server may have changed them.
   */
  const commit = Effect.fnUntraced(function* (keys: ReadonlySet<string>) {
    const now = yield* Clock.currentTimeMillis
    const current = targets().filter(({ key }) => keys.has(key))
    if (current.length === 0) return
    const generator = yield* Effect.result(currentGenerator)
    const draft = yield* makeDraft(network)
    const derivations: Array<Derivation> = []
    const used: Array<readonly [AddressProgress, AddressProgress]> = []
    for (const target of current) {
      const pending = progress.of(target, now)
      const derivation = derivationOf(target)
      let next: Derivation | undefined
      if (Result.isFailure(generator)) pending.lacks = { revision: target.revision, inspection: true, values: [] }
      else if (yield* isDerivable(target, pending, now)) {
        const stored = yield* unpackInspections(generator.success, stateOf(derivation).findings)
        const inspected = inspectionsOf(generator.success, target, pending, stored)
        const inputs = {
          target,
          previous: derivation,
          backtested: pending.backtested,
          marks: pending.inspected && pending.marks,
          headWhenAdded: pending.headWhenAdded,
          now,
        }
        if (inspected !== null) used.push([pending, { ...pending }])
        if (inspected !== null) next = yield* deriveAddress(generator.success, draft, { ...inputs, inspected })
      }
      const problem = next === undefined ? newProblemOf(target, pending, now) : null
      if (problem !== null) next = withProblem(target, derivation, problem)
      if (next !== undefined && canonicalJson(next) !== canonicalJson(derivation ?? null)) derivations.push(next)
      yield* Effect.yieldNow
    }
    yield* engine.put({ ...EMPTY_SET, monitors: draft.changed(), derivations, notices: draft.notices }, [])
    for (const [pending, { inspected, backtested }] of used) {
      // A result may have come meanwhile.
      if (pending.inspected === inspected) pending.inspected = undefined
      if (pending.backtested === backtested) pending.backtested = undefined
      pending.derivedAt = now
    }
  })

  /** The addresses whose first inspections wait for others, by `GROUPING`. */
  const heldBackAt = (now: number): ReadonlySet<WatchTarget> => {
    const { finished = [], unread = [] } = Object.groupBy(
      targets().filter((target) => derivationOf(target)?.inspectedAt == null && failureOf(target) === undefined),
      (target) => (progress.of(target, now).inspected ? "finished" : "unread"),
    )
    const mayWait = finished.every((target) => {
      const { since, inspected } = progress.of(target, now)
      const [startedAt] = inspected!
      return now - startedAt < Math.min(GROUPING.longestMs, startedAt - since)
    })
    const isGroup = unread.length > 0 && finished.length + unread.length >= GROUPING.addresses
    return new Set(mayWait && isGroup ? finished : [])
  }

  const commitAll = (due: ReadonlyArray<WatchTarget>) =>
    Effect.forEach(Arrays.chunksOf(due, BATCH), (batch) =>
      engine.asServer(commit(new Set(batch.map(({ key }) => key)))),
    )

  return {
    /** Commits the addresses that can be derived, or have a new problem. */
    commitDue: Effect.fnUntraced(function* (now: number) {
      const heldBack = heldBackAt(now)
      const due = yield* Effect.filter(targets(), (target) => {
        if (heldBack.has(target)) return Effect.succeed(false)
        const pending = progress.of(target, now)
        return newProblemOf(target, pending, now) === null ? isDerivable(target, pending, now) : Effect.succeed(true)
      })
      yield* commitAll(due)
    }),
    /**
     * Commits the addresses that can adopt a monitor. That is all that a server does while it does not own the network.
     */
    commitAdoptions: () =>
      commitAll(targets().filter((target) => derivationOf(target) && isAdoptionDue(catalog, derivationOf(target)!))),
  }
})
