/*
 * Commits the derivations of one network. It asks no node: it derives what it can from the results in memory and from stored
 * findings, under the writer lock, and commits the monitors together with their derivations and notices.
 */
import { Array as Arrays, Clock, Effect, Result } from "effect"
import { EMPTY_SET } from "../../definitions/check-definitions.ts"
import { canonicalJson } from "../../model/canonical.ts"
import type { AddressProblem, Derivation } from "../../model/watch.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { Failure } from "./attempts.ts"
import { deriveAddress } from "./derive.ts"
import { makeDraft } from "./draft.ts"
import { type StoredInspections, unpackInspections } from "./stored-inspections.ts"
import { hasProblem, withProblem } from "./problems.ts"
import type { NetworkProgress, Progress } from "./progress.ts"
import type { Due } from "./refresh/refresher.ts"
import { isAdoptionDue, isDerivationDue } from "./schedule.ts"
import { stateOf } from "./state.ts"
import type { Target } from "./targets.ts"
import type { makeMonitorGenerator, MonitorGenerator } from "./monitor-generator.ts"

/** The most addresses in one commit. Other changes wait for it. */
const BATCH = 50
/** An address that still has no monitors after this time is a fault. */
const OVERDUE_MS = 600_000
/** An address that has its monitors is a fault after so many failed inspections. */
const OUTDATED_AFTER = 4
/** The cause of a refusal may pass, such as a list that is missing. */
const RETRY_REFUSAL_MS = 300_000

export const makeCommitter = Effect.fnUntraced(function* (options: {
  readonly network: string
  readonly targets: () => ReadonlyArray<Target>
  readonly progress: NetworkProgress
  readonly currentGenerator: ReturnType<typeof makeMonitorGenerator>
  /** How the inspections of an address have failed since the last one that succeeded. */
  readonly failureOf: (target: Target) => Failure | undefined
  /** Why an address must be inspected again; null if it need not. */
  readonly dueOf: (target: Target, last: Derivation, now: number) => Due | null
}) {
  const { network, targets, progress, currentGenerator, failureOf, dueOf } = options
  const engine = yield* Engine
  const { catalog } = engine
  const lastOf = ({ key }: Target) => catalog.watches.derivations.get(key)

  /** Null if the node must be asked first. */
  const findingsOf = (
    generator: MonitorGenerator,
    target: Target,
    own: Progress,
    stored: StoredInspections,
  ): StoredInspections | null => {
    const inspections = new Map([...(own.inspected ? [own.inspected] : []), ...stored.inspections])
    const needed = generator.valueAddresses(target.choices)
    const known = (text: string) => progress.values.get(text) ?? stored.values.get(text)
    const lacking = needed.filter((text) => known(text) === undefined)
    const isComplete = inspections.size > 0 && lacking.length === 0
    own.lacks = isComplete
      ? undefined
      : { revision: target.revision, inspection: inspections.size === 0, values: lacking }
    return isComplete ? { inspections, values: new Map(needed.map((text) => [text, known(text)!])) } : null
  }

  const isDerivable = Effect.fnUntraced(function* (target: Target, own: Progress, now: number) {
    const last = lastOf(target)
    if (progress.stillLacks(own)) return false
    if (own.inspected !== undefined || own.offers !== undefined) return true
    if (last === undefined || last.inspectedAt === null) return false
    if (hasProblem(last, "choices_refused") && now >= (own.derivedAt ?? -Infinity) + RETRY_REFUSAL_MS) return true
    if (hasProblem(last, "address_outdated") && dueOf(target, last, now) === null) return true
    return yield* isDerivationDue(catalog, target, last)
  })

  /** A problem that is not stored yet. */
  const newProblemOf = (target: Target, own: Progress, now: number): AddressProblem | null => {
    const [last, failure] = [lastOf(target), failureOf(target)]
    const isWatched = (last?.inspectedAt ?? null) !== null
    const code = isWatched ? "address_outdated" : "address_uninspected"
    if (failure !== undefined && failure.count >= (isWatched ? OUTDATED_AFTER : 1) && !hasProblem(last, code))
      return { code, text: `it cannot be inspected: ${failure.reason}`, since: now }
    if (last !== undefined || now < own.since + OVERDUE_MS) return null
    return { code: "address_waiting", text: "it still waits for its first inspection", since: own.since }
  }

  /** It looks at the addresses again, because another server may have changed them meanwhile. */
  const commit = Effect.fnUntraced(function* (keys: ReadonlySet<string>) {
    const now = yield* Clock.currentTimeMillis
    const current = targets().filter(({ key }) => keys.has(key))
    if (current.length === 0) return
    const [generator, draft] = [yield* Effect.result(currentGenerator), yield* makeDraft(network)]
    const derivations: Array<Derivation> = []
    const used: Array<readonly [Progress, Progress]> = []
    for (const target of current) {
      const [own, last] = [progress.of(target, now), lastOf(target)]
      let next: Derivation | undefined
      if (Result.isFailure(generator)) own.lacks = { revision: target.revision, inspection: true, values: [] }
      else if (yield* isDerivable(target, own, now)) {
        const stored = yield* unpackInspections(generator.success, stateOf(last).findings)
        const findings = findingsOf(generator.success, target, own, stored)
        const inputs = { target, last, offers: own.offers ?? [], marks: own.inspected && own.marks, now }
        if (findings !== null) used.push([own, { ...own }])
        if (findings !== null) next = yield* deriveAddress(generator.success, draft, { ...inputs, findings })
      }
      const problem = next === undefined ? newProblemOf(target, own, now) : null
      if (problem !== null) next = withProblem(target, last, problem)
      if (next !== undefined && canonicalJson(next) !== canonicalJson(last ?? null)) derivations.push(next)
      yield* Effect.yieldNow
    }
    yield* engine.put({ ...EMPTY_SET, monitors: draft.changed(), derivations, notices: draft.notices }, [])
    for (const [own, { inspected, offers }] of used) {
      // A result may have come meanwhile.
      if (own.inspected === inspected) own.inspected = undefined
      if (own.offers === offers) own.offers = undefined
      own.derivedAt = now
    }
  })

  const commitAll = (due: ReadonlyArray<Target>) =>
    Effect.forEach(Arrays.chunksOf(due, BATCH), (batch) =>
      engine.asServer(commit(new Set(batch.map(({ key }) => key)))),
    )

  return {
    /** Commits the addresses that can be derived, or have a new problem. */
    commitDue: Effect.fnUntraced(function* (now: number) {
      const due = yield* Effect.filter(targets(), (target) => {
        const own = progress.of(target, now)
        return newProblemOf(target, own, now) === null ? isDerivable(target, own, now) : Effect.succeed(true)
      })
      yield* commitAll(due)
    }),
    /** All that a server commits while it does not own the network. */
    commitAdoptions: () =>
      commitAll(targets().filter((target) => lastOf(target) && isAdoptionDue(catalog, lastOf(target)!))),
  }
})
