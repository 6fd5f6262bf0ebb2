import { Effect, Random } from "effect"
import { reasonOf, retryAfterOf } from "../../flow/delivery/attempts.ts"
import { Senders } from "../../flow/delivery/senders.ts"
import { textOf } from "../../model/condition.ts"
import { type Cursor, formatCursor } from "../../model/cursor.ts"
import { defaultRetry, retryDelayMs } from "../../model/policy.ts"
import type { ResetEvent } from "../../model/sink-event.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import type { SourceRecord } from "../../plugin/contract/source.ts"
import { RESET_RECORD, RESTORED_RECORD } from "../../storage/generation.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/** Whether a record is the runtime's note of a restore or a reset. Such records are hidden from the source. */
export const isRestoreRecord = ({ key }: SourceRecord): boolean => key === RESTORED_RECORD || key === RESET_RECORD

export const needsReset = (records: ReadonlyArray<SourceRecord>): boolean =>
  records.some(({ key }) => key === RESTORED_RECORD) && !records.some(({ key }) => key === RESET_RECORD)

/**
 * Sends a reset to one sink, and retries until the sink accepts it or no longer wants resets. A reset never becomes a
 * dead letter: replayed later, it would make the receiver forget canonical matches.
 */
const resetSink = Effect.fnUntraced(function* (sink: string, event: ResetEvent) {
  const { sinks } = yield* SupervisedNetwork
  const { status, sinkHandle } = yield* OwnedNetwork
  const sender = (yield* Senders).of(sink)
  yield* Effect.addFinalizer(() => Effect.sync(() => status.refusedResets.delete(sink)))
  for (let attempt = 1; sinks.get(sink)?.definition.resets === true; attempt++) {
    const { changed, runtime } = sinkHandle(sink)
    const failure = yield* sender.reset(event, attempt)
    if (failure === null)
      return yield* Effect.logInfo(
        `sink ${sink} accepted the reset, which undoes its matches after block ${formatCursor(event.after)}`,
      )
    const detail = reasonOf(failure)
    status.refusedResets.set(sink, detail)
    if (attempt === 1) yield* Effect.logWarning(`the network ${textOf({ code: "reset_refused", sink, detail })}`)
    const delayMs = retryDelayMs(runtime?.retry ?? defaultRetry, attempt, yield* Random.next, retryAfterOf(failure))
    yield* Effect.timeoutOption(changed, delayMs)
  }
}, Effect.scoped)

/**
 * Tells the sinks of a restored network to forget the matches after the cursor at which its source is about to resume.
 * The source must wait for this, so that no later match can arrive first.
 */
export const sendResets = Effect.fnUntraced(function* (after: Cursor) {
  const { sinks } = yield* SupervisedNetwork
  const { network, owner, storage, status } = yield* OwnedNetwork
  // Any sink may have had a monitor of this network after the backup.
  yield* Effect.forEach(sinks.all(), ({ definition }) => resetSink(definition.id, { type: "reset", network, after }), {
    concurrency: "unbounded",
  })
  status.source = null
  // A rollback to before this cursor removes the record, and so causes another reset. That is needed, because the lost
  // database may have delivered matches of other forks there too.
  const records = [{ key: RESET_RECORD, value: "", cursor: after }]
  yield* storage.changeStart(owner, { moveTo: null, records, forget: [] })
})
