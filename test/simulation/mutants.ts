import { createHash } from "node:crypto"
import { Effect } from "effect"
import type { DeliveryError, Delivery, SinkEvent, Storage } from "../../core/index.ts"
import type { SourceRecord, SourceRun } from "../../core/plugin/contract/source.ts"
import type { DeliveryRow, NewMatch, Owner } from "../../core/storage/storage.ts"
import { BACKFILL_MUTANTS } from "./backfill/mutants.ts"
import { CONFIRMATION_MUTANTS } from "./confirmations/mutants.ts"
import type { Life } from "./life.ts"
import { firstNodeDown, omittedPast, orphanedCreation } from "./provider-scripts.ts"
import { REPAIR_MUTANTS } from "./repair/mutants.ts"
import { ROUTING_MUTANTS } from "./routing/mutants.ts"
import { RULE_MUTANTS } from "./rules/mutants.ts"
import type { Options } from "./run-seed.ts"
import type { Event } from "./schedule.ts"
import type { networkDefinition } from "./setup.ts"
import type { Simulation } from "./simulation.ts"

type Service = Storage["Service"]
type Deliver = (event: SinkEvent, delivery: Delivery) => Effect.Effect<void, DeliveryError>

type NodesConfig = Parameters<typeof networkDefinition>[0]

/** Breaks one rule of the runtime, in the layers that a test can put around it. */
export interface Mutant {
  readonly name: string
  /** The expected violation. No other one counts. */
  readonly shows: RegExp
  /** Plays only rounds of these kinds, because others rarely catch it. */
  readonly about?: ReadonlySet<Event["_tag"]>
  /** Needs a simulation with several nodes. */
  readonly needsProviders?: boolean
  /** Needs a simulation with rules. */
  readonly needsRules?: boolean
  /** Needs a simulation with routes and silences. */
  readonly needsRouting?: boolean
  /** Needs a simulation with backfills. */
  readonly needsBackfills?: boolean
  /** Needs a simulation with repairs. */
  readonly needsRepairs?: boolean
  /** Needs the monitors of `--more-rules` in a simulation with rules. */
  readonly needsMoreRules?: boolean
  /** Needs the function of `--functions` in a simulation with rules. */
  readonly needsFunctions?: boolean
  /** Needs a simulation whose sinks wait for confirmations. */
  readonly needsConfirmations?: boolean
  readonly script?: Options["script"]
  /** The search starts at this seed, which usually catches it quickly. */
  readonly firstSeed?: number
  /** Changes the node settings of the network's config. */
  readonly nodes?: (config: NodesConfig) => NodesConfig
  readonly storage?: (storage: Service, life: Life, simulation: Simulation) => Partial<Service>
  /** Breaks a rule within a transaction: the text of an SQLite trigger after its name. */
  readonly trigger?: string
  /** Changes what the source tells the runtime. */
  readonly run?: (run: SourceRun<unknown>) => SourceRun<unknown>
  readonly sink?: (deliver: Deliver, sink: string, simulation: Simulation) => Deliver
}

/** A value for each simulation, made when it is first asked for. */
const perSimulation = <A>(make: () => A): ((simulation: Simulation) => A) => {
  const values = new WeakMap<Simulation, A>()
  return (simulation) => {
    const value = values.get(simulation) ?? make()
    values.set(simulation, value)
    return value
  }
}

const lateOutcomes: Mutant = {
  name: "an outcome is written after the checkpoint that rests on it",
  about: new Set(["Crash"]),
  firstSeed: 6,
  shows: /is sent, behind the checkpoint/,
  storage: ({ settle }, life) => ({
    settle: (owner, input) =>
      input.outcomes.length === 0
        ? settle(owner, input)
        : Effect.sleep(100).pipe(
            Effect.andThen(Effect.suspend(() => (life.isDead ? Effect.void : settle(owner, input)))),
            Effect.ignore,
            Effect.forkDetach,
            Effect.asVoid,
          ),
  }),
}

const neverOffered: Mutant = {
  name: "a row is not marked offered before its attempt",
  about: new Set(["Crash"]),
  firstSeed: 6,
  shows: /is held$|not canonical|came in life/,
  storage: ({ settle, commitBatch }) => ({
    settle: (owner, input) => settle(owner, { ...input, offered: [] }),
    commitBatch: (owner, input) => commitBatch(owner, { ...input, offer: new Map() }),
  }),
}

