import { Effect, Exit, Schedule, type Scope } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { makeGroupCommit, type Queued } from "../../storage/group-commit.ts"
import { callWithin } from "./async-context.ts"
import type { StoreFailed } from "./error.ts"
import { storeFailed } from "./failure.ts"
import type { Session, Sessions } from "./session.ts"

/** The most writes per transaction. */
const GROUP = 32

/** How long a transaction accepts more writes, in ms. It is short on SQLite, where a writer blocks all others. */
const GROUP_MS = { sqlite: 10, postgres: 50 }

/** A kind of write whose items share statements within a transaction. */
export interface Kind<Item> {
  readonly operation: string
  /**
   * Checks the items before any is written, and returns those to refuse, with their errors. It must lock the rows that
   * it checks.
   */
  readonly check?: (session: Session, items: ReadonlyArray<Item>) => Promise<ReadonlyMap<Item, unknown>>
  readonly each: (session: Session, item: Item) => Promise<void>
  readonly canCombine: (item: Item) => boolean
  /** Writes several items at once, instead of `each`. If it throws, it is rolled back and `each` runs for all of them. */
  readonly combined: (session: Session, items: ReadonlyArray<Item>) => Promise<void>
  /** Runs last, with the successful items. If it throws, the whole transaction rolls back. */
  readonly finish?: (session: Session, items: ReadonlyArray<Item>) => Promise<void>
}

export interface Transactions {
  /** Runs reads outside a transaction. */
  readonly read: <A>(operation: string, work: (session: Session) => Promise<A>) => Effect.Effect<A, StoreFailed>
  /**
   * Runs `work` once in the next shared transaction, and returns after the commit. Each write has a savepoint, so a
   * failure rolls back only its own changes.
   */
  readonly write: <A>(operation: string, work: (session: Session) => Promise<A>) => Effect.Effect<A, StoreFailed>
  /** Writes one item of a `Kind` in the next shared transaction, and returns after the commit. */
  readonly writeOf: <Item>(kind: Kind<Item>, item: Item) => Effect.Effect<void, StoreFailed>
}

interface Write {
  readonly operation: string
  readonly work: (session: Session) => Promise<unknown>
  /** Null for a plain write, which has no `item` either. */
  readonly kind: Kind<any> | null
  readonly item: unknown
}

/** The results of the first writes, or the error that rolled them all back. */
type Attempt =
  | { readonly committed: true; readonly exits: ReadonlyArray<Exit.Exit<unknown, StoreFailed>> }
  | { readonly committed: false; readonly tried: number; readonly cause: unknown }

/** A combined write without a savepoint has failed, so its transaction must start again. */
class CombinedWriteFailed extends Error {}

const whileLocked = backoffSchedule(1, 40).pipe(Schedule.jittered, Schedule.upTo({ duration: "5 seconds" }))

