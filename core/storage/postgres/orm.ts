import type { MikroORM } from "@mikro-orm/core"
import { MikroORM as DatabaseOrm } from "@mikro-orm/postgresql"
import { Effect, Redacted, type Scope } from "effect"
import type { StorageError } from "../error.ts"
import type { OrmOptions } from "../orm.ts"
import { databaseName } from "./address.ts"
import { classify, queryFailed } from "./error.ts"
import type { NativePool } from "./native.ts"
import { inSchema } from "./schema.ts"
import { clientOptions, type OnConnect } from "./session.ts"

const LONGEST_CLOSE = "2 seconds"

/** Closes a MikroORM, with a timeout, because its pool waits for every connection that is still in use. */
export const closeOrm = (orm: Pick<MikroORM, "close">): Effect.Effect<void> =>
  Effect.promise(() => orm.close(true)).pipe(Effect.interruptible, Effect.timeoutOption(LONGEST_CLOSE), Effect.asVoid)

/** A MikroORM for a program's entities, with its own connections. */
export const openOrm = (
  { url, schema, pool }: { readonly url: Redacted.Redacted; readonly schema: string; readonly pool: NativePool },
  options: OrmOptions,
  onConnect: OnConnect,
): Effect.Effect<MikroORM, StorageError, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.tryPromise({
      try: () =>
        DatabaseOrm.init({
          ...options,
          dbName: databaseName(Redacted.value(url)),
          driverOptions: { ...clientOptions("program", onConnect), Client: pool.Client },
        }).then((orm) => inSchema(orm, schema)),
      catch: (cause) => classify("orm", queryFailed(cause)),
    }),
    closeOrm,
  )