const hastyCheckpoint: Mutant = {
  name: "the checkpoint passes an open slot",
  shows: /is sent, behind the checkpoint/,
  storage: ({ checkpoint, pipeline }) => ({
    checkpoint: (owner, cursor) =>
      Effect.flatMap(pipeline(owner.network), (row) => checkpoint(owner, row?.committed ?? cursor)),
  }),
}

const lateRetractions: Mutant = {
  name: "a retraction comes after a replacement",
  shows: /is held$/,
  sink: (deliver) => {
    let waiting: Effect.Effect<unknown, DeliveryError> = Effect.void
    return (event, delivery) => {
      if (event.type === "retracted") {
        waiting = Effect.andThen(waiting, deliver(event, delivery))
        return Effect.void
      }
      return Effect.andThen(
        deliver(event, delivery),
        Effect.suspend(() => {
          const told = waiting
          waiting = Effect.void
          return Effect.ignore(told)
        }),
      )
    }
  },
}

const oneLife: Mutant = {
  name: "a life is not counted",
  shows: /came after its retraction/,
  storage: ({ commitBatch, undelivered }) => {
    const firstLife = <R extends { readonly life: number }>(row: R): R => ({ ...row, life: 1 })
    return {
      commitBatch: (owner, input) =>
        Effect.map(commitBatch(owner, input), (committed) => ({ ...committed, rows: committed.rows.map(firstLife) })),
      undelivered: (network, sink, page) => Effect.map(undelivered(network, sink, page), (rows) => rows.map(firstLife)),
    }
  },
}

const newestEpoch = perSimulation(() => ({ epoch: 0 }))

const staleWrites: Mutant = {
  name: "a write of an owner that was replaced is let in",
  about: new Set(["TakeOver"]),
  shows: /is held$|not canonical|came behind|lost:|is sent, behind the checkpoint/,
  storage: ({ claim, commitBatch, settle, checkpoint, retract, rewind, invalidate }, _, simulation) => {
    const newest = newestEpoch(simulation)
    const present = <O extends { readonly epoch: number }>(owner: O): O => ({ ...owner, epoch: newest.epoch })
    return {
      claim: (network, lease) =>
        Effect.tap(claim(network, lease), ({ epoch }) => Effect.sync(() => void (newest.epoch = epoch))),
      commitBatch: (owner, input) => commitBatch(present(owner), input),
      settle: (owner, input) => settle(present(owner), input),
      checkpoint: (owner, cursor) => checkpoint(present(owner), cursor),
      retract: (owner, limit, terms) => retract(present(owner), limit, terms),
      rewind: (owner, depth) => rewind(present(owner), depth),
      invalidate: (owner, what) => invalidate(present(owner), what),
    }
  },
}

const consumedEarly: Mutant = {
  name: "hits are consumed outside the transaction of their emission",
  shows: /lost: (burst|crowd|once)/,
  storage: ({ commitBatch, settle }, _, simulation) => ({
    // As if the emission's rows were in memory alone.
    commitBatch: (owner, input) =>
      Effect.tap(commitBatch(owner, input), ({ rows }) => {
        const outcomes = rows
          .filter(({ monitor }) => simulation.gated.has(monitor))
          .map(({ seq }) => ({ seq, state: "delivered", attempts: 1, reason: null }) as const)
        return outcomes.length === 0 ? Effect.void : settle(owner, { outcomes, offered: [] })
      }),
  }),
}

const lastHit = perSimulation((): { match: NewMatch | null } => ({ match: null }))

const countedTwice: Mutant = {
  name: "a hit that is recorded again counts again",
  shows: /(came with|not canonical:.*,) (burst|crowd) /,
  storage: ({ commitBatch }, _, simulation) => {
    const last = lastHit(simulation)
    let isFirst = true
    return {
      commitBatch: (owner, input) => {
        const hits = input.matches.filter(({ gate }) => gate?.gate.type === "threshold")
        const again = isFirst && hits.length > 0 ? last.match : null
        if (hits.length > 0) isFirst = false
        last.match = hits.at(-1) ?? last.match
        if (again === null) return commitBatch(owner, input)
        const id = createHash("sha256").update(again.id).digest("hex")
        return commitBatch(owner, { ...input, matches: [{ ...again, id }, ...input.matches] })
      },
    }
  },
}

