import { Effect } from "effect"
import type { Storage } from "../../core/index.ts"
import { storageFault } from "./faults.ts"
import type { Life } from "./life.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import { NETWORK } from "./setup.ts"
import type { Simulation } from "./simulation.ts"

type Service = Storage["Service"]

/** The writes for samples, gates over time and lists. */
const RULE_WRITES = [
  "putAnswers",
  "startSeries",
  "removeKeys",
  "setListVersion",
  "closeListMarks",
  "lowerListMarks",
] as const

/** The writing operations. Each is a trigger point. */
const WRITES = [
  "change",
  "claim",
  "renew",
  "release",
  "begin",
  "commitBatch",
  "commitLate",
  "releaseConfirmed",
  "settle",
  "checkpoint",
  "pause",
  "invalidate",
  "retract",
  "rewind",
  "prune",
  "replayed",
  "discard",
  "offerRetractions",
  ...RULE_WRITES,
] as const

/** Operations that the runtime repeats by itself when the database refuses them for a while. */
const REPEATED = new Set<string>([
  "claim",
  "renew",
  "begin",
  "commitBatch",
  "settle",
  "checkpoint",
  "invalidate",
  "retract",
  "rewind",
  "commitLate",
  "releaseConfirmed",
  ...RULE_WRITES,
])

/** Members that do not access the database. */
const NOT_ASKED = new Set(["database", "databaseId", "generation", "earlierGenerations", "feedGrowth", "newEvents"])

type Call = (...args: ReadonlyArray<any>) => Effect.Effect<any, any>

/** Wraps the real database with faults and trigger points. It is cut off when the runtime dies. */
export const simulatedStorage = (real: Service, life: Life, simulation: Simulation): Service => {
  const random = new Random(simulation.seed, `storage of life ${life.number}`)
  const alive = Effect.suspend(() => life.proceeds)
  const pass = (point: string) => Effect.suspend(() => (simulation.points.pass(point, life), life.proceeds))

  const read = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.andThen(
      alive,
      Effect.tap(effect, () => alive),
    )
  const write = (operation: string, call: Call): Call => {
    const fault = Effect.suspend(() => storageFault(simulation.moods, random, operation))
    return (...args) =>
      pass(`${operation}:before`).pipe(
        Effect.andThen(REPEATED.has(operation) ? fault : Effect.void),
        Effect.andThen(alive),
        Effect.andThen(Effect.suspend(() => call(...args))),
        Effect.tap(() => pass(`${operation}:after`)),
      )
  }

  const wrapped = Object.fromEntries(
    Object.entries(real).map(([operation, given]) => {
      if (NOT_ASKED.has(operation)) return [operation, given]
      if (typeof given !== "function") return [operation, read(given as Effect.Effect<unknown>)]
      const call = given as Call
      if ((WRITES as ReadonlyArray<string>).includes(operation)) return [operation, write(operation, call)]
      return [operation, (...args: ReadonlyArray<any>) => read(call(...args))]
    }),
  ) as unknown as Service

  const beginOrder = () => {
    for (const receiver of simulation.receivers.values()) receiver.beginOrder()
  }

  // Noted before the life can be frozen: when it is thawed, another may be the owner.
  const claim: Service["claim"] = write("claim", (network, lease) =>
    Effect.tap(real.claim(network, lease), () =>
      Effect.sync(() => {
        simulation.log(`life ${life.number} owns the network`)
        simulation.owner = life
        beginOrder()
      }),
    ),
  )

  return {
    ...wrapped,
    claim: (network, lease) =>
      Effect.suspend(() => {
        if (network !== NETWORK) return wrapped.claim(network, lease)
        simulation.holders.set(lease.holder, life)
        // The successor does not wait for the lease, so the previous owner continues without one.
        if (simulation.preferred === life) simulation.owner = life
        const isGone = (holder: string) =>
          simulation.preferred === life || simulation.holders.get(holder)?.isOver !== false
        return claim(network, { ...lease, isGone })
      }),
    commitBatch: (owner, input) =>
      Effect.tap(wrapped.commitBatch(owner, input), () =>
        Effect.sync(() => {
          simulation.committed = input.upTo.primary
        }),
      ),
    rewind: (owner, depth) =>
      simulation.rewinding.pipe(
        Effect.andThen(wrapped.rewind(owner, depth)),
        Effect.tap((rewound) =>
          Effect.andThen(
            simulation.rewinding,
            Effect.sync(() => {
              if (rewound.to !== null) {
                simulation.committed = rewound.to.primary
                simulation.takenBack.rewindEnds(rewound.to.primary)
              }
              // Retractions to a paused sink became dead letters, so its receiver does not see the rollback.
              beginOrder()
            }),
          ),
        ),
      ),
  }
}
