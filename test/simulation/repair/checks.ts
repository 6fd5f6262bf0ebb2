import { Effect } from "effect"
import { finishBackfills, untilBackfillsEnd } from "../backfill/backfills.ts"
import { checkHeld, dueTo } from "../checks.ts"
import type { Driver } from "../drive.ts"
import { ACTIONS, readLedger } from "../ledger.ts"
import { becomesQuiet } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import { correctMistakes, leaveJournal, startRepair } from "./operator.ts"
import { BOOKS, DEPOSITS, GUIDE } from "./setup.ts"

export const SENT_UNKNOWN = "unknown matches were sent on request"

const NO_EXCUSE = { missing: () => false, phantom: () => false }

/** Backfills the whole chain, and waits until all is delivered. */
const repair = Effect.fnUntraced(function* (
  simulation: Simulation,
  driver: Driver,
  input: { readonly sinks: ReadonlyArray<string>; readonly sendUnknown?: boolean; readonly again?: boolean },
) {
  yield* startRepair(driver, { from: 0, ...input })
  const [job] = yield* finishBackfills(simulation, driver.life)
  yield* becomesQuiet(simulation, driver.life)
  simulation.log(`the repair sent ${job!.matches} matches, and left out ${job!.unknownCount} as unknown`)
  return job!
})

/** The table of the guide's receiver, in the same form as a simulated receiver's. */
const readGuide = ({ repairs, receivers }: Simulation) =>
  Effect.map(repairs!.guide.deposits, (rows) => {
    const { known, setup } = receivers.get(GUIDE)!
    return {
      setup,
      held: new Map(rows.map(({ id, amount }) => [id, { key: known.get(id)?.key ?? id, value: amount }])),
    }
  })

/** Sets the example ledger back to its last backup. A backfill with `again` must make it equal to the chain. */
const restoreGuide = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  const { guide, prunesMatches } = simulation.repairs!
  // Pruned retractions cannot be repeated.
  if (prunesMatches) return
  yield* guide.restore
  const receiver = simulation.receivers.get(GUIDE)!
  receiver.expectsRepeats = true
  const { retractions } = yield* repair(simulation, driver, { sinks: [GUIDE], again: true })
  receiver.expectsRepeats = false
  simulation.log(`the restored ledger got ${retractions} retractions again`)
  checkHeld(simulation, yield* readGuide(simulation), NO_EXCUSE)
})

/** The operator corrects everything long afterwards, and follows the guide. Each ledger must then have each payment once. */
export const repairAndCheck = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  const { releaseHeld, prunesMatches } = simulation.repairs!
  const [books, guide] = [simulation.receivers.get(BOOKS)!, simulation.receivers.get(GUIDE)!]
  const { sinks } = DEPOSITS
  yield* untilBackfillsEnd(simulation, driver.life)
  yield* leaveJournal(simulation, driver)
  yield* correctMistakes(driver)

  const [had, told] = [new Set(books.held.keys()), books.accepted.length]
  const { unknown, unknownCount, problems } = yield* repair(simulation, driver, { sinks })
  for (const { id } of books.accepted.slice(told))
    if (had.has(id.split("-")[0]!)) simulation.violation(`the repair sent ${id} to a sink that had it`)
  if (!prunesMatches && unknownCount > 0)
    simulation.violation(`${unknownCount} matches are unknown, but none is pruned`)
  if (unknownCount > 0 && problems.length === 0) simulation.violation("the repair does not report its unknown matches")
  for (const holder of [books, guide, yield* readLedger(driver.life.parts!.ledger!)]) {
    const listed = new Set(unknown.filter(({ sink }) => sink === holder.setup.id).map(({ block }) => block))
    checkHeld(simulation, holder, { ...NO_EXCUSE, missing: ({ block }) => listed.has(block) })
  }

  const sent = () => books.accepted.length + guide.accepted.length
  const before = sent()
  const again = yield* repair(simulation, driver, { sinks })
  if (again.matches > 0 || sent() > before) simulation.violation(`a second repair sent ${again.matches} matches`)

  if (unknownCount > 0) {
    // These two key on the match's id, so a new life may come without a retraction of the old one.
    guide.missedRetraction = true
    const last = yield* repair(simulation, driver, { sinks: [GUIDE, ACTIONS], sendUnknown: true })
    if (last.unknownCount > 0) simulation.violation(`sendUnknown has left out ${last.unknownCount} matches`)
    if (last.matches > 0) simulation.log(SENT_UNKNOWN)
    checkHeld(simulation, yield* readLedger(driver.life.parts!.ledger!), NO_EXCUSE)
  }
  yield* releaseHeld
  checkHeld(simulation, yield* readGuide(simulation), NO_EXCUSE)
  yield* restoreGuide(simulation, driver)
  simulation.log(`the ledgers should hold ${dueTo(simulation, GUIDE).length} payments`)
})
