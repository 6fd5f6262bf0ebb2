import { Clock, Effect, Metric, References } from "effect"
import { isResendable } from "../../core/flow/delivery/dead-retractions.ts"
import type { Postgres } from "../support/postgres.ts"
import { finishBackfills } from "./backfill/backfills.ts"
import { checkChanging, checkFeed, checkHeld, checkTogether } from "./checks.ts"
import { mine } from "./chain-events.ts"
import { fastClock } from "./clock.ts"
import { playConfirmations } from "./confirmations/rounds.ts"
import { WAITING_SINKS } from "./confirmations/setup.ts"
import { temporaryDatabase } from "./database.ts"
import { Driver } from "./drive.ts"
import { AUDIT_LAG, findLate, learn } from "./late-finds.ts"
import { ledgerBacklog, readLedger } from "./ledger.ts"
import { keyOfLetter, listLetters } from "./letters.ts"
import type { Life } from "./life.ts"
import { calm } from "./moods.ts"
import type { Mutant } from "./mutants.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import { repairAndCheck } from "./repair/checks.ts"
import { correctMistakes, operate, rewindFar } from "./repair/operator.ts"
import { checkRouting } from "./routing/checks.ts"
import { endSilences, UNSILENCING } from "./routing/edits.ts"
import { finishLists } from "./rules/checks.ts"
import { killAt, killPoints } from "./rules/scripts.ts"
import { BLOCKS, type Event, type Round, scheduleAbout, scheduleOf } from "./schedule.ts"
import { CHANGING, CHANGING_SINK, FINALITY, NETWORK, SINKS } from "./setup.ts"
import { makeSimulation, type Simulation } from "./simulation.ts"
import { becomesQuiet, quietMs, unrest, comesTrue } from "./waits.ts"

export interface Options {
  readonly mutant?: Mutant
  /** Plays on this server instead of SQLite. */
  readonly postgres?: Postgres | undefined
  /** Adds routes and silences to a seed that allows them. */
  readonly routing?: boolean
  /** Adds monitors that are backfilled. The seed must allow routes. */
  readonly backfills?: boolean
  /** Adds an operator who makes mistakes and repairs them by backfill. The seed must allow routes. */
  readonly repairs?: boolean
  /** Plays with sinks and an action that wait for confirmations. The seed must allow routes. */
  readonly confirmations?: boolean
  /** Adds the monitors of `rules/more-rules.ts`, and the network that they read, to a seed with rules. */
  readonly moreRules?: boolean
  /** Adds the function of `rules/quotes.ts` to a seed with rules, in place of the monitors that no edit affects. */
  readonly functions?: boolean
  /** Plays rounds of these kinds only. */
  readonly only?: ReadonlySet<Event["_tag"]>
  /** Replaces the seed's rounds; it has to start the driver. */
  readonly script?: (simulation: Simulation, driver: Driver) => Effect.Effect<void, unknown>
  readonly trace?: (text: string) => void
}

/** Not played with several nodes, rules or routes: these rounds involve none of them, and cost more there. */
const ABOUT_SINKS: ReadonlySet<string> = new Set(["PutSink", "PauseSink", "Letters"])

/** Blocks of which some are too far from the head to be read one by one. */
const PAST = [70, 130] as const

const becomeQuiet = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  if (yield* becomesQuiet(simulation, driver.life)) return true
  const { parts } = driver.life
  const [network] = parts === null ? [] : yield* parts.resources.networks
  const why = yield* unrest(simulation, driver.life)
  simulation.violation(`does not become quiet: ${why}; ${network?.state}: ${network?.error}`)
  return false
})

/** Waits until the omitted logs are delivered too. */
const becomeComplete = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  if (!(yield* becomeQuiet(simulation, driver))) return false
  if (simulation.rules !== null) yield* finishLists(simulation, driver.life)
  if (simulation.backfills !== null) yield* finishBackfills(simulation, driver.life)
  if (simulation.repairs !== null) yield* repairAndCheck(simulation, driver)
  yield* findLate(simulation, driver.life)
  return yield* becomeQuiet(simulation, driver)
})

