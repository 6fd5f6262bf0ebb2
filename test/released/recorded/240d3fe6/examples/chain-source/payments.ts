import { Effect, Schema, Stream } from "effect"
import {
  type Anchor,
  endOf,
  type InterestSet,
  isAfter,
  nextOf,
  type SourceBatch,
  SourcePlugin,
} from "blockwatcher/plugin"
import * as Rpc from "blockwatcher/plugin/json-rpc"

/*
 * A source for a made-up chain of payments that has reorgs, written with the full interface.
 *
 * A *cursor* is a place in the chain: a block's number (`primary`), and a place within that block (`secondary`). An
 * *interest* is the selector of one monitor. An *anchor* is the stored hash of a block, which we compare with the chain to
 * detect a reorg.
 *
 * It waits for no confirmations, and trusts whichever node responds. Before you use such a source for real money, make it
 * wait for confirmations. Also call `run.polled` after each poll, so that blockwatcher can tell when it falls behind.
 */

const Block = Schema.Struct({
  height: Schema.Int,
  hash: Schema.String,
  parent: Schema.String,
  time: Schema.Int,
  payments: Schema.Array(Schema.Struct({ to: Schema.String, amount: Schema.BigIntFromString })),
})

const Selector = Schema.Struct({ to: Schema.NonEmptyString })

const getChain = { method: "getChain", params: [] }
const heightAt = (client: Rpc.RpcClient) => client.get(Schema.Int, { method: "getHeight", params: [] })

const readBlock = Effect.fnUntraced(function* (client: Rpc.RpcClient, height: number) {
  const block = yield* client.get(Block, { method: "getBlock", params: [height] })
  return block.height === height ? block : yield* client.failure("malformed", "it sent another block")
})

const batchOf = (
  { height, hash, time, payments }: typeof Block.Type,
  { interests, version }: InterestSet<typeof Selector.Type>,
): SourceBatch => ({
  events: payments
    .map((payment, position) => ({
      cursor: { primary: height, secondary: position },
      index: 0,
      interests: interests.filter(({ selector }) => selector.to === payment.to).map(({ id }) => id),
      time,
      fields: () => ({ ...payment, block: hash }),
    }))
    .filter((event) => event.interests.length > 0),
  upTo: endOf(height),
  resume: [{ primary: height, hash }],
  interests: version,
})

export default SourcePlugin.make({
  name: "payments",
  config: Schema.Struct({
    chain: Schema.String,
    ...Rpc.nodeFields,
    poll_interval_ms: Rpc.pollIntervalField(1000),
  }).check(Rpc.hasNodeUrl),
  sensitive: Rpc.NODE_SECRETS,
  fixed: ["chain"],
  selector: Selector,
  describe: () => ({
    fields: { kind: "record", fields: { to: { kind: "string" }, amount: { kind: "int" }, block: { kind: "string" } } },
    identity: ["block"],
  }),
  make: Effect.fnUntraced(function* (config) {
    const nodes = yield* Rpc.connectNodes(
      config,
      { trivialCall: getChain, classify: ({ code }) => (code === -8 ? { kind: "missing" } : null) },
      { id: config.chain, identify: (client) => client.get(Schema.String, getChain), head: heightAt },
    )
    const latest = nodes.use(({ client }) => heightAt(client))
    const blockAt = (height: number) => nodes.use(({ client }) => readBlock(client, height))

    /** Reads a block that no earlier hash ties to the configured chain, so the node must confirm its chain. */
    const firstBlockAt = (height: number) =>
      nodes.use((node) => Effect.tap(readBlock(node.client, height), nodes.confirmChain(node)))

    const isReplaced = ({ primary, hash }: Anchor) =>
      nodes.use(
        Effect.fnUntraced(function* (node) {
          const block = yield* readBlock(node.client, primary)
          if (block.hash === hash) return false
          // The hash also differs if the node's URL now leads to another chain, which must not retract anything.
          yield* nodes.confirmChain(node)
          return true
        }),
      )

    /** The oldest of these blocks, given newest first, that the chain has replaced. */
    const oldestReplaced = Effect.fnUntraced(function* (anchors: ReadonlyArray<Anchor>) {
      let replaced: number | null = null
      for (const anchor of anchors) {
        if (!(yield* isReplaced(anchor))) break
        replaced = anchor.primary
      }
      return replaced
    })

    return {
      start: Effect.map(Rpc.retryBriefly(latest), endOf),
      scan: ({ from, to, interests }) =>
        Stream.range(from, to).pipe(
          Stream.mapEffect((height) => Rpc.retryBriefly(blockAt(height))),
          Stream.map((block) => batchOf(block, interests)),
        ),
      run: (run) => {
        let { cursor, anchors } = run.resume
        const step = Effect.gen(function* () {
          const head = yield* latest
          yield* run.head(endOf(head))
          // A lower head alone is no reorg: the node may be syncing.
          const replaced = yield* oldestReplaced(anchors.filter(({ primary }) => primary <= head))
          if (replaced !== null)
            return { _tag: "Invalidated", from: endOf(replaced - 1), cause: `block ${replaced} was replaced` } as const

          const next = nextOf(cursor)
          if (next > head) return "idle"
          const interests = yield* run.interests
          const block = yield* anchors.length === 0 ? firstBlockAt(next) : blockAt(next)
          // The chain can fork between two requests. The next step then finds where.
          const conflicts = ({ primary, hash }: Anchor) =>
            (primary === next - 1 && hash !== block.parent) || (primary === next && hash !== block.hash)
          if (anchors.some(conflicts)) return "idle"

          const batch = batchOf(block, interests)
          // A run can resume in the middle of a block.
          yield* run.emit({ ...batch, events: batch.events.filter((event) => isAfter(event.cursor, cursor)) })
          cursor = batch.upTo
          anchors = [...batch.resume, ...anchors].slice(0, run.resume.depth + 1)
          return "more"
        })
        return Rpc.pollNodes(nodes, run, config.poll_interval_ms, step)
      },
    }
  }),
})
