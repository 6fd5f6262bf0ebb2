/*
 * A small seed: one chain, one ledger and a few dozen steps, in the deterministic world. No payment or payout may be lost,
 * invented, doubled or early.
 *
 * Where the ledger counts payments, a transaction can have two equal transfers, and the operator turns the include on, or
 * changes monitors and networks (layout-steps.ts). Every fourth seed adds, drops or renames a monitor or action
 * (exchange/deploys.ts), or runs programs with different actions (exchange/services.ts). Half of these declare what they
 * intend, and then need no operator for it. In the others, the operator follows the faults (exchange/clean-up.ts).
 * After a rollback that removes a monitor, any team must follow a fault to get the missed deposits (exchange/missed-matches.ts).
 * Customers also repeat requests, and the bank may reject repeated calls. Half of the exchanges use batches (../batches.ts).
 *
 * Every fourth seed then plays changes of two ledgers' lists (lists/play.ts). With `--lists`, or on PostgreSQL, every seed
 * plays only those.
 * Another fourth plays deposits that trigger payouts without a key (payouts/play.ts).
 * With `--restores`, a seed plays only the loss of a database instead (restores/play.ts).
 */
import { Effect } from "effect"
import { Resources } from "../../../core/index.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import type { Postgres } from "../../support/postgres.ts"
import { temporaryDatabase } from "../database.ts"
import { scheduler, sleep } from "../world/scheduler.ts"
import { type ChainSteps, makeChainSteps } from "./chain-steps.ts"
import { startChain as bitcoin } from "./chains/bitcoin.ts"
import { startChain as evm } from "./chains/evm.ts"
import { startChain as solana } from "./chains/solana.ts"
import { startExchange } from "./exchange/ledger.ts"
import { releaseNewDatabase } from "./hold.ts"
import { makeLayoutSteps } from "./layout-steps.ts"
import { Layout } from "./layout.ts"
import { playLists } from "./lists/play.ts"
import { backfillUnsent, drawWaits, LONGEST_WAIT, makeOperatorSteps, totalOf } from "./operator-steps.ts"
import { Oracle } from "./oracle.ts"
import { playPayouts } from "./payouts/play.ts"
import { makeProcessSteps } from "./process-steps.ts"
import { playRestores } from "./restores/play.ts"
import { heal, type Ledger, type Scene, STEP_MS, type Steps } from "./scene.ts"
import { Server } from "./server.ts"
import { Trigger } from "./trigger.ts"
import { startWebhookLedger } from "./webhook-ledger.ts"

/** Seeds take these in turn, so any ten in a row play each ledger on each chain. */
const CHAINS = [evm, evm, bitcoin, evm, solana]
const LEDGERS = [startWebhookLedger, startExchange]

/** Whether a seed's ledger counts payments instead of matches. Every other ten seeds do, such as 10 to 19. */
const countsPayments = (seed: number) => seed % 20 >= 10

/**
 * Whether a seed plays a deploy. Half of the exchange's seeds do: 3, 7, 11, 15 and 19, and then 21, 25 and so on, which
 * have the other chains with and without payments.
 */
const playsDeploy = (seed: number) => seed % 4 === (seed % 40 < 20 ? 3 : 1)

/** The deploy that a seed plays, if any. Seeds take them in turn. */
const deployOf = (seed: number, deploys: Steps): string | undefined => {
  const names = Object.keys(deploys)
  return playsDeploy(seed) ? names[Math.floor(seed / 4) % names.length] : undefined
}

const STEPS = 24

/** How long the runtime may take to put everything right, once nothing is wrong any more. */
const PATIENCE_MS = 400_000

/** Draws the names of a seed's steps. Each seed leaves out some kinds, so that the others meet more often. */
const drawSteps = (
  random: Random,
  kinds: Readonly<Record<"chain" | "ledger" | "process" | "operator" | "layout", Steps>>,
  deploy: string | undefined,
) => {
  const some = (steps: Steps, share: number) => Object.keys(steps).filter(() => random.chance(share))
  const frequent = ["mine", "fork", "heal", ...some(kinds.chain, 0.6), ...some(kinds.ledger, 0.8)]
  const names = [
    // These cost most, because the server starts again.
    ...Array.from({ length: random.between(0, 2) }, () => random.pick(["kill", ...Object.keys(kinds.process)])),
    ...random.shuffle(Object.keys(kinds.layout)).slice(0, random.between(2, 3)),
    ...some(kinds.operator, 0.25).flatMap((name) => [name, name]),
    ...(random.chance(0.04) ? ["crowded block"] : []),
  ]
  while (names.length < STEPS) names.push(random.pick(frequent))
  const steps = random.shuffle(names)
  // A deploy costs as much as many other steps, so it replaces half of them.
  return deploy === undefined ? steps : steps.toSpliced(random.between(0, STEPS / 2), STEPS / 2, deploy)
}

