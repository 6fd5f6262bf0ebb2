/* Gathers the settings of the controllers that no standard describes whole. Any of their settings may give power. */
import { Clock, Effect, Semaphore } from "effect"
import type { SourceError } from "../../../../../core/plugin/index.ts"
import type { Reader } from "../../reading/questions.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { hasTrait } from "../../standards/index.ts"
import type { Contract } from "../contract.ts"
import { findSettings, mayHaveSettings, type Remembered, type Settings } from "./settings.ts"

/** The settings of controllers, by their addresses as they are shown. */
export type ControllerSettings = Readonly<Record<string, Settings>>

/** Whether a contract may have ways to give power that no standard describes. */
export const isUnfamiliar = ({ facts }: Contract): boolean => !hasTrait(facts, "knownWhole")

/**
 * Lists those of some contracts that control one of them, directly or not, the nearest first. The result does not depend
 * on whose inspection has found them, so addresses that share a controller generate the same monitors for it.
 */
export const controllersAmong = (all: ReadonlyArray<Contract>, controlled: Contract): ReadonlyArray<Contract> => {
  const byAddress = new Map(all.map((one) => [one.address.toLowerCase(), one]))
  const found = new Set([controlled])
  // The loop also visits those that are added while it runs.
  for (const { facts } of found) {
    const signers = facts.signers.flatMap((signer) => byAddress.get(signer) ?? [])
    const holders = facts.powers.flatMap(({ holder }) => byAddress.get(holder) ?? [])
    // An inspection follows no signer that is a key, so such a one is among them only by chance.
    for (const one of [...holders, ...signers.filter((signer) => !signer.facts.kinds.includes("account"))])
      found.add(one)
  }
  return [...found].slice(1)
}

/** How long the addresses that are added together share what was read of a controller. */
const SHARED_MS = 120_000

interface SharedRead {
  readonly startedAt: number
  readonly mutex: Semaphore.Semaphore
  settings?: Settings
}

const sharedReads = new WeakMap<Nodes, Map<string, SharedRead>>()

/** Runs a read, unless another inspection has just made the one with this key. A failure is not shared. */
const readOnce = Effect.fnUntraced(function* (nodes: Nodes, key: string, read: Effect.Effect<Settings, SourceError>) {
  const now = yield* Clock.currentTimeMillis
  const recent = new Map(
    sharedReads
      .get(nodes)
      ?.entries()
      .filter(([, { startedAt }]) => now - startedAt < SHARED_MS),
  )
  const shared: SharedRead = recent.get(key) ?? { startedAt: now, mutex: Semaphore.makeUnsafe(1) }
  sharedReads.set(nodes, recent.set(key, shared))
  return yield* Effect.gen(function* () {
    return (shared.settings ??= yield* read)
  }).pipe(shared.mutex.withPermits(1))
})

interface Query {
  readonly own: Contract
  readonly controllers: ReadonlyArray<Contract>
  readonly head: number
  readonly before: Readonly<Record<string, Remembered>> | undefined
  /** Whether this is one of the first inspections that share their requests. */
  readonly isOfCohort: boolean
}

/** Reads the settings of each unfamiliar controller that has an ABI, from its own getters, controllers and past. */
export const findControllerSettings = (
  nodes: Nodes,
  reader: Reader,
  { own, controllers, head, before, isOfCohort }: Query,
): Effect.Effect<ControllerSettings, SourceError> => {
  const settingsOf = (controller: Contract) => {
    const above = controllersAmong([own, ...controllers], controller)
    const read = findSettings(nodes, reader, controller, above, head, before?.[controller.address])
    // After an upgrade or a new owner, the controller is read again.
    const key = [
      [controller, ...above].map(({ address }) => address),
      controller.facts.abi.map(({ signature }) => signature),
    ].join()
    return isOfCohort ? readOnce(nodes, key, read) : read
  }
  const readable = controllers.filter((one) => isUnfamiliar(one) && mayHaveSettings(one))
  return Effect.all(Object.fromEntries(readable.map((one) => [one.address, settingsOf(one)])), { concurrency: 2 })
}
