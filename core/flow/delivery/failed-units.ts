/*
 * Decides what becomes of a unit that could not be delivered. A unit is one delivery, or a digest of several matches.
 * The first case that applies decides:
 *
 *   the receiver is gone, and the buffer is durable   the sink is paused, and the unit stays in the buffer
 *   a digest is too large                             its two halves take its place
 *   the sink blames some of the unit's matches        those become dead letters, and the others take its place
 *   anything else                                     it becomes dead letters; if the receiver is gone, the sink is paused
 *
 * For example, a receiver that takes at most 30 matches refuses a digest of 100, and then each digest of 50. It gets four
 * digests of 25, in order. A single match that is too large becomes a dead letter.
 */
import { Effect } from "effect"
import { counted } from "../../base/format.ts"
import { Permanent } from "../../plugin/contract/error.ts"
import { letterReason } from "../../storage/letter-reason.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"
import { type Dead, isAboutReceiver, isGone, reasonOf, withAutoReplay } from "./attempts.ts"
import type { Run } from "./run.ts"
import type { Sender } from "./sender.ts"
import type { Settler } from "./settler.ts"
import { annotateWithUnit, halvesOf, isRetraction, nameOf, partOf, storedAttemptsOf, type Unit } from "./unit.ts"

/** The result of a delivery that gets no attempt because earlier ones showed that the sink is down. */
export const SINK_DOWN: Dead = { _tag: "Dead", reason: letterReason.sink_down(), cause: "transient", failure: null }

/**
 * How the runner goes on after a failure. It must `start over` if the unit was split or the sink is being paused,
 * because it has then to check the sink and ask the throttle again.
 */
type AfterFailure = "next unit" | "start over"

interface FailedUnitsOptions {
  readonly sink: string
  readonly isDurable: boolean
  readonly settler: Settler
  readonly sender: Sender
  /** Shows in the network's status why a unit holds it up, or clears that with null. */
  readonly showError: (reason: string | null, unit: Unit) => void
}

export const makeFailedUnits = ({ sink, isDurable, settler, sender, showError }: FailedUnitsOptions) => {
  let hasUnstoredFailedRetraction = false

  const logDeadLetter = (unit: Unit, reason: string) => {
    const attempts = counted(storedAttemptsOf(unit) + unit.attempts, "attempt")
    return Effect.logError(`${nameOf(unit)} is dead after ${attempts}, kept as a dead letter: ${reason}`).pipe(
      annotateWithUnit(sink, unit),
    )
  }

  /**
   * Turns the matches that the sink blames for a failure into dead letters, and leaves the others as the next unit.
   * Returns false if it blames none of this unit.
   */
  const dropBlamed = Effect.fnUntraced(function* (run: Run, unit: Unit, { failure }: Dead) {
    if (failure?._tag !== "Permanent" || failure.matches === undefined) return false
    const reasons = new Map(failure.matches.map(({ id, reason }) => [id, reasonOf(new Permanent({ reason }))]))
    const { blamed, others } = Object.groupBy(unit.items, ({ row }) => (reasons.has(row.matchId) ? "blamed" : "others"))
    if (blamed === undefined) return false

    const blamedUnit = partOf(unit, blamed)
    run.split(others === undefined ? [blamedUnit] : [blamedUnit, partOf(unit, others)])
    showError(null, unit)
    yield* run.finish(({ matchId }) => ({ reason: reasons.get(matchId)!, cause: "permanent" }))
    yield* logDeadLetter(blamedUnit, reasons.get(blamed[0]!.row.matchId)!)
    // The dead letters must be stored before the others are stored as a new digest. Otherwise a restart could find the
    // rows of two digests interleaved, and cut the new one in two at the end of a page.
    yield* settler.written
    return true
  })

  /** Handles the next unit of a run, whose attempts have ended with `dead`. */
  const handle = Effect.fnUntraced(function* (
    run: Run,
    unit: Unit,
    dead: Dead,
    runtime: SinkRuntime,
  ): Effect.fn.Return<AfterFailure> {
    const isTransient = dead.cause === "transient"
    if (isTransient && isRetraction(unit)) hasUnstoredFailedRetraction = true

    if (isDurable && isGone(dead)) {
      yield* sender.pauseIfGone(dead, runtime)
      return "start over"
    }
    if (dead.failure?._tag === "TooLarge" && unit.items.length > 1) {
      run.split(halvesOf(unit))
      return "start over"
    }
    if (yield* dropBlamed(run, unit, dead)) return "start over"

    // If this unit has used up its retries, the units behind it are waiting for a failing sink.
    const isSinkHoldingUp = isTransient && run.hasUnitsAfterNext
    showError(isSinkHoldingUp ? dead.reason : null, unit)
    yield* run.finish((row) => (isAboutReceiver(dead) ? withAutoReplay(dead, row, runtime) : dead))
    if (dead !== SINK_DOWN) yield* logDeadLetter(unit, dead.reason)
    yield* sender.pauseIfGone(dead, runtime)
    return isGone(dead) ? "start over" : "next unit"
  })

  /**
   * Waits until the retractions that have used up their retries are stored as dead letters; null if they are. The sender
   * resends those before later matches, but it finds them only in the database.
   */
  const untilRetractionsStored = (): Effect.Effect<void> | null => {
    if (!hasUnstoredFailedRetraction) return null
    return Effect.map(settler.written, () => {
      hasUnstoredFailedRetraction = false
    })
  }

  return { handle, untilRetractionsStored }
}