/** Whether no retraction is left that the runtime means to resend. */
const hasResent = ({ storage }: Life) =>
  Effect.forEach(SINKS, ({ id }) => storage!.deadRetractions(NETWORK, id, { after: 0, limit: 10_000 })).pipe(
    Effect.map((letters) => !letters.flat().some(isResendable)),
    Effect.orDie,
  )

/** Checks the receivers when only dead letters remain. */
const checkWithLetters = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  if (!(yield* comesTrue(hasResent(driver.life), quietMs(simulation))))
    simulation.violation("failed retractions are not sent again")
  yield* learn(simulation, driver.life)
  const letters = yield* listLetters(simulation, driver.life)
  const of = (kind: string) => letters.filter((letter) => letter.kind === kind)
  const unheard = new Set(of("match").map((letter) => `${letter.sink} ${keyOfLetter(letter)}`))
  // Only a retraction that was refused may leave an orphaned match until an operator acts.
  const refused = of("retracted").filter(({ reason }) => reason.startsWith("permanent:"))
  const kept = new Set(refused.map(({ sink, matchId }) => `${sink} ${matchId}`))
  for (const { id } of SINKS) {
    checkHeld(simulation, simulation.receivers.get(id)!, {
      missing: ({ key }) => unheard.has(`${id} ${key}`) || simulation.discarded.has(`${id} ${key}`),
      phantom: (match) => kept.has(`${id} ${match}`),
    })
    checkTogether(simulation, simulation.receivers.get(id)!)
  }
  simulation.log(`${letters.length} letters are left`)
})

/** Replays all dead letters. */
const sendLetters = Effect.fnUntraced(function* (driver: Driver) {
  for (const { id } of SINKS) {
    yield* driver.change("offer retractions", ({ letters }) => letters.offerRetractions(NETWORK, id))
  }
  yield* driver.change("replay", ({ letters }) => letters.replayAll({ network: NETWORK }, 10_000))
})

/** Checks that the action's table holds exactly the canonical matches. */
const checkLedger = Effect.fnUntraced(function* (simulation: Simulation, { parts }: Life) {
  if (parts === null || parts.ledger === null) return
  checkHeld(simulation, yield* readLedger(parts.ledger), { missing: () => false, phantom: () => false })
  const { stuck } = yield* ledgerBacklog(parts.actions)
  if (stuck > 0) simulation.violation(`${stuck} deliveries to actions are failed or parked`)
})

const checkAll = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  const kept = yield* listLetters(simulation, driver.life)
  const canonical = yield* checkFeed(simulation, driver.life)
  for (const { whyNot, kind, sink, matchId } of kept) {
    // A retraction is not sent while its match is canonical again, whether or not the receiver got that match.
    const isDue = kind === "match" ? whyNot === null : !canonical.has(matchId)
    if (isDue) simulation.violation(`${sink}: the letter of the ${kind} ${matchId} is left`)
  }
  for (const { id } of SINKS) {
    checkHeld(simulation, simulation.receivers.get(id)!, {
      missing: ({ key }) => simulation.discarded.has(`${id} ${key}`),
      phantom: () => false,
    })
  }
  if (simulation.waiting !== null)
    for (const { id } of WAITING_SINKS) checkTogether(simulation, simulation.receivers.get(id)!)
  yield* checkLedger(simulation, driver.life)
  if (simulation.backfills !== null) yield* simulation.backfills.check(simulation, driver.life)
  if (simulation.routing !== null) yield* checkRouting(simulation, driver.life)
  const monitor = (yield* driver.life.parts!.resources.monitors).find(({ id }) => id === CHANGING.id)
  checkChanging(simulation, simulation.receivers.get(CHANGING_SINK.id)!, driver.versions, {
    above: driver.versions.at(-1)!,
    effectiveFrom: monitor?.effectiveFrom ?? null,
  })
})

