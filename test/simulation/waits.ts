import { Effect } from "effect"
import { DEFERRED } from "../../plugins/sources/evm-rpc/following/slow-reads/stored.ts"
import { steadyClock } from "./clock.ts"
import { ledgerBacklog } from "./ledger.ts"
import type { Life } from "./life.ts"
import { NETWORK } from "./setup.ts"
import type { Simulation } from "./simulation.ts"

/** The poll interval in real ms. It grows, because polls cost time too. */
const LOOK_MS = { first: 2, last: 16 }

/** How long a runtime may take to finish without faults, in real ms. With rules, it needs requests for every block. */
export const quietMs = ({ rules }: Simulation): number => (rules === null ? 10_000 : 40_000)

const pause = (ms: number) =>
  Effect.callback<void>((resume) => {
    const timer = setTimeout(() => resume(Effect.void), ms)
    return Effect.sync(() => clearTimeout(timer))
  })

/** Waits for a condition, with a timeout in real ms. Returns whether it came true. */
export const comesTrue = (condition: Effect.Effect<boolean>, mostMs: number): Effect.Effect<boolean> =>
  Effect.suspend(() => {
    const start = steadyClock.monotonicTimeNanosUnsafe()
    const look = (ms: number): Effect.Effect<boolean> =>
      Effect.flatMap(condition, (holds) =>
        holds || steadyClock.monotonicTimeNanosUnsafe() - start > mostMs * 1e6
          ? Effect.succeed(holds)
          : Effect.andThen(pause(ms), look(Math.min(2 * ms, LOOK_MS.last))),
      )
    return look(LOOK_MS.first)
  })

/** Waits for a condition. The timeout, in real ms, restarts whenever the remaining work shrinks. */
export const waitAsItFalls = (
  condition: Effect.Effect<boolean>,
  left: () => number,
  mostMs: number,
): Effect.Effect<boolean> => {
  const goOn = (least: number): Effect.Effect<boolean> =>
    Effect.flatMap(comesTrue(condition, mostMs), (holds) =>
      holds || left() >= least ? Effect.succeed(holds) : goOn(left()),
    )
  return Effect.suspend(() => goOn(left()))
}

export const waitWhile = (condition: () => boolean, mostMs: number): Effect.Effect<boolean> =>
  comesTrue(
    Effect.sync(() => !condition()),
    mostMs,
  )

/** Whether a runtime is finished with everything that its chain holds. */
export const isQuiet = (simulation: Simulation, life: Life): Effect.Effect<boolean> =>
  Effect.map(unrest(simulation, life), (reason) => reason === null)

/** Waits until a runtime is quiet, for as long as it reads new blocks or emits deferred events that it had not before. */
export const becomesQuiet = (simulation: Simulation, life: Life): Effect.Effect<boolean> => {
  const left = () =>
    Math.max(0, simulation.confirmed.number - simulation.committed) - (simulation.rules?.released.size ?? 0)
  return waitAsItFalls(isQuiet(simulation, life), left, quietMs(simulation))
}

/** Whether a runtime has seen the current chain: it is rolling back, or has read further. */
export const hasLooked = (life: Life): Effect.Effect<boolean> =>
  Effect.gen(function* () {
    const { storage, isOver } = life
    if (isOver) return true
    if (storage === null) return false
    if ((yield* storage.invalidation(NETWORK)) !== null) return true
    const before = yield* storage.pipeline(NETWORK)
    return (
      before !== null && before.committed !== null && before.committed.primary > (before.checkpoint?.primary ?? 0) + 20
    )
  }).pipe(Effect.orElseSucceed(() => false))

/** Why a runtime is not finished yet. */
export const unrest = (simulation: Simulation, life: Life): Effect.Effect<string | null> =>
  Effect.gen(function* () {
    const { storage, parts } = life
    if (life.isOver || storage === null || parts === null) return "it does not run"
    const head = simulation.confirmed
    const pipeline = yield* storage.pipeline(NETWORK)
    if (pipeline?.committed?.primary !== head.number || pipeline.checkpoint?.primary !== head.number) {
      return `committed ${pipeline?.committed?.primary}, checkpoint ${pipeline?.checkpoint?.primary} of ${head.number}`
    }
    const [newest] = yield* storage.anchors(NETWORK, head.number, 1)
    if (newest?.hash !== head.hash) return `the newest block is ${newest?.hash}, not ${head.hash}`
    if ((yield* storage.invalidation(NETWORK)) !== null) return "it takes something back"
    const records = simulation.rules === null ? [] : yield* storage.records(NETWORK, { after: null, limit: 10_000 })
    if (records.some(({ key }) => key === DEFERRED)) return "reads are deferred"
    const { undelivered } = yield* storage.countBacklog({ network: NETWORK })
    if (undelivered > 0) return `it owes ${undelivered} deliveries`
    if (simulation.hasLedger) {
      const { open } = yield* ledgerBacklog(parts.actions)
      if (open > 0) return `${open} deliveries to actions are open`
    }
    const network = (yield* parts.resources.networks)[0]!
    const { state, error, inFlightEvents, checkpoint } = network
    const isCurrent = checkpoint?.cursor.primary === head.number
    return state === "RUNNING" && inFlightEvents === 0 && isCurrent
      ? null
      : `${state}: ${error}, ${inFlightEvents} in flight`
  }).pipe(Effect.catchCause((cause) => Effect.succeed(String(cause))))
