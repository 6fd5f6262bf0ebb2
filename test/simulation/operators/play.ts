/*
 * Plays an operator's ordinary work on a chain that forks, through a node that omits logs. No ledger may get a payment
 * early, and after each round both must equal the chain. Only a fork beyond the journal may leave its fault instead, and
 * the rewind that the fault names must then repair them.
 */
import { Clock, Effect, Logger, References } from "effect"
import { endOf } from "../../../core/model/cursor.ts"
import { restore, type RestoreMode } from "../../../core/storage/backup/restore.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { onLogs } from "../../../server/devnet/simulated/faults/answers.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import { faultsIn } from "../../support/advice.ts"
import { checkpointOf } from "../../support/network.ts"
import type { Postgres } from "../../support/postgres.ts"
import { networkNow, resourcesOf } from "../../support/runtime.ts"
import { constructorsOf } from "../batches.ts"
import { fastClock } from "../clock.ts"
import { temporaryDatabase } from "../database.ts"
import { Life } from "../life.ts"
import { comesTrue } from "../waits.ts"
import { Ledger } from "./oracle.ts"
import { definitionsOf, JOURNAL_DEPTH, NETWORK, seedsOf, startServer, type Waits } from "./server.ts"

const LONGEST_WAIT = 12

/** How long the runtime may take for what it must do, in real ms. */
const PATIENCE_MS = 60_000

const NO_BACKEND = { error: { code: -32000, message: "no backend is currently healthy to serve traffic" } }