const leftStanding: Mutant = {
  name: "members of an emission below the fork are not taken back",
  shows: /not canonical:.*, (burst|crowd) /,
  storage: ({ invalidate, undelivered, settle, commitBatch }, _, simulation) => {
    const blockOf = ({ sink, matchId }: DeliveryRow) => simulation.receivers.get(sink)?.known.get(matchId)?.block
    let from = 0
    let owner: Owner | null = null
    return {
      commitBatch: (by, input) => {
        owner = by
        return commitBatch(by, input)
      },
      invalidate: (by, what) => {
        owner = by
        from = what.from.primary
        return invalidate(by, what)
      },
      undelivered: (network, sink, page) =>
        Effect.gen(function* () {
          while (true) {
            const rows = yield* undelivered(network, sink, page)
            const below = rows.filter((row) => row.kind === "retracted" && (blockOf(row) ?? Infinity) <= from)
            if (below.length === 0 || owner === null) return rows
            const outcomes = below.map(({ seq }) => ({ seq, state: "delivered", attempts: 1, reason: null }) as const)
            yield* Effect.ignore(settle(owner, { outcomes, offered: [] }))
          }
        }),
    }
  },
}

const replayedAfterRetraction: Mutant = {
  name: "a letter is sent again after its retraction",
  about: new Set(["Chain", "Crash", "PauseSink", "Letters"]),
  shows: /came after its retraction/,
  storage: ({ deadLetter, deadLetters }) => ({
    deadLetter: (network, seq) =>
      Effect.map(deadLetter(network, seq), (letter) => letter && { ...letter, ended: false }),
    deadLetters: (filter, page) => {
      const { ended: _, ...withEnded } = filter
      return Effect.map(deadLetters(withEnded, page), (letters) => letters.map((it) => ({ ...it, ended: false })))
    },
  }),
}

const neverResent: Mutant = {
  name: "a retraction that failed is not sent again",
  about: new Set(["Chain"]),
  shows: /^hasty: not canonical/,
  storage: () => ({ deadRetractions: () => Effect.succeed([]) }),
}

const lateDropped: Mutant = {
  name: "a late find is dropped",
  script: omittedPast,
  shows: /lost: .*, which a node left out/,
  needsProviders: true,
  storage: ({ commitLate }) => ({ commitLate: (owner, input) => commitLate(owner, { ...input, matches: [] }) }),
}

const everRecorded = perSimulation(() => new Map<string, SourceRecord>())

const childrenStay: Mutant = {
  name: "contracts of a factory are not taken back",
  about: new Set(["Chain"]),
  script: orphanedCreation,
  shows: /not canonical:.*, children/,
  needsProviders: true,
  storage: ({ commitBatch, records }, _, simulation) => {
    const recorded = everRecorded(simulation)
    return {
      commitBatch: (owner, input) => {
        for (const { key, value } of input.forget ?? []) recorded.delete(`${key} ${value}`)
        for (const record of input.records ?? []) recorded.set(`${record.key} ${record.value}`, record)
        return commitBatch(owner, input)
      },
      records: (network, page) =>
        page.after === null
          ? Effect.as(records(network, page), [...recorded.values()])
          : Effect.as(records(network, page), []),
    }
  },
}

const leftOutBelieved: Mutant = {
  name: "what a node leaves out is believed not to be",
  script: omittedPast,
  shows: lateDropped.shows,
  needsProviders: true,
  nodes: ({ urls, ...rest }) => {
    const { audit: _, ...config } = rest as Record<string, unknown>
    return { urls, ...config }
  },
}

const oneNode: Mutant = {
  name: "no other node is asked when one fails",
  script: firstNodeDown,
  shows: /is not current although a node is well|although that never left the chain/,
  needsProviders: true,
  nodes: ({ urls, ...rest }) => ({ urls: urls.slice(0, 1), ...rest }),
}

export const MUTANTS: ReadonlyArray<Mutant> = [
  lateOutcomes,
  neverOffered,
  hastyCheckpoint,
  consumedEarly,
  lateRetractions,
  countedTwice,
  leftStanding,
  oneLife,
  staleWrites,
  replayedAfterRetraction,
  lateDropped,
  childrenStay,
  leftOutBelieved,
  oneNode,
  neverResent,
  ...RULE_MUTANTS,
  ...ROUTING_MUTANTS,
  ...BACKFILL_MUTANTS,
  ...REPAIR_MUTANTS,
  ...CONFIRMATION_MUTANTS,
]
