/* Drizzle, Kysely and Prisma run a query only when it is awaited or executed, so a forgotten one would lose its write. */
import { RUN_HAS_ENDED } from "./revocable.ts"

/** Counts the writes that an action has built, but not run. */
export class LazyWrites {
  #pending = 0

  noteBuilt(): void {
    this.#pending++
  }

  /** Counts each call of these methods as a write that is built. */
  countCalls(tx: unknown, methods: ReadonlyArray<string>): void {
    const builders = tx as Record<string, (table: unknown) => unknown>
    for (const name of methods) {
      const build = builders[name]!
      builders[name] = (table) => {
        this.noteBuilt()
        return build.call(tx, table)
      }
    }
  }

  noteRun(writes: number): void {
    this.#pending = Math.max(0, this.#pending - writes)
  }

  refusePending(remedy: string): void {
    if (this.#pending > 0) throw new Error(`the action built an insert, update or delete that never ran; ${remedy}`)
  }
}

const KYSELY_WRITES = new Set(["InsertQueryNode", "UpdateQueryNode", "DeleteQueryNode", "MergeQueryNode"])

/** Runs `work` in a transaction of Kysely, and fails if it leaves a write unexecuted. */
export const refusingLazyKysely = async <Tx>(tx: Tx, work: (tx: Tx) => Promise<void>): Promise<void> => {
  const writes = new LazyWrites()
  let hasEnded = false
  const counting = (tx as { withPlugin(plugin: object): Tx }).withPlugin({
    transformQuery: ({ node }: { node: { kind: string } }) => {
      // Older versions of Kysely would send the query after the rollback, where it commits by itself.
      if (hasEnded) throw new Error(RUN_HAS_ENDED)
      if (KYSELY_WRITES.has(node.kind)) writes.noteRun(1)
      return node
    },
    transformResult: async ({ result }: { result: unknown }) => result,
  })
  writes.countCalls(counting, ["insertInto", "updateTable", "deleteFrom", "mergeInto"])
  await work(counting).finally(() => (hasEnded = true))
  writes.refusePending("end each query with .execute(), and await it")
}

const PRISMA_WRITE = /^((create|update|upsert|delete)(Many(AndReturn)?)?|\$executeRaw(Unsafe)?)$/

/** Makes Prisma's client, or one of its models, count each write until its promise is first used. */
const countingPrisma = <A extends object>(client: A, writes: LazyWrites): A =>
  new Proxy(client, {
    get: (target, name) => {
      const member: any = Reflect.get(target, name)
      if (typeof member?.deleteMany === "function") return countingPrisma(member, writes)
      if (typeof member !== "function" || !PRISMA_WRITE.test(String(name))) return member
      return (...args: Array<unknown>) => {
        const query = member.apply(target, args)
        if (query?.[Symbol.toStringTag] !== "PrismaPromise") return query
        writes.noteBuilt()
        let isUsed = false
        return new Proxy(query, {
          get: (promise, key) => {
            if (!isUsed) writes.noteRun(1)
            isUsed = true
            return Reflect.get(promise, key)
          },
        })
      }
    },
  })

/** Runs `work` in a transaction of Prisma, and fails if it leaves a write unawaited. */
export const refusingLazyPrisma = async <Tx extends object>(tx: Tx, work: (tx: Tx) => Promise<void>): Promise<void> => {
  const writes = new LazyWrites()
  await work(countingPrisma(tx, writes))
  writes.refusePending("await each query")
}
