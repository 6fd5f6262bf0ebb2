import { Clock, Effect } from "effect"
import { formatTime, type SourceError } from "../../../core/plugin/index.ts"
import type { ChainHead } from "../../shared/blocks/chain.ts"
import { isUsable, type Nodes, noteHead, type RpcNode, unavailable } from "../../shared/json-rpc/index.ts"
import { getHeader, getSlot, LAG_SLOTS } from "./rpc.ts"

/** While the preferred node advances, the others are asked only once in so many polls. */
const COMPARED_EVERY = 30
const COMPARISON_TIMEOUT = "3 seconds"
const STANDSTILL_MS = 60_000

/** A head after `believed` counts only if the node has its block. */
const headOf = Effect.fnUntraced(function* (node: RpcNode, believed: number) {
  const slot = yield* getSlot(node.client)
  if (slot > believed) yield* getHeader(node.client, slot)
  yield* noteHead(node, slot)
  return { node, slot }
})

/** Polls the newest finalized slot, and benches a node that lags behind another. */
export const makeHead = (nodes: Nodes): Effect.Effect<ChainHead, SourceError> => {
  let polls = 0
  let newest = { slot: -1, since: 0 }

  const headBeside = (other: RpcNode, slot: number) =>
    nodes
      .on(other, (node) => headOf(node, slot))
      .pipe(
        Effect.timeoutOrElse({ duration: COMPARISON_TIMEOUT, orElse: () => nodes.timedOut(other) }),
        Effect.match({ onSuccess: (head) => head.slot, onFailure: () => slot }),
      )

  return Effect.gen(function* () {
    const believed = nodes.list.length === 1 ? Infinity : newest.slot + LAG_SLOTS
    const { node, slot } = yield* nodes.use((asked) => headOf(asked, believed))
    const isCompared = polls++ % COMPARED_EVERY === 0 || slot <= newest.slot
    const others = isCompared ? nodes.list.filter((other) => other !== node && isUsable(other)) : []
    const heads = yield* Effect.forEach(others, (other) => headBeside(other, slot), { concurrency: "unbounded" })
    const latest = Math.max(slot, ...heads)
    if (latest - slot > LAG_SLOTS) yield* nodes.bench(node, `it is ${latest - slot} slots behind another node`, true)
    const now = yield* Clock.currentTimeMillis
    if (latest !== newest.slot) newest = { slot: latest, since: now }
    const trouble =
      now - newest.since < STANDSTILL_MS
        ? null
        : `no node has finalized a slot after ${newest.slot} since ${formatTime(newest.since)}; check the nodes, or add one to urls`
    return { latest, confirmed: latest, trouble }
  }).pipe(Effect.catchTag("RpcFailure", unavailable))
}
