import type { AnyEvent, Change } from "../change.ts"
import { changesOf } from "./changes.ts"
import { readDelivery } from "./delivery.ts"
import { ReceiveError } from "./error.ts"
import type { WebhookRequest } from "./request.ts"
import { type Holds, Records, type Store } from "./store.ts"
import { type Secrets, verify } from "./verify.ts"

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

/** The end of the last call with each store. A `Map` has no transactions that would keep requests apart. */
const turns = new WeakMap<Store, Promise<unknown>>()

/**
 * Verifies a request of the `webhook` sink, and returns what to change, in order. A repeated or outdated request changes
 * nothing. Of the matches with one `payment_id`, you hold exactly one for as long as any of them stands.
 * Rejects with a `ReceiveError`, or with the error of the store or of the connection.
 */
export const receive = async <Event = AnyEvent>(
  request: WebhookRequest,
  { secrets, store, holds }: ReceiveOptions,
): Promise<Array<Change<Event>>> => {
  if (typeof store?.get !== "function" || typeof store.set !== "function") {
    throw new ReceiveError("BAD_STORE", "receive needs a store with get(key) and set(key, value), such as a Map")
  }
  const delivery = await readDelivery(await verify(request, secrets))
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