const playRounds = Effect.fnUntraced(function* (
  simulation: Simulation,
  driver: Driver,
  random: Random,
  about: Options["only"],
) {
  if (simulation.waiting !== null) return yield* playConfirmations(simulation, driver)
  yield* driver.start
  const schedule = about === undefined ? scheduleOf(simulation.seed) : scheduleAbout(simulation.seed, about)
  const { providers, rules, routing, backfills, repairs } = simulation
  const kills = rules !== null && providers === null && about === undefined ? killPoints(simulation.seed) : []
  const endings = routing !== null && about === undefined ? routing.random.shuffle(UNSILENCING) : []
  const playsAll = providers === null && rules === null && routing === null && repairs === null
  const prepare = (round: Round) =>
    repairs === null
      ? (backfills?.before(simulation, driver, round) ?? Effect.succeed(round))
      : operate(simulation, driver, round)
  if (repairs !== null) yield* correctMistakes(driver)
  for (const [i, round] of schedule.entries()) {
    if (playsAll || !ABOUT_SINKS.has(round.event._tag)) yield* driver.round(yield* prepare(round))
    if (repairs !== null && i === Math.floor(schedule.length / 2)) yield* rewindFar(simulation, driver)
    if (i < kills.length) yield* killAt(simulation, driver, random, kills[i]!)
    if (i % 4 === 3 && endings.length > 0) yield* endSilences(simulation, driver, endings.pop()!)
  }
  simulation.moods = calm
  mine(simulation, random, Math.max(1, BLOCKS - simulation.chain.head.number))
  // No block follows the end of this one.
  if (routing?.random.chance(0.5)) yield* endSilences(simulation, driver, null)
})

const play = Effect.fnUntraced(function* (
  simulation: Simulation,
  { only, script = simulation.mutant?.script }: Options,
) {
  const random = new Random(simulation.seed, "play")
  const driver = new Driver(simulation, random)
  mine(simulation, random, simulation.providers === null ? random.between(1, 20) : random.between(...PAST))
  yield* script?.(simulation, driver) ?? playRounds(simulation, driver, random, only ?? simulation.mutant?.about)
  simulation.providers?.heal()
  // The newest blocks are compared with their receipts when there are newer ones.
  if (simulation.hasLateFinds) simulation.chain.mine(AUDIT_LAG)
  if (simulation.providers?.lineup.finalized) simulation.chain.mine(FINALITY)
  simulation.other?.keepUp()
  for (const { id } of SINKS) {
    yield* driver.change("resume the sink", ({ resources }) => resources.resumeSink(id))
  }
  if (yield* becomeComplete(simulation, driver)) {
    yield* checkWithLetters(simulation, driver)
    yield* sendLetters(driver)
    if (yield* becomeQuiet(simulation, driver)) yield* checkAll(simulation, driver)
  }
  yield* driver.life.stop
})

/** Stops the remaining runtimes when a simulation is aborted. */
const buryAll = ({ lives }: Simulation) =>
  Effect.forEach(lives, (life) => {
    life.die()
    return life.bury
  })

/** Plays a seed and returns all violations. With a mutant, it stops once that is caught. */
export const runSeed = (seed: number, { mutant, trace, ...options }: Options = {}): Promise<ReadonlyArray<string>> =>
  Effect.gen(function* () {
    const simulation = yield* makeSimulation({
      seed,
      database: yield* temporaryDatabase(options.postgres),
      hasRouting: options.routing === true || mutant?.needsRouting === true,
      hasBackfills: options.backfills === true || mutant?.needsBackfills === true,
      hasRepairs: options.repairs === true || mutant?.needsRepairs === true,
      hasConfirmations: options.confirmations === true || mutant?.needsConfirmations === true,
      hasMoreRules: options.moreRules === true || mutant?.needsMoreRules === true,
      hasFunctions: options.functions === true || mutant?.needsFunctions === true,
      mutant: mutant ?? null,
      trace: trace ?? null,
    })
    yield* play(simulation, options).pipe(Effect.raceFirst(simulation.shown), Effect.ensuring(buryAll(simulation)))
    return simulation.violations
  }).pipe(
    Effect.scoped,
    Effect.provideService(Clock.Clock, fastClock()),
    // A killed runtime never clears its troubles, and later tests in this process would report them as their faults.
    Effect.provideService(Metric.MetricRegistry, new Map()),
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.runPromise,
  )
