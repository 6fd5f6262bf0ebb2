import { Effect, Result } from "effect"
import { mayBeUnsupported, type RpcFailure } from "../evm-rpc/rpc/errors.ts"
import type { RpcNode } from "../evm-rpc/rpc/nodes.ts"
import { readChanges, readPool, type Sighting } from "./sighting.ts"

/** How a node tells what is pending when it is asked: by a filter for news, or by all that is in its pool. */
type Method = { readonly _tag: "Filter"; readonly id: unknown } | { readonly _tag: "Pool" }

const askPool = (node: RpcNode) =>
  node.client.call({ method: "txpool_content", params: [] }).pipe(
    Effect.flatMap((answer) => node.client.read(() => readPool(answer))),
    Effect.catchIf(mayBeUnsupported, ({ reason }) =>
      node.client.failure(
        "unsupported",
        `the node does not tell what is pending: it offers neither eth_newPendingTransactionFilter nor txpool_content (${reason}); use a node that does, or name a WebSocket in ws_url`,
      ),
    ),
  )

/** Asks nodes what is pending, each in the way that it offers. */
export class Polls {
  readonly #methods = new Map<RpcNode, Method>()

  /** What came since the node was asked last, or all that is pending. */
  readonly ask = Effect.fnUntraced(function* (
    this: Polls,
    node: RpcNode,
  ): Effect.fn.Return<ReadonlyArray<Sighting>, RpcFailure> {
    const known = this.#methods.get(node)
    if (known !== undefined) {
      const sightings = yield* Effect.result(this.#askBy(known, node))
      if (Result.isSuccess(sightings)) return sightings.success
      // A node forgets a filter that nobody asked for a while, and all of them when it starts.
      this.#methods.delete(node)
      if (!mayBeUnsupported(sightings.failure)) return yield* sightings.failure
    }
    const pollMethod = yield* this.#open(node)
    const sightings = yield* this.#askBy(pollMethod, node)
    this.#methods.set(node, pollMethod)
    return sightings
  })

  readonly #open = Effect.fnUntraced(function* ({ client }: RpcNode): Effect.fn.Return<Method, RpcFailure> {
    const filter = yield* Effect.result(client.call({ method: "eth_newPendingTransactionFilter", params: [] }))
    if (Result.isSuccess(filter)) return { _tag: "Filter", id: filter.success }
    if (!mayBeUnsupported(filter.failure)) return yield* filter.failure
    return { _tag: "Pool" }
  })

  #askBy(pollMethod: Method, node: RpcNode): Effect.Effect<ReadonlyArray<Sighting>, RpcFailure> {
    const { client } = node
    return pollMethod._tag === "Pool"
      ? askPool(node)
      : client
          .call({ method: "eth_getFilterChanges", params: [pollMethod.id] })
          .pipe(Effect.flatMap((answer) => client.read(() => readChanges(answer))))
  }
}
