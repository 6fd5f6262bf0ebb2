import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { waitFor } from "../../support/wait.ts"
import { choices } from "../../support/seed.ts"
import { transfers } from "../pipeline.ts"
import type { Deployment, Member } from "./deployment.ts"
import type { Cut } from "./link.ts"

const FAULTS = ["leave", "kill", "freeze", "cut database", "cut peers", "cut both", "cut all peers"] as const

/** One fault of one server. If an earlier round has ended the server, a new one joins first. */
export interface Round {
  readonly fault: (typeof FAULTS)[number]
  readonly cut: Cut
  /** `lease`: until other servers own all its networks. */
  readonly lasts: number | "lease"
  /** Whether the server that joins has the address of the one before. */
  readonly keepsAddress: boolean
  readonly restMs: number
}

/** Starting a server costs the most CPU time, so the other faults are more frequent. */
const WEIGHTED = [...FAULTS, "freeze", "freeze", "cut database"] as const

const LEASE_MS = 15_000

export const randomRounds = (lane: number, count: number): ReadonlyArray<Round> => {
  const { between, chance } = choices(lane)
  return Array.from({ length: count }, () => {
    const fault = WEIGHTED[between(0, WEIGHTED.length - 1)]!
    const isLong = fault !== "leave" && fault !== "kill" && chance(fault.endsWith("peers") ? 0.1 : 0.25)
    return {
      fault,
      cut: chance(0.5) ? "silent" : "reset",
      lasts: isLong ? LEASE_MS + between(0, 5_000) : between(100, 4_000),
      keepsAddress: chance(0.5),
      restMs: between(0, 2_000),
    }
  })
}

/** What the checks must know about the rounds. */
export interface History {
  /** In ms since 1970, by server. */
  readonly killedAt: Map<string, number>
  /** With the number of webhook requests that had arrived before. */
  readonly thaws: Array<{ readonly server: string; readonly order: number }>
}

const PROGRESS = "select avg(checkpoint_primary)::int as block from pipelines where deleted = 0"

const mine = Effect.fnUntraced(function* ({ chain, sql }: Deployment) {
  const { between, chance } = choices(100)
  for (let branch = 1; ; branch++) {
    // Otherwise a slow machine would only work off backlogs, and never meet a reorg.
    yield* waitFor(
      "the networks keep up",
      sql<{ block: number }>(PROGRESS),
      ([mean]) => mean!.block > chain.head.number - 8,
    )
    const depth = between(1, 3)
    if (chance(0.2)) chain.reorg(depth, { length: depth + 1, logs: transfers(branch) })
    else chain.mine(1, transfers())
    yield* Effect.sleep(between(300, 1_100))
  }
})

const OWNERS = `select distinct on (network) server from audit_claims join networks on id = network
  order by network, epoch desc`

/** Plays the rounds of all servers at the same time, while the chain grows and reorganises. */
export const playRounds = Effect.fnUntraced(function* (
  deployment: Deployment,
  lanes: ReadonlyArray<ReadonlyArray<Round>>,
) {
  const { servers, receiver, sql, startServer } = deployment
  const history: History = { killedAt: new Map(), thaws: [] }

  const untilOwner = (server: Member, isOwner: boolean) =>
    waitFor(
      `${server.name} owns ${isOwner ? "a" : "no"} network`,
      sql<{ server: string }>(OWNERS),
      (owners) => owners.some((owner) => owner.server === server.name) === isOwner,
    )

  /** Causes a fault until the scope closes. */
  const cause = Effect.fnUntraced(function* (server: Member, { fault, cut }: Round) {
    if (fault === "leave") assert.strictEqual(yield* server.stop, 0)
    if (fault === "kill") history.killedAt.set(server.name, Date.now())
    if (fault === "kill" || fault === "leave") yield* server.remove
    if (fault === "cut database" || fault === "cut both") yield* server.toDatabase.cut(cut)
    if (fault === "cut peers" || fault === "cut both") yield* server.fromPeers.cut(cut)
    if (fault === "cut all peers") for (const { fromPeers } of servers) yield* fromPeers.cut(cut)
    if (fault === "freeze") {
      yield* Effect.acquireRelease(server.freeze, () => {
        history.thaws.push({ server: server.name, order: receiver.requests.length })
        return server.thaw
      })
    }
  })

  const playLane = Effect.fnUntraced(function* (rounds: ReadonlyArray<Round>, lane: number) {
    let isRemoved = false
    for (const round of rounds) {
      if (isRemoved) servers[lane] = yield* startServer(round.keepsAddress ? servers[lane]!.fromPeers.port : undefined)
      const server = servers[lane]!
      yield* untilOwner(server, true)
      yield* Effect.sleep(round.restMs)
      // Whatever happens to the other servers, this one answers.
      yield* server.ask("{ networks { state } }")
      console.info(`${new Date().toISOString()} ${server.name} at ${server.address}: ${JSON.stringify(round)}`)
      const duration = round.lasts === "lease" ? Effect.asVoid(untilOwner(server, false)) : Effect.sleep(round.lasts)
      yield* Effect.scoped(Effect.andThen(cause(server, round), duration))
      isRemoved = round.fault === "kill" || round.fault === "leave"
    }
  })

  yield* Effect.raceFirst(Effect.forEach(lanes, playLane, { concurrency: "unbounded" }), mine(deployment))
  if (servers.every((server) => server.hasEnded())) servers[0] = yield* startServer()
  return history
})
