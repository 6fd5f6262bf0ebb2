import { Effect, Result } from "effect"
import { mayBeUnsupported, type RpcFailure } from "../evm-rpc/rpc/errors.ts"
import type { RpcNode } from "../evm-rpc/rpc/nodes.ts"
import { readChanges, readPool, type Sighting } from "./sighting.ts"

/** How a node is polled: for the changes of a filter, or for its whole pool. */
type Method = { readonly _tag: "Filter"; readonly id: unknown } | { readonly _tag: "Pool" }

const askPool = (node: RpcNode) =>
  node.client.call({ method: "txpool_content", params: [] }).pipe(
    Effect.flatMap((answer) => node.client.read(() => readPool(answer))),
    Effect.catchIf(mayBeUnsupported, ({ reason }) =>
      node.client.failure(
        "unsupported",
        `the node does not report pending transactions: it offers neither eth_newPendingTransactionFilter nor txpool_content (${reason}); use a node that does, or name a WebSocket in ws_url`,
      ),
    ),
  )

/** Polls each node for pending transactions with the method that it supports. */
export class Polls {
  readonly #methods = new Map<RpcNode, Method>()

  /** Returns the transactions since the node's last poll, or its whole pool. */
  readonly ask = Effect.fnUntraced(function* (
    this: Polls,
    node: RpcNode,
  ): Effect.fn.Return<ReadonlyArray<Sighting>, RpcFailure> {
    const known = this.#methods.get(node)
    if (known !== undefined) {
      const sightings = yield* Effect.result(this.#askBy(known, node))
      if (Result.isSuccess(sightings)) return sightings.success
      // A node drops filters that are unused for a while, and all filters when it restarts.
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
