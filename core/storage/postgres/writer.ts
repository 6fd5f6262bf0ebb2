import { Effect, Exit, Schema, type Scope, Semaphore } from "effect"
import { type Held, NotOwner, StorageError, writerErrors } from "../error.ts"
import { type GroupResult, makeGroupCommit, type Queued } from "../group-commit.ts"
import type { Owner } from "../storage.ts"
import type { CommitStamps } from "./commit-stamps.ts"
import type { Connection, Session } from "./connection.ts"
import { classify, isConflict, QueryFailed } from "./error.ts"
import { beginGroup, commitGroup, type Group } from "./group.ts"
import type { Numbers } from "./queries/numbers.ts"

const GROUP_MS = 20
/** How many networks are written to at the same time. */
const WRITING = 6
const CONFLICTS = 5

type Refused = NotOwner | Held
type Work<A> = (group: Group) => Effect.Effect<A, QueryFailed>

interface Command {
  readonly operation: string
  /** Whether to create the network's row if it is missing. */
  readonly createsRow: boolean
  /** Whether the caller may retry when it is unknown whether the write was stored. */
  readonly repeatable: boolean
  readonly run: (group: Group | undefined) => Effect.Effect<Exit.Exit<any, Refused>, QueryFailed>
}

/** A group's transaction failed. */
class GroupFailed extends Schema.TaggedError<GroupFailed>()("GroupFailed", {
  while: Schema.Literals(["connecting", "locking", "writing", "committing"]),
  /** How many commands, counted from the first, were involved. */
  tried: Schema.Int,
  cause: QueryFailed,
}) {}

/** Tags a failure with the phase of the transaction. */
const failing =
  (during: GroupFailed["while"], tried: number) =>
  <A, R>(step: Effect.Effect<A, QueryFailed, R>): Effect.Effect<A, GroupFailed, R> =>
    Effect.mapError(step, (cause) => new GroupFailed({ while: during, tried, cause }))

export interface Writer {
  /** Runs `work` in the network's next group, if `owner` still owns it. Returns after the commit. */
  readonly writeAs: <A>(
    operation: string,
    owner: Owner,
    work: Work<A>,
    options?: { readonly repeatable: boolean },
  ) => Effect.Effect<A, StorageError | NotOwner>
  /** Runs `work` without checking the owner. Creates the network's row if it is missing. */
  readonly write: <A, E extends Refused>(
    operation: string,
    network: string,
    work: Work<Exit.Exit<A, E>>,
  ) => Effect.Effect<A, StorageError | E>
}

/**
 * Starts the writer. The queued commands of a network share a transaction of up to about 20 ms, which locks the
 * network's row. A lock on one network does not block the others.
 *
 * @param grew is called with the newest position after a commit that wrote feed items
 * @param onEvents is called after a commit that wrote events for actions
 */
export const makeWriter = Effect.fn("Storage.writer")(function* (
  connection: Connection,
  numbers: Numbers,
  stamps: CommitStamps,
  grew: (feed: { readonly network: string; readonly position: number }) => void,
  onEvents: () => void,
): Effect.fn.Return<Writer, never, Scope.Scope> {
  const permits = Semaphore.makeUnsafe(WRITING)

  const attempt = Effect.fnUntraced(function* (
    network: string,
    commands: ReadonlyArray<Queued<Command>>,
    session: Session,
  ) {
    const make = commands.some(({ write }) => write.createsRow)
    const group = yield* beginGroup(session, numbers, network, make).pipe(failing("locking", commands.length))
    const before = group?.network.feedPosition
    const committed = group?.network.committed ?? null
    const exits: Array<Exit.Exit<any, Refused>> = []
    const until = performance.now() + GROUP_MS
    // Commands that arrive meanwhile join the group, unless they need a row that this transaction did not create.
    for (const command of commands) {
      if (command.write.createsRow && group === undefined) break
      if (command.abandoned && !command.begun) {
        exits.push(Exit.void)
      } else {
        command.begun = true
        exits.push(yield* command.write.run(group).pipe(failing("writing", exits.length + 1)))
      }
      if (performance.now() >= until) break
    }
    // The loss of a renewal alone is not worth a new generation.
    const matters = exits.some((exit, i) => {
      const { begun, write } = commands[i]!
      return begun && Exit.isSuccess(exit) && write.operation !== "renew"
    })
    const stamp = matters ? stamps.ofNetwork(group!.network, committed) : null
    yield* commitGroup(session, group?.network, stamp).pipe(failing("committing", exits.length))
    if (group?.wroteEvents === true) onEvents()
    const position = group?.network.feedPosition
    if (position !== undefined && position !== before) grew({ network, position })
    return exits
  })

  const commit = (network: string, commands: ReadonlyArray<Queued<Command>>) =>
    connection.session.pipe(
      failing("connecting", commands.length),
      Effect.flatMap((session) => attempt(network, commands, session)),
      Effect.scoped,
      Effect.retry({ times: CONFLICTS, while: ({ cause }) => isConflict(cause) }),
    )

  const toStorageError = ({ operation, repeatable }: Command, failed: GroupFailed): StorageError => {
    if (failed.while === "committing" && failed.cause.lost) {
      const reason = `${failed.cause.reason}; it is not known whether the write was stored`
      return new StorageError({ operation, reason, retryable: repeatable, cause: failed.cause })
    }
    if (failed.while !== "connecting") return classify(operation, failed.cause)
    return new StorageError({ operation, reason: failed.cause.reason, retryable: true, cause: failed.cause })
  }

  const afterFailure = (commands: ReadonlyArray<Queued<Command>>, failed: GroupFailed): GroupResult<StorageError> => {
    const affectsAll = failed.while === "connecting" || failed.while === "locking" || failed.cause.lost
    if (failed.tried > 1 && !affectsAll) return { retryAlone: failed.tried }
    return { exits: commands.slice(0, failed.tried).map(({ write }) => Exit.fail(toStorageError(write, failed))) }
  }

  const enqueue = yield* makeGroupCommit<Command, StorageError | Refused>({
    name: "the storage writer",
    commit: (commands, network) =>
      permits
        .withPermit(Effect.suspend(() => commit(network, commands)))
        .pipe(
          Effect.match({ onSuccess: (exits) => ({ exits }), onFailure: (failed) => afterFailure(commands, failed) }),
        ),
    ...writerErrors,
  })

  return {
    write: (operation, network, work) =>
      enqueue(
        {
          operation,
          createsRow: true,
          repeatable: true,
          run: (group) => work(group!),
        },
        network,
      ) as Effect.Effect<any, any>,
    writeAs: (operation, owner, work, { repeatable } = { repeatable: true }) =>
      enqueue(
        {
          operation,
          createsRow: false,
          repeatable,
          run: (group) =>
            group === undefined || group.network.epoch !== owner.epoch
              ? Effect.succeed(Exit.fail(new NotOwner({ network: owner.network })))
              : Effect.map(work(group), Exit.succeed),
        },
        owner.network,
      ) as Effect.Effect<any, StorageError | NotOwner>,
  }
})
