import type { AnyEvent, Change } from "../change.ts"
import { type OptionKeys, unknownOptionsText } from "../unknown-options.ts"
import { changesOf } from "./changes.ts"
import { readDelivery } from "./delivery.ts"
import { ReceiveError } from "./error.ts"
import type { WebhookRequest } from "./request.ts"
import { type Holds, Records, type Store } from "./store.ts"
import { type Secrets, verify } from "./verify.ts"

/** The options of `receive`: the secrets that verify a request, and the store that detects repeated ones. */
export interface ReceiveOptions {
  /** The values of the sink's `signing_secrets`. One that fits is enough. Empty entries are skipped. */
  readonly secrets: Secrets
  /**
   * Where `receive` remembers what it has seen. Commit its writes together with what you make of the changes. It is
   * used only once the request is verified. A `Map` will do only if your own state is in memory too.
   */
  readonly store: Store
  /** Whether your own data has a match now. Pass it if other code counted matches before this store was first used. */
  readonly holds?: Holds | undefined
}

const KEYS: OptionKeys<ReceiveOptions> = { secrets: true, store: true, holds: true }

/** The end of the last call with each store. A `Map` has no transactions that would keep requests apart. */
const turns = new WeakMap<Store, Promise<unknown>>()

/**
 * Verifies the signature of a request from the `webhook` sink, and returns the changes that you must make, in order. A
 * repeated or outdated request returns none. If several matches have the same `payment_id`, you hold exactly one of
 * them until all have been retracted, so a payment counts once.
 *
 * Rejects with a `ReceiveError`, or with the error of the store or of the connection.
 *
 * If the server sends a match again, you may get a `revert` followed by a new `apply`. To give `match.event` the type
 * of a typed monitor, call `receive<PayloadOf<typeof monitor>>(…)`.
 *
 * @example
 * ```ts
 * import { createServer } from "node:http"
 * import { receive, ReceiveError } from "blockwatcher-client"
 *
 * // A Map will do only while your own state is in memory too.
 * const options = { secrets: process.env["SIGNING_SECRET"], store: new Map<string, string>() }
 *
 * createServer(async (request, response) => {
 *   try {
 *     for (const change of await receive(request, options)) console.log(change)
 *     response.end()
 *   } catch (error) {
 *     response.writeHead(error instanceof ReceiveError ? error.status : 500).end()
 *   }
 * }).listen(9000)
 * ```
 */
export const receive = async <Event = AnyEvent>(
  request: WebhookRequest,
  options: ReceiveOptions,
): Promise<Array<Change<Event>>> => {
  const unknown = unknownOptionsText("receive", options, KEYS)
  if (unknown !== null) throw new ReceiveError("BAD_OPTION", unknown)
  const { secrets, store, holds } = options
  if (typeof store?.get !== "function" || typeof store.set !== "function") {
    throw new ReceiveError("BAD_STORE", "receive needs a store with get(key) and set(key, value), such as a Map")
  }
  const delivery = readDelivery(await verify(request, secrets))
  // From here on, only the store is waited for. A synchronous database thus holds its lock within one task.
  const result = Promise.resolve(turns.get(store)).then(async () => {
    const records = new Records(store, holds)
    const changes = await changesOf(records, delivery)
    await records.save()
    return changes
  })
  turns.set(
    store,
    result.catch(() => null),
  )
  return result
}
