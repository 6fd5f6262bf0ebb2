import { Effect, Layer } from "effect"
import { Storage } from "../storage/storage.ts"

const RUNNING = Symbol.for("blockwatcher/running-databases")

/** The database of each runtime in this process. It is global, because a tool that reloads modules may reload this one. */
const running = ((globalThis as { [RUNNING]?: Array<string> })[RUNNING] ??= [])

/** Warns if another runtime of this process uses the database. That is safe, but rarely meant. */
export const warnOfSecondStart: Layer.Layer<never, never, Storage> = Layer.effectDiscard(
  Effect.gen(function* () {
    const { databaseId, generation } = yield* Storage
    const database = `${databaseId} ${generation}`
    const isSecond = yield* Effect.acquireRelease(
      Effect.sync(() => {
        const isInUse = running.includes(database)
        running.push(database)
        return isInUse
      }),
      () => Effect.sync(() => running.splice(running.indexOf(database), 1)),
    )
    if (isSecond)
      yield* Effect.logWarning(
        "this process already runs another runtime on this database or a copy of it, and that one goes on with its old code; " +
          "stop it before a second start, or keep a single runtime on globalThis if a tool such as next dev reloads your modules",
      )
  }),
)
