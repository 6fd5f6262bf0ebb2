/* Lets a program call the runtime from within a request or a transaction of MikroORM, or from an action. */
import { Context, Effect, Layer } from "effect"
import type { EmitOptions } from "../actions/emit/emit.ts"
import { EventStore } from "../actions/event-store.ts"
import { outsideCaller } from "../actions/staging/contexts.ts"
import { currentTransaction } from "../actions/store/async-context.ts"
import { holdsConnection } from "../actions/store/callers-transaction.ts"
import { RUNTIME } from "../actions/store/name.ts"
import { sessionsOf } from "../actions/store/session.ts"
import { type PublicService, SERVICE_KEYS, SERVICE_NAMES } from "./keys.ts"
import { type Services, wrapOperations } from "./operation-table.ts"

/** Builds a layer outside the context of the code that starts it. */
export const builtOutsideCaller = <A, E, R>(layer: Layer.Layer<A, E, R>): Layer.Layer<A, E, R> =>
  Layer.effectContext(outsideCaller(Layer.build(layer)))

/** How long a call waits for its caller's transaction to end, in ms. After that, the transaction is taken to wait for the call. */
const DEADLOCK_MS = 2_000

const DEADLOCK =
  "the runtime was called within a transaction that holds the only connection to its SQLite database; " +
  "call it before or after em.transactional, or pass that em to emit"

/** Makes the public services leave their caller's context, and refuse a call that would wait for its caller for ever. */
export const leavingCallers = Effect.fnUntraced(function* <R>(services: Context.Context<R>) {
  const store = yield* EventStore
  const untilFree = Effect.promise(() => sessionsOf(store.orm, store.database).any.all("select 1")).pipe(
    Effect.timeoutOrElse({ duration: DEADLOCK_MS, orElse: () => Effect.die(new Error(DEADLOCK)) }),
  )
  const add = <S extends keyof Services>(wrapped: Context.Context<R>, name: S): Context.Context<R> => {
    const key: Context.Key<PublicService, Services[S]> = SERVICE_KEYS[name]
    const usesStore = store.name === RUNTIME || name === "actions"
    const service = wrapOperations(name, Context.getUnsafe(services, key), (member, { runs, audit, effectOnly }) => {
      if (effectOnly) return member
      // A change cannot be interrupted once it has begun, while a read may need no connection at all.
      const waitsFirst = name === "actions" || runs === "everywhere" || runs === "owner" || audit !== undefined
      // `emit` needs the context to find the transaction or run that it joins.
      const isEmit = Object.is(member, Context.getUnsafe(services, SERVICE_KEYS.actions).emit)
      const leaving = (call: Effect.Effect<unknown, unknown>) =>
        Effect.suspend(() => {
          const outside = isEmit ? call : outsideCaller(call)
          if (!usesStore || !holdsConnection(currentTransaction(), store)) return outside
          return waitsFirst
            ? Effect.andThen(untilFree, outside)
            : Effect.raceFirst(outside, Effect.andThen(untilFree, Effect.never))
        })
      if (Effect.isEffect(member)) return leaving(member as never) as never
      if (typeof member !== "function") return member
      return (...values) => {
        const call = member(...values)
        const joinsCaller = isEmit && (values[2] as EmitOptions | undefined)?.em !== undefined
        return Effect.isEffect(call) && !joinsCaller ? leaving(call) : call
      }
    })
    return Context.add(wrapped, key, service)
  }
  return SERVICE_NAMES.reduce(add, services)
})
