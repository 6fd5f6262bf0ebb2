import { Console, Effect, Option } from "effect"
import { Flag } from "effect/cli"
import { oneLine, safeJson } from "../terminal/table.ts"
import { readAddress } from "./address.ts"
import { CommandFailed } from "./command-failed.ts"
import type { Operation } from "./operation.ts"

/** The flags of every command that calls a running server. */
export const common = {
  url: Flag.String("url").pipe(
    Flag.withDescription(
      "The running server. By default BLOCKWATCHER_HOST and BLOCKWATCHER_PORT (http://127.0.0.1:4000). " +
        "The token is BLOCKWATCHER_API_TOKEN, or else the one that your server on this machine has made.",
    ),
    Flag.optional,
  ),
  json: Flag.Boolean("json").pipe(Flag.withDescription("Prints JSON."), Flag.withDefault(false)),
}

/** Sends an operation to the server, omitting unset variables. */
export const send = Effect.fnUntraced(function* <A, V>(
  url: Option.Option<string>,
  operation: Operation<A, V>,
  variables: { readonly [Name in keyof NoInfer<V>]: Option.Option<unknown> },
) {
  const address = yield* readAddress(url)
  // Loaded lazily to keep --help fast.
  const { ask } = yield* Effect.promise(() => import("./ask.ts"))
  const set = Object.entries<Option.Option<unknown>>(variables).flatMap(([name, value]) =>
    Option.isSome(value) ? [[name, value.value]] : [],
  )
  return yield* ask(address, operation, Object.fromEntries(set))
})

export const print = (json: boolean, value: unknown, text: string) =>
  Console.log(json ? safeJson(value ?? null, 2) : text)

/**
 * Runs `act` for every id, continuing after failures. Fails at the end if any of them failed.
 *
 * @param what the plural noun for the error message
 */
export const each = Effect.fnUntraced(function* <E, R>(
  json: boolean,
  what: string,
  ids: ReadonlyArray<string>,
  act: (id: string) => Effect.Effect<{ readonly done: boolean; readonly said: string }, E | CommandFailed, R>,
) {
  const results = yield* Effect.forEach(ids, (id) =>
    act(id).pipe(
      Effect.catchIf(
        (error) => error instanceof CommandFailed,
        ({ reason }) => Effect.succeed({ done: false, said: reason }),
      ),
      Effect.map(({ done, said }) => ({ id, done, said })),
    ),
  )
  yield* print(json, results, results.map(({ id, said }) => oneLine(`${id}: ${said}`)).join("\n"))
  const failed = results.filter(({ done }) => !done).length
  const which = ids.length === 1 ? ids[0] : `${failed} of ${ids.length} ${what}`
  if (failed > 0) return yield* new CommandFailed({ reason: `it failed for ${which}` })
})