/** Starts a group-commit queue for a store, until the scope closes. */
export const makeTransactions = Effect.fnUntraced(function* (
  store: string,
  database: "sqlite" | "postgres",
  sessions: Sessions,
): Effect.fn.Return<Transactions, never, Scope.Scope> {
  const failed = ({ operation }: Write, cause: unknown) => Exit.fail(storeFailed(store, operation, cause))

  const inSavepoint = async (session: Session, write: Write, name: string) => {
    try {
      // Statements run in the order they are sent, so the work can start while the savepoint is in flight.
      const [, answer] = await Promise.all([session.run(`savepoint ${name}`), write.work(session)])
      return Exit.succeed(answer)
    } catch (cause) {
      await session.run(`rollback to savepoint ${name}`)
      return failed(write, cause)
    }
  }

  const runGroup = async (
    session: Session,
    writes: ReadonlyArray<Queued<Write>>,
    onTry: () => void,
    { mayCombine }: { readonly mayCombine: boolean },
  ) => {
    const until = performance.now() + GROUP_MS[database]
    const kinds = Map.groupBy(
      writes.filter(({ write, abandoned }) => write.kind !== null && !abandoned).map(({ write }) => write),
      ({ kind }) => kind!,
    )
    const refused = new Map<unknown, unknown>()
    for (const [kind, own] of kinds) {
      const items = own.map(({ item }) => item)
      for (const [item, cause] of (await kind.check?.(session, items)) ?? []) refused.set(item, cause)
    }
    const exits: Array<Exit.Exit<unknown, StoreFailed>> = []
    const done = new Set<Write>()
    let savepoints = 0
    for (const [kind, own] of kinds) {
      const together = own.filter(({ item }) => !refused.has(item) && kind.canCombine(item))
      if (together.length < 2 || !mayCombine) continue
      const items = together.map(({ item }) => item)
      const combined = { ...together[0]!, work: () => kind.combined(session, items) }
      // If it is the transaction's only write, the rare second transaction costs less than a savepoint's two round trips.
      const exit =
        database === "postgres" && together.length === writes.length
          ? await combined.work().then(Exit.succeed, () => Promise.reject(new CombinedWriteFailed()))
          : await inSavepoint(session, combined, `work_${savepoints++}`)
      if (Exit.isSuccess(exit)) for (const write of together) done.add(write)
    }
    // The results must cover everything that is written already, however long that takes.
    const least = writes.findLastIndex(({ write }) => done.has(write)) + 1
    for (const { write, abandoned } of writes) {
      onTry()
      if (abandoned || done.has(write)) exits.push(Exit.void)
      else if (refused.has(write.item)) exits.push(failed(write, refused.get(write.item)))
      else {
        // A single write needs no savepoint.
        const alone = writes.length === 1
        const exit = alone
          ? Exit.succeed(await write.work(session))
          : await inSavepoint(session, write, `work_${savepoints++}`)
        if (Exit.isSuccess(exit)) done.add(write)
        exits.push(exit)
      }
      if (exits.length >= least && performance.now() >= until) break
    }
    // Releasing the first savepoint also releases the nested ones. Otherwise `finish` would update rows in a
    // subtransaction that the outer transaction has locked.
    if (savepoints > 0) await session.run("release savepoint work_0")
    for (const [kind, own] of kinds) {
      const items = own.filter((write) => done.has(write)).map(({ item }) => item)
      if (items.length > 0) await kind.finish?.(session, items)
    }
    return exits
  }

  const attempt = async (writes: ReadonlyArray<Queued<Write>>, options = { mayCombine: true }): Promise<Attempt> => {
    let tried = 0
    try {
      const exits = await sessions.transaction((session) => runGroup(session, writes, () => tried++, options))
      return { committed: true, exits }
    } catch (cause) {
      if (cause instanceof CombinedWriteFailed) return attempt(writes, { mayCombine: false })
      return { committed: false, tried, cause }
    }
  }

  const commit = Effect.fnUntraced(function* (queued: ReadonlyArray<Queued<Write>>) {
    const group = queued.slice(0, GROUP)
    // The writer has the context of its first caller, which may be a run.
    const outcome = yield* Effect.promise(() => callWithin(undefined, () => attempt(group))).pipe(
      // An interrupt would leave the transaction open.
      Effect.uninterruptible,
      Effect.flatMap((done) => {
        if (done.committed || done.tried > 0) return Effect.succeed(done)
        const failed = storeFailed(store, group[0]!.write.operation, done.cause)
        return failed.failure === "locked" ? Effect.fail(failed) : Effect.succeed(done)
      }),
      Effect.retry(whileLocked),
      Effect.catch((cause) => Effect.succeed<Attempt>({ committed: false, tried: group.length, cause })),
    )
    if (outcome.committed) return { exits: outcome.exits }
    return { exits: group.slice(0, Math.max(outcome.tried, 1)).map(({ write }) => failed(write, outcome.cause)) }
  })

  const enqueue = yield* makeGroupCommit<Write, StoreFailed>({
    name: `the writer of event store ${store}`,
    commit,
    closedError: ({ operation }) => storeFailed(store, operation, new Error("the store is closed")),
    defectError: ({ operation }, defect) => storeFailed(store, operation, defect),
  })

  return {
    read: (operation, work) =>
      Effect.tryPromise({ try: () => work(sessions.any), catch: (cause) => storeFailed(store, operation, cause) }).pipe(
        // After an interrupt, a statement could still be running when the connections close.
        Effect.uninterruptible,
      ),
    write: (operation, work) => enqueue({ operation, work, kind: null, item: null }) as Effect.Effect<any, StoreFailed>,
    writeOf: (kind, item) =>
      Effect.asVoid(enqueue({ operation: kind.operation, work: (session) => kind.each(session, item), kind, item })),
  }
})
