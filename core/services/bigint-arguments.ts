/* Lets a program pass a bigint, such as a block number from viem, wherever a service takes an integer. */
import { Context, Effect } from "effect"
import { withoutBigints } from "../model/input.ts"
import { type PublicService, SERVICE_KEYS, SERVICE_NAMES } from "./keys.ts"
import { type Services, wrapOperations } from "./operation-table.ts"

/** An argument, in which every number may also be a bigint. Functions, dates and free JSON keep their types. */
export type Argument<T> = T extends number
  ? T | bigint
  : T extends string | Date | ((...values: never) => unknown)
    ? T
    : T extends object
      ? string extends keyof T
        ? T
        : { [K in keyof T]: Argument<T[K]> }
      : T

/**
 * Makes the public services accept bigints, taking each from `own` or else from the context. It must be the outermost
 * wrapper, because auditing and forwarding need JSON.
 */
export const acceptingBigints = <R>(own: Context.Context<R>) =>
  Effect.map(Effect.context<PublicService>(), (context) => {
    const all = Context.merge(context, own)
    const add = <S extends keyof Services>(wrapped: Context.Context<R>, name: S): Context.Context<R> => {
      const key: Context.Key<PublicService, Services[S]> = SERVICE_KEYS[name]
      const service = wrapOperations(name, Context.getUnsafe(all, key), (member, { keepsBigints, effectOnly }) =>
        typeof member !== "function" || keepsBigints || effectOnly
          ? member
          : (...values) => member(...values.map(withoutBigints)),
      )
      return Context.add(wrapped, key, service)
    }
    return SERVICE_NAMES.reduce(add, own)
  })
