/* A chain without gaps in its numbers, whose longest fork counts. */
import { Array, Effect } from "effect"
import { type Nodes, noteHead, orUnavailable, type RpcFailure, type RpcNode } from "../../json-rpc/index.ts"
import { type BlockChain, checkLinks, type ReadBlock } from "../chain.ts"
import { highestHead } from "../heads.ts"
import type { Reads } from "./reads.ts"
import type { Select, Selector } from "./selection.ts"

const BLOCKS_AT_ONCE = 8

interface Options {
  readonly nodes: Nodes
  readonly reads: Reads
  readonly select: Select
  readonly confirmations: number
  readonly standstillMs: number
}

export const chainReader = ({ nodes, reads, select, confirmations, standstillMs }: Options) => {
  const headOf = (node: RpcNode) => Effect.tap(reads.latest(node.client), (head) => noteHead(node, head))
  const latest = highestHead(nodes, headOf)

  /** Asks a node that has confirmed this block itself, beginning with those that are furthest. */
  const at = <A>(number: number, ask: (node: RpcNode, confirmed: number) => Effect.Effect<A, RpcFailure>) =>
    nodes.use(
      Effect.fnUntraced(function* (node) {
        const head = node.head - confirmations >= number ? node.head : yield* headOf(node)
        if (head - confirmations >= number) return yield* ask(node, head - confirmations)
        return yield* node.client.failure("missing", `it is only at block ${head}`)
      }),
      { from: number, prefer: ({ head }) => nodes.ready({}).every((other) => other.head <= head) },
    )

  const chain: BlockChain<Selector> = {
    // A fork counts only once it is longer, so the number of the head can stand for its hash.
    head: orUnavailable(
      Effect.map(latest, (head) => ({
        latest: head,
        confirmed: head - confirmations,
        hash: `${head}`,
        standstillMs,
        orphanedFrom: undefined,
      })),
    ),
    read: (from, to, interests, last) =>
      at(
        from,
        Effect.fnUntraced(function* ({ client }, confirmed) {
          const numbers = Array.range(from, Math.min(to, confirmed, from + BLOCKS_AT_ONCE - 1))
          const read = yield* Effect.forEach(numbers, (number) => reads.block(client, number), {
            concurrency: "unbounded",
          })
          const blocks = yield* Effect.forEach(read, (block) =>
            Effect.map(Effect.yieldNow, (): ReadBlock => ({
              primary: block.number,
              hash: block.hash,
              time: block.time,
              parent: { primary: block.number - 1, hash: block.parent },
              events: select(block, interests),
            })),
          )
          yield* Effect.mapError(checkLinks(blocks, from, last), ({ reason }) => client.failure("missing", reason))
          return blocks
        }),
      ).pipe(orUnavailable),
    blockAt: (primary, end) =>
      at(
        end?.primary ?? primary,
        Effect.fnUntraced(function* ({ client }) {
          const { hash, time } = yield* reads.block(client, primary)
          if (end === undefined || (yield* reads.block(client, end.primary)).hash === end.hash)
            return { primary, hash, time }
          return yield* client.failure("missing", `its block ${end.primary} is not ${end.hash}`)
        }),
      ).pipe(orUnavailable),
    findsMissed: false,
    noteEmitted: undefined,
    isOrphaned: (anchor, newest) =>
      // The anchor need not be confirmed there, as after `confirmations` was raised.
      at(
        anchor.primary - confirmations,
        Effect.fnUntraced(function* (node, confirmed) {
          const { client } = node
          if ((yield* reads.block(client, anchor.primary)).hash === anchor.hash) return false
          yield* nodes.confirmChain(node)
          if (confirmed > newest.primary) return true
          const needed = newest.primary + confirmations + 1
          return yield* client.failure(
            "missing",
            `it is on another fork, which is followed once it reaches block ${needed}`,
          )
        }),
      ).pipe(orUnavailable),
  }
  const hashAt = (number: number) =>
    at(number, ({ client }) => Effect.map(reads.block(client, number), ({ hash }) => hash))
  return { ...chain, latest, hashAt }
}