const play = Effect.fnUntraced(function* (seed: number, postgres: Postgres | undefined, violations: Array<string>) {
  const random = new Random(seed, "operators")
  // The node omits the second payment of a block, which the bloom cannot reveal.
  const payments = (share: number) => () =>
    Array.from({ length: random.chance(share) ? random.between(1, 2) : 0 }, () =>
      transfer(1, 2, 3, random.between(1, 999)),
    )
  const chain = new SimulatedChain().mine(40, payments(0.3))
  const node = yield* simulatedNode(chain)
  const answer = onLogs((logs) => logs.filter(({ logIndex }) => logIndex !== "0x1"))
  node.misbehave({ name: "omits-logs", says: "omits the second log of each block", answer })
  const ledgerOf = (name: string) => new Ledger(name, chain, (violation) => violations.push(violation))
  const ledgers = { sink: ledgerOf("the sink"), action: ledgerOf("the action") }
  const installation = {
    url: node.url,
    ledgers,
    constructors: constructorsOf(seed),
    database: yield* temporaryDatabase(postgres),
  }

  /** Draws definitions that have most or all of the wait at one place. */
  const waitsAt = (place: keyof Waits): Waits => {
    const rest = random.pick([0, 0, 2])
    return { network: rest, recipient: rest, [place]: random.pick([LONGEST_WAIT, LONGEST_WAIT, 6]) }
  }
  let waits = waitsAt(random.pick(["network", "recipient"] as const))
  /** The action's wait is in the program, so only a start changes it. */
  let actionWait = waits.recipient
  const moved = () => waitsAt(waits.network > waits.recipient ? "recipient" : "network")
  const configure = (next: Waits) => {
    waits = next
    ledgers.sink.configure(Math.max(next.network, next.recipient))
    ledgers.action.configure(Math.max(next.network, actionWait))
    return Effect.logInfo(`* at head ${chain.head.number}, the waits become ${JSON.stringify({ ...next, actionWait })}`)
  }

  let life = new Life(1, () => {})
  yield* Effect.addFinalizer(() => life.stop)
  let runtime = yield* Effect.andThen(configure(waits), startServer(installation, life, waits))
  /** Whether the stored definitions have changed since the server read its seed files. */
  let isEdited = false
  const apply = (next: Waits) => {
    isEdited = true
    return Effect.andThen(configure(next), resourcesOf(runtime).applySeeds(seedsOf(node.url, next)))
  }
  const start = Effect.fnUntraced(function* (next = waits) {
    actionWait = next.recipient
    life = new Life(life.number + 1, () => {})
    runtime = yield* Effect.andThen(configure(next), startServer(installation, life, next))
    // An unchanged seed file leaves such edits alone, which the operator notices a little later.
    if (isEdited) yield* Effect.flatMap(Effect.sleep("3 seconds"), () => apply(next))
    isEdited = false
  })
  const stopOrKill = Effect.gen(function* () {
    if (random.chance(0.5)) return yield* Effect.andThen(Effect.logInfo("* stop"), life.stop)
    life.callsLeft = random.between(0, 12)
    yield* Effect.timeoutOption(life.died, "2 seconds")
    life.die()
    yield* Effect.andThen(Effect.logInfo("* kill"), life.bury)
  })

  /** Waits until nothing is amiss, and otherwise ends the seed. */
  const expectNone = Effect.fnUntraced(function* (amiss: Effect.Effect<ReadonlyArray<string>>) {
    const isOver = Effect.map(amiss, ({ length }) => length === 0 || violations.length > 0)
    if (!(yield* comesTrue(isOver, PATIENCE_MS))) violations.push(...(yield* amiss))
    if (violations.length > 0) return yield* Effect.fail("a check has failed")
  })
  const differences = Effect.sync(() => [...ledgers.sink.differences, ...ledgers.action.differences])
  const journalGaps = Effect.suspend(() => faultsIn(runtime)).pipe(
    Effect.map((faults) => faults.filter(({ cause }) => cause === "journal_gap").map(({ text }) => `fault: ${text}`)),
  )
  const atHead = Effect.suspend(() => networkNow(runtime, NETWORK)).pipe(
    Effect.map((view) => (checkpointOf(view) >= chain.head.number - waits.network ? [] : [`stuck: ${view.error}`])),
    expectNone,
  )
  const settle = Effect.all([atHead, expectNone(differences), expectNone(journalGaps)])

  const fork = (depth: number, share = 0.6) => {
    chain.reorg(depth, { length: depth + 1, logs: payments(share) })
    return Effect.logInfo(`* a fork replaces ${depth} blocks, up to head ${chain.head.number}`)
  }
  /** Moves the chain. Half of the time, the operator goes on before the server has caught up. */
  const traffic = Effect.gen(function* () {
    if (random.chance(0.4)) yield* fork(random.between(1, LONGEST_WAIT + 2))
    chain.mine(random.between(1, 8), payments(0.6))
    yield* random.chance(0.5) ? settle : Effect.sleep(random.between(0, 1000))
  })

  const restart = (next: Waits) => Effect.andThen(stopOrKill, start(next))
  /** Adds the new wait before it removes the old one. */
  const put = Effect.fnUntraced(function* (next: Waits) {
    const { network, sink } = definitionsOf(node.url, next)
    const { putNetwork, putSink } = resourcesOf(runtime)
    const puts = [Effect.asVoid(putNetwork(network)), Effect.asVoid(putSink(sink))]
    yield* configure(next)
    yield* Effect.all(next.network > next.recipient ? puts : puts.toReversed())
    isEdited = true
  })
  type Change = (next: Waits) => Effect.Effect<unknown, unknown>
  const moveWait = Effect.suspend(() => random.pick<Change>([apply, restart, put])(moved()))

  const moveAndReturn = Effect.fnUntraced(function* (goBack: Change) {
    const earlier = waits
    yield* Effect.all([moveWait, traffic])
    yield* goBack(earlier)
  })

  const moveAndRestore = Effect.fnUntraced(function* (mode: RestoreMode) {
    const { maintenance, folder } = installation.database
    const file = `${folder}/backup-${mode}`
    const earlier = waits
    yield* maintenance.backUp(file, { beforeUpgrade: false })
    yield* Effect.all([moveWait, traffic])
    // An action gets no reset, so nothing would retract what only the lost database knew. No fork may reach that.
    const isLost = mode === "new-generation"
    if (isLost) yield* settle
    yield* life.stop
    yield* restore(maintenance, file, mode)
    isEdited = false
    yield* start(earlier)
    yield* settle
    if (isLost)
      yield* Effect.andThen(
        Effect.sync(() => chain.mine(LONGEST_WAIT + 2)),
        settle,
      )
  })

  /** Pruning runs every ten seconds. */
  const untilPruned = Effect.sleep("12 seconds")

  const stopDuringAudit = Effect.gen(function* () {
    yield* stopOrKill
    const stallsAt = chain.head.number + random.between(0, 100)
    chain.mine(random.between(200, 600), payments(0.05))
    node.fault = (method, [block]) =>
      method === "eth_getBlockReceipts" && Number(block) > stallsAt ? NO_BACKEND : undefined
    yield* Effect.andThen(start(), atHead)
    if (random.chance(0.5)) yield* untilPruned
    yield* stopOrKill
    node.fault = () => undefined
    if (random.chance(0.5)) yield* fork(random.between(1, JOURNAL_DEPTH))
    yield* start(random.chance(0.5) ? moved() : waits)
  })

  const forkBeyondJournal = Effect.gen(function* () {
    const shared = chain.head.number
    for (let stride = 0; stride < 4; stride++) {
      chain.mine(JOURNAL_DEPTH + random.between(0, 10), payments(0.15))
      yield* settle
    }
    yield* Effect.andThen(untilPruned, stopOrKill)
    yield* fork(chain.head.number - shared, 0.15)
    yield* Effect.all([start(), atHead, restart(waits)])
    yield* expectNone(Effect.flatMap(journalGaps, ({ length }) => (length > 0 ? Effect.succeed([]) : differences)))
    if ((yield* journalGaps).length > 0) yield* resourcesOf(runtime).rewindNetwork(NETWORK, endOf(shared))
    yield* settle
  })

  const rounds: Record<string, Effect.Effect<unknown, unknown>> = {
    "moves a wait": moveWait,
    "goes back by apply": moveAndReturn(apply),
    "goes back by a restart": moveAndReturn(restart),
    "goes back by a restore": moveAndRestore("auto"),
    "goes back by a restore that loses progress": moveAndRestore("new-generation"),
    "stops during an audit": stopDuringAudit,
    "stops during a fork beyond the journal": forkBeyondJournal,
  }
  yield* settle
  for (const [name, round] of random.shuffle(Object.entries(rounds))) {
    yield* Effect.logInfo(`* the operator ${name}`)
    yield* Effect.all([traffic, round, traffic, settle]).pipe(
      Effect.onError(() => Effect.sync(() => violations.unshift(`when the operator ${name}:`))),
    )
  }
  chain.mine(LONGEST_WAIT)
  yield* settle
})

/** Plays a seed, and returns what its ledgers have suffered. */
export const playOperator = (
  seed: number,
  postgres?: Postgres,
  trace?: (text: string) => void,
): Promise<ReadonlyArray<string>> => {
  const violations: Array<string> = []
  return play(seed, postgres, violations).pipe(
    Effect.scoped,
    Effect.catchCause((cause) => Effect.sync(() => violations.push(`the seed broke off: ${String(cause)}`))),
    Effect.as(violations),
    Effect.provideService(Clock.Clock, fastClock()),
    Effect.provide(Logger.layer([Logger.make(({ message }) => trace?.(String(message)))])),
    Effect.provideService(References.MinimumLogLevel, trace === undefined ? "None" : "Info"),
    Effect.runPromise,
  )
}