/** Ends all faults, and mines empty blocks until the ledger is right twice in a row. Returns what stays wrong. */
const settle = async (scene: Scene, server: Server, ledger: Ledger, chain: ChainSteps) => {
  scene.log("all is well again")
  heal(scene)
  const deadline = Date.now() + PATIENCE_MS
  chain.mine(LONGEST_WAIT + 1, () => [])
  let wasRight = false
  for (let round = 0; ; round++) {
    await sleep(STEP_MS * Math.max(1.5, round / 2))
    if (deadline - Date.now() < PATIENCE_MS / 2) await server.ask(backfillUnsent(scene, ledger))
    const unfinished = await server.ask(ledger.review)
    await ledger.redeploy?.(server)
    const hold = await server.ask(server.doubts.release)
    const networks = await server.ask(Resources.use((resources) => resources.networks))
    const wrong = [...ledger.differences()]
    if (unfinished !== 0) wrong.push(`${unfinished} deliveries are unfinished`)
    if (hold !== null) wrong.push(hold.text)
    if (networks === null) wrong.push("the networks cannot be read")
    for (const { id, checkpoint, state, error } of networks ?? []) {
      // A network whose monitors left before its first block never starts.
      if (checkpoint === null && !scene.layout.monitors.some(({ network }) => network.id === id)) continue
      // A new network gives up if its nodes serve another chain, and waits for the operator.
      if (state === "FAILED" && checkpoint === null)
        await server.ask(Resources.use(({ resumeNetwork }) => resumeNetwork(id)))
      const block = checkpoint?.cursor.primary ?? 0
      if (block < scene.oracle.head - server.waits.network)
        wrong.push(`network ${id} stays at block ${block}: ${state}, ${error}`)
    }
    if (wrong.length === 0 ? wasRight : Date.now() > deadline) return wrong
    wasRight = wrong.length === 0
    chain.mine(1, () => [])
  }
}

const play = async (seed: number, scene: Scene, ledger: Ledger) => {
  const random = scene.randomFor("steps")
  const server = new Server(scene, ledger, drawWaits(random, scene.chain))
  const chain = makeChainSteps(scene)
  const requests = Trigger.ofRequestsTo(...scene.chain.urls)
  const check = async () => (await settle(scene, server, ledger, chain)).forEach(scene.report)
  const stage = { server, chain, check }
  const kinds = {
    chain: chain.steps,
    ledger: ledger.steps(server),
    process: { ...makeProcessSteps(scene, server, ledger, chain), ...ledger.restarts?.(server) },
    operator: makeOperatorSteps(scene, server, ledger, chain),
    layout: makeLayoutSteps(scene, stage),
    deploy: ledger.deploys?.(stage) ?? {},
  }
  const steps: Steps = Object.assign(
    { heal: () => heal(scene, 2), "crowded block": chain.mineCrowded },
    ...Object.values(kinds),
  )
  scene.oracle.demand(totalOf(server.waits))
  await chain.minePast()
  server.doubts.note("new_database")
  await server.start()
  await server.insist(releaseNewDatabase)
  // If the past is read from a faulty node, a later fork or rewind could hide what went wrong.
  if (!chain.areNodesWell()) await sleep(2 * STEP_MS).then(check)
  for (const name of drawSteps(random, kinds, deployOf(seed, kinds.deploy))) {
    const step = () => {
      scene.reach(name)
      return steps[name]!()
    }
    await (name in chain.steps && random.chance(0.4) ? requests.after(random.between(1, 6), step) : step())
    if (server.process.isDead) await server.start()
    await sleep(random.between(0, random.pick([20, 1.5 * STEP_MS])))
  }
  await check()
  server.process.kill()
}

/** Plays a small seed, and returns its violations. It adds its steps and rare situations to `reached`. Without PostgreSQL, call it within `inWorld`. */
export const playSmall = (
  seed: number,
  trace: (line: string) => void,
  reached: Set<string>,
  { postgres, only }: { readonly postgres: Postgres | undefined; readonly only: "lists" | "restores" | null },
): Promise<ReadonlyArray<string>> =>
  Effect.gen(function* () {
    const violations: Array<string> = []
    const log = (text: string) =>
      trace(`${(postgres ? performance.now() : scheduler.now).toFixed(2).padStart(9)} ${text}`)
    const reach = (name: string) => {
      log(`* ${name}`)
      reached.add(name)
    }
    const report = (violation: string) => {
      log(`VIOLATION ${violation}`)
      violations.push(violation)
    }
    const randomFor = (stream: string) => new Random(seed, stream)
    const startChain = CHAINS[seed % CHAINS.length]!
    if (only === "restores") {
      yield* playRestores({ seed, randomFor, log, reach, report }, startChain, postgres !== undefined)
      return violations
    }
    const lists = playLists({ randomFor, log, reach, report }, startChain, postgres)
    if (only === "lists") return yield* Effect.as(lists, violations)
    const nodes = randomFor("nodes").pick([1, 2, 2, 3])
    const chain = yield* startChain(randomFor("chain"), nodes, countsPayments(seed))
    const declares = playsDeploy(seed) && randomFor("team").chance(0.5)
    const layout = new Layout(chain, randomFor("layout"), countsPayments(seed), declares)
    const oracle = new Oracle(chain, countsPayments(seed), report)
    const database = (yield* temporaryDatabase(undefined)).path!
    const scene: Scene = { seed, chain, layout, oracle, declares, database, faults: [], randomFor, log, reach, report }
    const ledger: Ledger = yield* LEDGERS[seed % LEDGERS.length]!(scene)
    yield* Effect.promise(() => play(seed, scene, ledger))
    if (seed % 4 === 0) yield* lists
    if (seed % 4 === 2) yield* playPayouts({ randomFor, log, reach, report }, startChain)
    return violations
  }).pipe(Effect.scoped, Effect.runPromise)
