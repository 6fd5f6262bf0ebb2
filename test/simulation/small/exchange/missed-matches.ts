/* What an operator does about the fault `action_matches_missed`: the commands of its remedy, and those that they print. */
import { Effect } from "effect"
import { Actions, type Fault } from "../../../../core/index.ts"
import { parse, reconcile, runPrinted } from "../printed-commands.ts"
import type { Scene } from "../scene.ts"

/**
 * Follows the remedy once, and dismisses the fault if that finds nothing left to do.
 * @param lastMissed the block by which the monitors were back, which must be confirmed first
 */
export const repairMissedMatches = Effect.fnUntraced(function* (
  { log, reach }: Scene,
  { remedy }: Fault,
  lastMissed: number,
) {
  const commands = Array.from(remedy.matchAll(/`(blockwatcher [^`]+)`/g), ([, command]) => command!)
  const reports = yield* Effect.forEach(commands.slice(0, -1), reconcile)
  for (const { findings } of reports) log(`reconcile finds ${JSON.stringify(findings)}`)
  const printed = reports
    .flatMap(({ remedies }) => remedies)
    // Its advice applies only "if the payments are deposits", and those to a customer who was not listed are none.
    .filter(({ cause }) => cause !== "unlisted")
    .flatMap((advice) => advice.commands)
  for (const command of printed) {
    log(`the operator runs ${command}`)
    reach("missed matches that the operator repairs")
    yield* runPrinted(command)
  }
  const isCompared = reports.every(({ to, unread, inFlight }) => to >= lastMissed && unread.length + inFlight === 0)
  if (printed.length > 0 || !isCompared) return
  log(`the operator runs ${commands.at(-1)}`)
  yield* (yield* Actions).dismiss(parse(commands.at(-1)!).positionals.at(-1)!)
})
