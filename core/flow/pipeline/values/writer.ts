import { Cause, Effect, Exit } from "effect"
import { errorText } from "../../../base/error-text.ts"
import { Storage } from "../../../storage/storage.ts"
import { OwnedNetwork } from "../../ownership/owned-network.ts"
import { NetworkMonitors } from "../monitors.ts"
import type { ValueBuffer } from "./buffer.ts"

/** How many monitors have their values written in one interval. The others wait for their turn. */
const PACE = { monitors: 200, ms: 1_000 }

export interface ValueWriter {
  readonly run: Effect.Effect<never>
  /** Stores what is left, but does not wait long for the database. Call it after `run` has ended. */
  readonly flush: Effect.Effect<void>
}

/** Stores values beside the pipeline, which neither waits for that nor fails with it. */
export const makeValueWriter = Effect.fnUntraced(function* (
  buffer: ValueBuffer,
): Effect.fn.Return<ValueWriter, never, Storage | OwnedNetwork | NetworkMonitors> {
  const storage = yield* Storage
  const { network, owner } = yield* OwnedNetwork
  const { currentOf } = yield* NetworkMonitors
  let isFailing = false

  const store = Effect.fnUntraced(function* (limit: number) {
    const taken = buffer
      .take(limit)
      .filter(({ monitor }) => currentOf(monitor.id)?.plotted?.revision === monitor.plotted!.revision)
    if (taken.length === 0) return
    const parts = taken.map(({ monitor: { id, plotted }, history }) => ({
      monitor: id,
      revision: plotted!.revision,
      history,
    }))
    const grown = yield* Effect.onExit(storage.addValues(owner, parts), (exit) =>
      Effect.sync(() => buffer.putBack(Exit.isFailure(exit) ? taken : [])),
    )
    for (const { monitor, revision } of parts.filter((part) => grown.includes(part.monitor))) {
      const history = yield* storage.monitorValues(network, monitor, revision)
      yield* storage.replaceValues(owner, { monitor, revision, history })
    }
    isFailing = false
  })

  const warn = (cause: Cause.Cause<unknown>) => {
    if (isFailing) return Effect.void
    isFailing = true
    return Effect.logWarning(`values for plots were not stored; matching continues: ${errorText(Cause.squash(cause))}`)
  }

  return {
    run: buffer.filled.await.pipe(
      Effect.andThen(Effect.catchCause(store(PACE.monitors), warn)),
      Effect.andThen(Effect.sleep(PACE.ms)),
      Effect.forever,
    ),
    flush: Effect.suspend(() =>
      buffer.filled.isOpen()
        ? store(Infinity).pipe(Effect.catchCause(warn), Effect.timeoutOption(2 * PACE.ms), Effect.asVoid)
        : Effect.void,
    ),
  }
})
