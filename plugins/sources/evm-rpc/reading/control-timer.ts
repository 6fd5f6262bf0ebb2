import { Cause, Effect } from "effect"
import { makeStallTimeout } from "../../../../core/plugin/index.ts"

/** How long a patient search waits for an answer, which includes its wait for spare requests. At 90 s the inspection would fail. */
const PATIENCE_MS = 80_000

/**
 * Limits the time of one inspection's search for controllers, and records why that search is unfinished.
 *
 * A first inspection stops when its time is up, because all monitors of the address wait for it. Later inspections are
 * patient: they stop only if no answer comes for a long time. So a search that needs 50 s of a slow node ends after 35 s at
 * first, and is completed by the next inspection.
 */
export class ControlTimer {
  readonly isPatient: boolean
  /** The first reason for which controllers may be missing, if another try can find them. */
  unfinished: string | undefined

  constructor(isPatient: boolean) {
    this.isPatient = isPatient
  }

  limit<A, E, R>(
    search: Effect.Effect<A, E, R>,
    ms: number,
    patientMs = PATIENCE_MS,
  ): Effect.Effect<A, E | Cause.TimeoutError, R> {
    const stop = () => {
      this.unfinished ??= "the nodes were too slow"
      return new Cause.TimeoutError(this.unfinished)
    }
    if (this.isPatient) return makeStallTimeout(patientMs, stop)(search)
    return Effect.timeoutOrElse(search, { duration: ms, orElse: () => Effect.fail(stop()) })
  }
}
