/* A team that deploys a release and today's code to new databases, with an oracle that knows only what its customers have done. */
import assert from "node:assert/strict"
import { isDeepStrictEqual } from "node:util"
import { Context, Effect, Layer } from "effect"
import { newDatabase, sharedPostgres } from "../../support/shared-postgres.ts"
import { waitFor } from "../../support/wait.ts"
import { checkOut, copyInto } from "../checkout.ts"
import type { Release } from "../releases.ts"
import type { Lineup } from "./program.ts"
import { type Ledger, PROGRAM, startTeam } from "./team.ts"

/** The items that a ledger holds after its entries. Throws if it has ever held one twice, or reverted one that it lacked. */
const heldAfter = (ledger: Ledger, entries: ReadonlyArray<number>): ReadonlyArray<number> => {
  const held = new Set<number>()
  for (const entry of entries) {
    assert.equal(held.has(Math.abs(entry)), entry < 0, `the ledger ${ledger} repeats ${entry}: ${entries}`)
    if (!held.delete(-entry)) held.add(entry)
  }
  return [...held]
}

const ascending = (values: ReadonlyArray<number>) => values.toSorted((a, b) => a - b)

/** The path of the program in a checkout of a release. A file's tests share it, because Node caches compiled code by its path. */
export class ReleasedProgram extends Context.Service<ReleasedProgram, string>()("test/ReleasedProgram") {
  static readonly layerOf = (release: Release) =>
    Layer.effect(
      this,
      Effect.flatMap(checkOut(release), (folder) => copyInto(folder, PROGRAM)),
    )
}

export const startHistory = Effect.gen(function* () {
  const urls = { runtime: yield* newDatabase, store: yield* newDatabase }
  let chain: ReadonlyArray<number> = [0]
  let newest = 0
  const withdrawals: Array<number> = []
  const team = yield* startTeam({ server: yield* sharedPostgres, urls, chain, date: "2026-01-01" })
  const program = yield* ReleasedProgram
  type Process = Effect.Success<ReturnType<typeof team.start>>

  const heldIn = (ledger: Ledger) => Effect.map(team.entriesIn(ledger), (entries) => heldAfter(ledger, entries))
  /** Every withdrawal, or every confirmed payment of the chain. */
  const dueIn = (ledger: Ledger) =>
    ledger === "paid" || ledger === "mailed" ? [...withdrawals] : ascending(chain.slice(1, -1).map(Math.trunc))
  const untilHolds = (ledger: Ledger, items: ReadonlyArray<number>) =>
    waitFor(`the ledger ${ledger} holds ${items}`, heldIn(ledger), (held) => isDeepStrictEqual(held, items))

  /** Requests a new withdrawal of the first process, and repeats the request at each further one. Returns its value. */
  const withdraw = Effect.fnUntraced(function* (...processes: ReadonlyArray<Process>) {
    const value = 100 * (withdrawals.length + 1)
    withdrawals.push(value)
    for (const { emit } of processes) yield* emit("withdrawal", value)
    return value
  })

  /** Adds three blocks, of which the last stays unconfirmed. */
  const mine = ({ read }: Process) => Effect.suspend(() => read((chain = [...chain, ++newest, ++newest, ++newest])))

  /** Replaces three blocks with four. Of their two confirmed payments, the second is lost, and the first is mined again or lost. */
  const fork = Effect.fnUntraced(function* ({ read }: Process, first: "mined again" | "lost" = "mined again") {
    const replacement = first === "lost" ? ++newest : chain.at(-3)! + 0.1
    yield* read((chain = [...chain.slice(0, -3), ++newest, replacement, ++newest, ++newest]))
  })

  /** Waits until these ledgers hold all that is due, and checks that the bank knows each withdrawal by one key. */
  const settle = Effect.fnUntraced(function* (...ledgers: ReadonlyArray<Ledger>) {
    for (const ledger of ledgers) yield* untilHolds(ledger, dueIn(ledger))
    for (const value of withdrawals) assert.ok(new Set(team.keysOf(value)).size <= 1, `${value} has two keys`)
  })

  /** Has each process store a withdrawal, lets the chain grow and fork, and settles the ledgers. */
  const trade = Effect.fnUntraced(function* (ledgers: ReadonlyArray<Ledger>, ...processes: ReadonlyArray<Process>) {
    for (const process of processes) yield* withdraw(process, ...processes)
    for (const change of [mine, fork]) yield* Effect.andThen(change(processes[0]!), settle(...ledgers))
  })

  const startReleased = (lineup: Lineup) => team.start(lineup, program)
  return { ...team, startReleased, heldIn, dueIn, untilHolds, withdraw, mine, fork, settle, trade }
})
