import { Deferred, Effect, Exit, FiberSet, Latch, type Scope } from "effect"

/** The most writes that may be queued. Further callers wait until half of them are done. */
const CAPACITY = 1024

/** A write that waits for its commit. */
export interface Queued<W> {
  readonly write: W
  /** Its caller was interrupted. Skip it unless it has begun. */
  readonly abandoned: boolean
  /** Set this to make an interrupted caller wait for the result, so that its next read cannot miss the write. */
  begun: boolean
}

/** The result of one transaction. It covers at least the first write. */
export type GroupResult<E> =
  /** The results of the first writes. The others stay queued. */
  | { readonly exits: ReadonlyArray<Exit.Exit<unknown, E>> }
  /** This many writes were rolled back together. Each is retried alone, so that only the faulty one fails. */
  | { readonly retryAlone: number }

interface Entry<W, E> extends Queued<W> {
  abandoned: boolean
  readonly done: Deferred.Deferred<unknown, E>
}

/**
 * Starts a group-commit queue. Returns the function that enqueues a write and waits for its result.
 *
 * Writes with the same key commit in order and share transactions. Different keys do not wait for each other. Closing the
 * scope commits the queued writes first.
 */
export const makeGroupCommit = Effect.fnUntraced(function* <W, E>(options: {
  /** Names the writer in logs. */
  readonly name: string
  /** Runs the first writes of `queued` in one transaction. New writes are appended to the array meanwhile. */
  readonly commit: (queued: ReadonlyArray<Queued<W>>, key: string) => Effect.Effect<GroupResult<E>>
  readonly closedError: (write: W) => E
  readonly defectError: (write: W, defect: unknown) => E
}): Effect.fn.Return<(write: W, key?: string) => Effect.Effect<unknown, E>, never, Scope.Scope> {
  const queues = new Map<string, Array<Entry<W, E>>>()
  // A counter and a latch cost less per write than a semaphore.
  let size = 0
  const hasCapacity = Latch.makeUnsafe(true)
  const writers = yield* FiberSet.make<void>()
  const fork = yield* FiberSet.runtime(writers)()
  let closed = false

  // Added after the fiber set, so it runs before the writers are interrupted.
  yield* Effect.addFinalizer(() =>
    Effect.suspend(() => {
      closed = true
      return FiberSet.awaitEmpty(writers)
    }),
  )

  const commit = (group: ReadonlyArray<Queued<W>>, key: string): Effect.Effect<GroupResult<E>> =>
    Effect.suspend(() => options.commit(group, key)).pipe(
      Effect.catchDefect((defect) =>
        Effect.as(Effect.logError(`${options.name} failed unexpectedly and continues with the next write`, defect), {
          exits: group.map(({ write }) => Exit.fail(options.defectError(write, defect))),
        }),
      ),
    )

  const commitQueue = Effect.fnUntraced(function* (queue: Array<Entry<W, E>>, key: string) {
    // Do not start on the stack of the first caller.
    yield* Effect.yieldNow
    let alone = 0
    while (queue.length > 0) {
      // Let other fibers add their writes: a commit costs far more than a yield.
      if (alone === 0) yield* Effect.yieldNow
      const result = yield* commit(alone === 0 ? queue : queue.slice(0, 1), key)
      if ("retryAlone" in result) {
        alone = result.retryAlone
        continue
      }
      if (alone > 0) alone--
      size -= result.exits.length
      queue.splice(0, result.exits.length).forEach(({ done }, i) => Deferred.doneUnsafe(done, result.exits[i]!))
      if (size <= CAPACITY / 2) hasCapacity.openUnsafe()
    }
    queues.delete(key)
  })

  const enqueue = (entry: Entry<W, E>, key: string): void => {
    const queue = queues.get(key) ?? []
    queue.push(entry)
    if (++size >= CAPACITY) hasCapacity.closeUnsafe()
    if (queues.has(key)) return
    queues.set(key, queue)
    fork(commitQueue(queue, key))
  }

  const submit = (entry: Entry<W, E>, key: string): Effect.Effect<unknown, E> =>
    Effect.suspend(() => {
      if (closed) return Effect.fail(options.closedError(entry.write))
      if (!hasCapacity.isOpen()) return Effect.andThen(hasCapacity.await, submit(entry, key))
      enqueue(entry, key)
      return Deferred.await(entry.done)
    })

  return (write, key = "") =>
    Effect.suspend(() => {
      const entry: Entry<W, E> = { write, done: Deferred.makeUnsafe(), abandoned: false, begun: false }
      // Install the handler before the write is queued: the fiber can be interrupted between any two operations.
      return Effect.onInterrupt(submit(entry, key), () => {
        entry.abandoned = true
        return entry.begun ? Effect.asVoid(Effect.exit(Deferred.await(entry.done))) : Effect.void
      })
    })
})
