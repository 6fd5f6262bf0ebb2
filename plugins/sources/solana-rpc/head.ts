import { Effect } from "effect"
import type { SourceError, SourceHead } from "../../../core/plugin/index.ts"
import type { ChainHead } from "../../shared/blocks/chain.ts"
import { askOthers, highestHead } from "../../shared/blocks/heads.ts"
import { type Nodes, noteHead, orUnavailable, type RpcClient, type RpcNode } from "../../shared/json-rpc/index.ts"
import { type NodeHead, stalenessOf } from "../../shared/json-rpc/old-head.ts"
import { GENESIS_HASHES } from "./config.ts"
import { getChain, getHeader, getSlot, headerUpTo, LAG_SLOTS } from "./rpc.ts"

/** While the preferred node advances, the others are asked only once in so many polls. */
const COMPARED_EVERY = 30

/** Asks a node for its newest slot. A slot after `believed` counts only if the node has its block. */
const headOf = Effect.fnUntraced(function* (node: RpcNode, believed: number) {
  const slot = yield* getSlot(node.client)
  if (slot > believed) yield* getHeader(node.client, slot)
  yield* noteHead(node, slot)
  return { node, slot }
})

/** Polls the newest finalized slot, and deprioritises a node that lags behind another. */
export const makeHead = (nodes: Nodes): Effect.Effect<ChainHead, SourceError> => {
  let polls = 0
  let newest = -1

  return Effect.gen(function* () {
    const believed = nodes.list.length === 1 ? Infinity : newest + LAG_SLOTS
    const { node, slot } = yield* nodes.use((asked) => headOf(asked, believed))
    const isCompared = polls++ % COMPARED_EVERY === 0 || slot <= newest
    const others = isCompared ? yield* askOthers(nodes, node, (other) => headOf(other, slot)) : []
    const latest = Math.max(slot, ...others.map((other) => other.slot))
    if (latest - slot > LAG_SLOTS) yield* nodes.bench(node, `it is ${latest - slot} slots behind another node`, true)
    // The nodes behind a load balancer differ by a few slots. What one of them has finalized stays so.
    if (latest > newest || latest < newest - LAG_SLOTS) newest = latest
    return { latest: newest, confirmed: newest, clock: "exact" as const, standstillMs: 60_000, orphanedFrom: undefined }
  }).pipe(orUnavailable)
}

/** Reads a node's newest finalized block, for the check of its age. */
export const nodeHeadAt = (client: RpcClient, slot: number) =>
  Effect.map(headerUpTo(client, slot), ({ timestamp }): NodeHead => ({
    number: slot,
    timestamp,
    isPublic: (isCredible) =>
      Effect.match(getChain(client), {
        onSuccess: (name) => isCredible && GENESIS_HASHES.has(name),
        onFailure: () => isCredible,
      }),
    saysBehind: Effect.match(client.call({ method: "getHealth", params: [] }), {
      onSuccess: () => false,
      onFailure: ({ kind }) => (kind === "missing" ? true : null),
    }),
  }))

const stalenessAt = (nodes: Nodes, slot: number): Effect.Effect<string | null> =>
  Effect.matchEffect(
    nodes.use(({ client }) => nodeHeadAt(client, slot)),
    {
      onSuccess: (head) => stalenessOf(head),
      onFailure: ({ reason }) => Effect.succeed(reason),
    },
  )

const INVALID_PARAMS = -32_602

/** Adds the slots that are not finalized yet, unless the nodes serve only finalized ones. */
export const withProcessed = (nodes: Nodes, { confirmed }: ChainHead): Effect.Effect<SourceHead, SourceError> =>
  highestHead(nodes, ({ client }) =>
    getSlot(client, { commitment: "processed" }).pipe(
      Effect.catch((failure) => (failure.code === INVALID_PARAMS ? Effect.succeed(confirmed) : Effect.fail(failure))),
    ),
  ).pipe(
    Effect.map((slot) => ({ latest: Math.max(slot, confirmed), confirmed, staleness: stalenessAt(nodes, confirmed) })),
    orUnavailable,
  )
