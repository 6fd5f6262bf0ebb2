import { Effect, Exit, Schedule, type Scope } from "effect"
import { makeGroupCommit, type Queued } from "../../storage/group-commit.ts"
import { type StoreFailed, storeFailed } from "./error.ts"
import type { Session, Sessions } from "./session.ts"

/** The most works of one transaction. */
const GROUP = 32

/** How long a transaction takes more works, in ms: SQLite has one writer, for whom all others wait. */
const GROUP_MS = { sqlite: 10, postgres: 50 }

/** Works that share statements with the others of their kind in a transaction. */
export interface Kind<Item> {
  readonly operation: string
  /** Is asked first: those that are not to be done, and why. What it looked at must stay so until the end. */
  readonly check: (session: Session, items: ReadonlyArray<Item>) => Promise<ReadonlyMap<Item, unknown>>
  readonly each: (session: Session, item: Item) => Promise<void>
  /** Gets those that were done; what it throws takes back all of them. */
  readonly finish: (session: Session, items: ReadonlyArray<Item>) => Promise<void>
}

/** The transactions of a store. */
export interface Transactions {
  /** Runs reading statements, each by itself. */
  readonly read: <A>(operation: string, work: (session: Session) => Promise<A>) => Effect.Effect<A, StoreFailed>
  /**
   * Runs `work` once, in the next transaction, which several works share, each in a savepoint: what one throws takes back
   * its own writes alone. Answers when it is committed.
   */
  readonly write: <A>(operation: string, work: (session: Session) => Promise<A>) => Effect.Effect<A, StoreFailed>
  /** The same, with what a kind of works has in common. */
  readonly writeOf: <Item>(kind: Kind<Item>, item: Item) => Effect.Effect<void, StoreFailed>
}

/** A work on its way into a transaction. */
interface Write {
  readonly operation: string
  readonly work: (session: Session) => Promise<unknown>
  /** What it shares statements with, and what it is there; null if nothing. */
  readonly kind: Kind<any> | null
  readonly item: unknown
}

/** What came of a group: an exit for each of the first works, or the error that took all of them back. */
type Attempt =
  | { readonly committed: true; readonly exits: ReadonlyArray<Exit.Exit<unknown, StoreFailed>> }
  | { readonly committed: false; readonly tried: number; readonly cause: unknown }

const whileLocked = Schedule.min([Schedule.exponential("1 millis"), Schedule.spaced("40 millis")]).pipe(
  Schedule.jittered,
  Schedule.upTo({ duration: "5 seconds" }),
)

/**
 * Starts the writing of a store: a fiber that commits the works that wait together. When the scope closes, what is queued
 * is written first.
 */
export const makeTransactions = Effect.fnUntraced(function* (
  store: string,
  database: "sqlite" | "postgres",
  sessions: Sessions,
): Effect.fn.Return<Transactions, never, Scope.Scope> {
  const failed = ({ operation }: Write, cause: unknown) => Exit.fail(storeFailed(store, operation, cause))

  const inSavepoint = async (session: Session, write: Write, name: string) => {
    try {
      // While it is on its way the work finds out what it writes: statements are run in the order of their asking.
      const [, answer] = await Promise.all([session.run(`savepoint ${name}`), write.work(session)])
      return Exit.succeed(answer)
    } catch (cause) {
      await session.run(`rollback to savepoint ${name}`)
      return failed(write, cause)
    } finally {
      // On PostgreSQL all are released at once, which saves a round trip each.
      if (database === "sqlite") await session.run(`release savepoint ${name}`)
    }
  }

  const runGroup = async (session: Session, writes: ReadonlyArray<Queued<Write>>, onTry: () => void) => {
    const until = performance.now() + GROUP_MS[database]
    const kinds = Map.groupBy(
      writes.filter(({ write, abandoned }) => write.kind !== null && !abandoned).map(({ write }) => write),
      ({ kind }) => kind!,
    )
    const refused = new Map<unknown, unknown>()
    for (const [kind, own] of kinds) {
      const items = own.map(({ item }) => item)
      for (const [item, cause] of await kind.check(session, items)) refused.set(item, cause)
    }
    const exits: Array<Exit.Exit<unknown, StoreFailed>> = []
    const done = new Set<Write>()
    let savepoints = 0
    for (const { write, abandoned } of writes) {
      onTry()
      if (abandoned) exits.push(Exit.void)
      else if (refused.has(write.item)) exits.push(failed(write, refused.get(write.item)))
      else {
        // The transaction is taken back with its only work.
        const alone = writes.length === 1
        const exit = alone
          ? Exit.succeed(await write.work(session))
          : await inSavepoint(session, write, `work_${savepoints++}`)
        if (Exit.isSuccess(exit)) done.add(write)
        exits.push(exit)
      }
      if (performance.now() >= until) break
    }
    // With the first go those inside it. Else the rows that were locked before it would be changed from within it.
    if (database === "postgres" && savepoints > 0) await session.run("release savepoint work_0")
    for (const [kind, own] of kinds) {
      const items = own.filter((write) => done.has(write)).map(({ item }) => item)
      if (items.length > 0) await kind.finish(session, items)
    }
    return exits
  }

  const attempt = async (writes: ReadonlyArray<Queued<Write>>): Promise<Attempt> => {
    let tried = 0
    try {
      const exits = await sessions.transaction((session) => runGroup(session, writes, () => tried++))
      return { committed: true, exits }
    } catch (cause) {
      return { committed: false, tried, cause }
    }
  }

  const commit = Effect.fnUntraced(function* (queued: ReadonlyArray<Queued<Write>>) {
    const group = queued.slice(0, GROUP)
    const outcome = yield* Effect.promise(() => attempt(group)).pipe(
      // Left half way, the transaction would stay open on its connection.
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
        // Left half way, a statement would be under way when the connections are closed.
        Effect.uninterruptible,
      ),
    write: (operation, work) => enqueue({ operation, work, kind: null, item: null }) as Effect.Effect<any, StoreFailed>,
    writeOf: (kind, item) =>
      Effect.asVoid(enqueue({ operation: kind.operation, work: (session) => kind.each(session, item), kind, item })),
  }
})
