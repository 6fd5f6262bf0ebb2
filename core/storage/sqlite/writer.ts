import { Effect, Exit, type Scope } from "effect"
import { NotOwner, StorageError, writerErrors } from "../error.ts"
import { type GroupResult, makeGroupCommit, type Queued } from "../group-commit.ts"
import type { Owner } from "../storage.ts"
import type { Connection } from "./connection.ts"
import { classify } from "./error.ts"
import type { NetworkRow } from "../network-row.ts"
import { type Group, makeGroups } from "./group.ts"
import { makeWalThread } from "./wal-thread.ts"

const GROUP_MS = 5

/**
 * The operations that cost less than a commit of their own would. They may still join a group for `OVERTIME_MS` when
 * its time is up.
 */
const SHORT_OPERATIONS = new Set(["settle", "checkpoint"])
const OVERTIME_MS = 2

interface Command {
  readonly operation: string
  readonly run: (group: Group) => Exit.Exit<any, NotOwner>
}

export interface Writer {
  /** Runs `work` in the next group and returns after the commit. It may be retried, so it must only change rows. */
  readonly write: <A>(operation: string, work: (group: Group) => A) => Effect.Effect<A, StorageError>
  /** Runs `work` in the next group and returns after the commit. It fails unless `owner` still owns the network. */
  readonly writeAs: <A>(
    operation: string,
    owner: Owner,
    work: (group: Group, network: NetworkRow) => A,
  ) => Effect.Effect<A, StorageError | NotOwner>
}

/** Yields the first commands, for as long as the caller gets through them in the time of one group. */
function* inTime(queued: ReadonlyArray<Queued<Command>>): Iterable<Queued<Command>> {
  let next = 0
  let until = performance.now() + GROUP_MS
  const hasTime = () => next < queued.length && performance.now() < until
  do yield queued[next++]!
  while (hasTime())
  until = performance.now() + OVERTIME_MS
  while (hasTime() && SHORT_OPERATIONS.has(queued[next]!.write.operation)) yield queued[next++]!
}

/**
 * Starts the writer. Each transaction commits as many queued commands as fit in about 5 ms.
 *
 * @param onEvents is called after a commit that wrote events for actions
 */
export const makeWriter = Effect.fn("Storage.writer")(function* (
  connection: Connection,
  onEvents: () => void,
): Effect.fn.Return<Writer, never, Scope.Scope> {
  const { native } = connection
  const groups = makeGroups(native)
  const onCommit = yield* makeWalThread(native)
  const begin = native.prepare("BEGIN IMMEDIATE")
  const commit = native.prepare("COMMIT")
  const rollback = native.prepare("ROLLBACK")

  const attempt = (queued: ReadonlyArray<Queued<Command>>): GroupResult<StorageError | NotOwner> => {
    begin.run()
    const exits: Array<Exit.Exit<any, NotOwner>> = []
    let tried = 0
    try {
      const group = groups()
      for (const { write, abandoned } of inTime(queued)) {
        tried++
        exits.push(abandoned ? Exit.void : write.run(group))
      }
      group.flush()
      commit.run()
      onCommit()
      if (group.wroteEvents) onEvents()
      return { exits }
    } catch (cause) {
      if (native.inTransaction) rollback.run()
      // Groups seldom fail, so they use no savepoints.
      if (tried > 1) return { retryAlone: tried }
      const { operation } = queued[0]!.write
      const error = classify(operation, cause)
      const failure =
        error instanceof StorageError
          ? error
          : new StorageError({ operation, reason: error.reason, retryable: true, cause })
      return { exits: [Exit.fail(failure)] }
    }
  }

  const submit = yield* makeGroupCommit<Command, StorageError | NotOwner>({
    name: "the storage writer",
    commit: (queued) =>
      connection
        .run(queued[0]!.write.operation, () => attempt(queued))
        .pipe(Effect.catch((error) => Effect.succeed({ exits: queued.map(() => Exit.fail(error)) }))),
    ...writerErrors,
  })

  return {
    write: (operation, work) =>
      submit({ operation, run: (group) => Exit.succeed(work(group)) }) as Effect.Effect<any, StorageError>,
    writeAs: (operation, owner, work) =>
      submit({
        operation,
        run: (group) => {
          const network = group.network(owner.network)
          return network === undefined || network.epoch !== owner.epoch
            ? Exit.fail(new NotOwner({ network: owner.network }))
            : Exit.succeed(work(group, network))
        },
      }) as Effect.Effect<any, StorageError | NotOwner>,
  }
})
