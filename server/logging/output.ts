import { writeSync } from "node:fs"
import { Effect, Metric, type Scope } from "effect"
import { backoff } from "../../core/base/for-server.ts"
import { makeTrouble, Transient } from "../../core/plugin/for-server.ts"

/** The most bytes that may wait for a slow reader. */
const MAX_QUEUED_BYTES = 2 ** 20
/** Retries back off to this interval. A reader that takes nothing for so long counts as stalled. */
const LONGEST_RETRY_MS = 500
/** How long the end of the process waits for a slow reader. */
const CLOSE_WAIT = "500 millis"

const droppedLines = Metric.counter("blockwatcher_log_dropped_lines_total", {
  description: "Log lines that could not be written.",
  incremental: true,
})

export interface LogOutput {
  /** Writes a line, queues it for a slow reader, or drops and counts it. Never throws. */
  readonly write: (text: string) => void
  /** Writes a line that must not be dropped, and succeeds once all of it is written. */
  readonly deliver: (text: string) => Effect.Effect<void, Transient>
}

interface Line {
  readonly bytes: Buffer
  written: number
  /** Called with null once the line is written, or with the reason why it is given up. */
  readonly done: (failure: string | null) => void
}

const lineOf = (text: string, done: Line["done"]): Line => ({ bytes: Buffer.from(`${text}\n`), written: 0, done })

/**
 * Writes lines to a file or a non-blocking descriptor. A Node stream would buffer without limit, and ignores that a
 * write to a full disk was cut short.
 *
 * @param notice the line that reports dropped lines once writing works again
 */
export const makeLogOutput = Effect.fnUntraced(function* (
  descriptor: number,
  notice: (dropped: number, reason: string) => string,
): Effect.fn.Return<LogOutput, never, Scope.Scope> {
  const context = yield* Effect.context<never>()
  const setTrouble = yield* makeTrouble()
  const queue = new Set<Line>()
  let queuedBytes = 0
  let dropped = 0
  let dropReason = ""
  let retry: NodeJS.Timeout | undefined
  let failures = 0
  droppedLines.updateUnsafe(0, context)

  const add = (line: Line) => {
    queue.add(line)
    queuedBytes += line.bytes.length
  }

  const remove = (line: Line) => {
    if (queue.delete(line)) queuedBytes -= line.bytes.length
  }

  const countIfDropped: Line["done"] = (failure) => {
    if (failure === null) return
    dropped++
    dropReason = failure
    droppedLines.updateUnsafe(1, context)
  }

  const addNotice = () => {
    if (dropped === 0) return
    const count = dropped
    dropped = 0
    add(lineOf(notice(count, dropReason), (failure) => void (dropped += failure === null ? 0 : count)))
  }

  const failed = ({ code, message }: NodeJS.ErrnoException) => {
    const retryMs = backoff(1, LONGEST_RETRY_MS, failures + 1)
    if (code !== "EAGAIN") {
      setTrouble(code === "ENOSPC" || code === "EDQUOT" ? "log_disk_full" : "log_unwritable")
      for (const line of queue) {
        // A line that has begun is finished later, or the next one would be appended to its first half.
        if (line.written > 0) continue
        remove(line)
        line.done(message)
      }
    } else if (retryMs === LONGEST_RETRY_MS) setTrouble("log_unwritable")
    retry ??= setTimeout(() => {
      retry = undefined
      failures++
      flush()
    }, retryMs).unref()
  }

  const flush = () => {
    if (queue.size === 0) addNotice()
    for (const line of queue) {
      try {
        while (line.written < line.bytes.length) line.written += writeSync(descriptor, line.bytes, line.written)
      } catch (error) {
        return failed(error as NodeJS.ErrnoException)
      }
      failures = 0
      remove(line)
      if (queue.size === 0) addNotice()
      if (dropped === 0) setTrouble(null)
      line.done(null)
    }
  }

  const flushed = Effect.callback<void>((resume) => {
    flush()
    add({ bytes: Buffer.alloc(0), written: 0, done: () => resume(Effect.void) })
    flush()
  })
  yield* Effect.addFinalizer(() =>
    Effect.timeoutOption(Effect.interruptible(flushed), CLOSE_WAIT).pipe(Effect.map(() => clearTimeout(retry))),
  )

  return {
    write: (text) => {
      if (queuedBytes < MAX_QUEUED_BYTES) add(lineOf(text, countIfDropped))
      else countIfDropped("its reader did not keep up")
      flush()
    },
    // The sinks' concurrency limits how many of these are queued.
    deliver: (text) =>
      Effect.callback((resume) => {
        const line = lineOf(text, (failure) =>
          resume(
            failure === null
              ? Effect.void
              : Effect.fail(new Transient({ reason: `the log cannot be written: ${failure}` })),
          ),
        )
        add(line)
        flush()
        return Effect.sync(() => {
          if (line.written === 0) remove(line)
        })
      }),
  }
})
