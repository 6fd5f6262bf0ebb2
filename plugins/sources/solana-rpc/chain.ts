import { Effect } from "effect"
import type { Anchor, BlockTime, Finding, InterestSet, SourceError, SourceRun } from "../../../core/plugin/index.ts"
import { noAnswers, SourceRefused } from "../../../core/plugin/index.ts"
import type { BlockChain, ReadBlock } from "../../shared/blocks/chain.ts"
import { type Nodes, orUnavailable, RpcFailure, unavailable } from "../../shared/json-rpc/index.ts"
import { unnamedAccounts, unsearched, wrappedLate } from "./blind-spots.ts"
import type { Block } from "./block.ts"
import { Routing, timeOf } from "./events.ts"
import { makeHead } from "./head.ts"
import { type Blocks, makeReadWithMissed, type Reader } from "./missed.ts"
import { RecentBlocks } from "./recent.ts"
import { type Fetch, getBlock, headerUpTo, NEWEST_VERSION, noBlock, UNSUPPORTED_VERSION } from "./rpc.ts"
import type { Selector } from "./selector.ts"
import { type Asked, listSignatures, readBySignatures } from "./signatures.ts"
import { BATCH_BLOCKS, type Range, readWholeBlocks } from "./whole-blocks.ts"

const blockAt = (nodes: Nodes, primary: number, end?: Anchor): Effect.Effect<BlockTime, SourceError> =>
  nodes
    .use(
      Effect.fnUntraced(function* ({ client }) {
        if (end !== undefined && (yield* headerUpTo(client, end.primary)).hash !== end.hash)
          return yield* client.failure("malformed", `slot ${end.primary} does not have the block that was read`)
        const header = yield* headerUpTo(client, primary)
        return { primary, hash: header.hash, time: timeOf(header) }
      }),
    )
    .pipe(orUnavailable)

type Read = (
  range: Range,
  reader: Reader,
  interests: InterestSet<Selector>,
  routing: Routing,
) => Effect.Effect<Blocks, SourceError>

const readRange: Read = (range, reader) => {
  const asked = reader.addresses.map((address) => ({ address, open: range.from }))
  return Effect.map(reader.read(range, asked), ({ blocks }) => blocks)
}

const readForRun = ({ answers = noAnswers, report = () => Effect.void }: SourceRun<Selector>): Read => {
  const read = makeReadWithMissed(answers)
  const warn = (findings: ReadonlyArray<Finding>) => Effect.forEach(findings, (one) => report(one), { discard: true })
  return Effect.fnUntraced(function* (range, reader, { interests }, routing) {
    const blocks = yield* read(range, reader, (address, gap) => warn(unsearched(interests, address, gap)))
    for (const block of blocks)
      if ("changes" in block)
        yield* warn([...unnamedAccounts(interests, block.changes), ...wrappedLate(interests, routing, block)])
    return blocks
  })
}

/** Ways to read one chain. */
interface Chains {
  /** For blocks that are not needed again. */
  readonly once: BlockChain<Selector>
  /** Keeps the newest blocks, which a change of a list reads again. */
  readonly keeping: BlockChain<Selector>
  /** For one run. It also finds what an index of signatures left out. */
  readonly following: (run: SourceRun<Selector>) => BlockChain<Selector>
}

/** @param mayUseSignatures whether the nodes' index of addresses may choose the blocks */
export const makeChains = (nodes: Nodes, mayUseSignatures: boolean): Chains => {
  const recent = new RecentBlocks()
  const head = makeHead(nodes)
  let routed: { readonly interests: unknown; readonly routing: Routing } | undefined
  let hasWarned = false

  const routingOf = ({ interests }: InterestSet<Selector>): Routing => {
    if (routed?.interests !== interests) routed = { interests, routing: new Routing(interests) }
    return routed.routing
  }

  const fetchFor = (routing: Routing): Fetch<Block> =>
    Effect.fnUntraced(function* (client, slot) {
      const kept = recent.get(slot)
      if (kept === "skipped") return yield* noBlock(client, slot)
      if (kept !== undefined && routing.unknownIn(kept) === undefined) return kept
      const block = yield* getBlock(client, slot)
      const unknown = routing.unknownIn(block)
      if (unknown === undefined) return block
      return yield* client.failure("missing", `the node has not recorded ${unknown} in slot ${slot}`)
    })

  /** Null if whole blocks must be read instead. */
  const bySignatures = (range: Range, addresses: ReadonlyArray<Asked>, fetch: Fetch<Block>) =>
    Effect.catchTag(
      nodes.use(({ client }) => readBySignatures(client, range, addresses, fetch)),
      "RpcFailure",
      Effect.fnUntraced(function* (failure) {
        if (failure.kind === "quota") return yield* unavailable(failure)
        if (!hasWarned) yield* Effect.logWarning(`reading whole blocks where signatures fail: ${failure.reason}`)
        hasWarned = true
        return null
      }),
    )

  const wholeBlocks = (range: Range, fetch: Fetch<Block>) => {
    let isTooNew = false
    const note = ({ code }: RpcFailure) => Effect.sync(() => (isTooNew ||= code === UNSUPPORTED_VERSION))
    return Effect.catchTag(
      nodes.use(({ client }) => Effect.tapError(readWholeBlocks(client, range, fetch), note)),
      "RpcFailure",
      (cause): Effect.Effect<never, SourceError> => {
        // A kept block may be the one that does not link.
        recent.forget(range.from, Math.min(range.to, range.from + BATCH_BLOCKS))
        const fact = `slot ${range.from} and later ones cannot be read: ${cause.reason}`
        if (!isTooNew)
          return unavailable(new RpcFailure({ ...cause, reason: `${fact}. If this lasts, add another node to urls` }))
        const remedy = `Transactions after version ${NEWEST_VERSION} need an upgrade of blockwatcher`
        return new SourceRefused({ cause, reason: `${fact}. ${remedy}, which then continues here` })
      },
    )
  }

  const readerFor = (routing: Routing, keeps: boolean): Reader => {
    const [fetch, few] = [fetchFor(routing), routing.fewAddresses]
    const usesIndex = few !== null && (mayUseSignatures || few.length === 0)
    return {
      addresses: usesIndex ? few : [],
      read: Effect.fnUntraced(function* (range, asked) {
        const chosen = usesIndex ? yield* bySignatures(range, asked, fetch) : null
        const read = chosen ?? { blocks: yield* wholeBlocks(range, fetch) }
        if (keeps && routing.usesLists) for (const block of read.blocks) if ("changes" in block) recent.add(block)
        return read
      }),
      wholeBlocks: (range) => wholeBlocks(range, fetch),
      list: (asked, next) =>
        Effect.catchTag(
          nodes.use(({ client }) => listSignatures(client, asked, next, next - 1)),
          "RpcFailure",
          () => Effect.succeed(null),
        ),
    }
  }

  const chainOf = (read: Read, keeps: boolean): BlockChain<Selector> => ({
    head,
    standstillMs: 60_000,
    blockAt: (primary, end) => blockAt(nodes, primary, end),
    read: Effect.fnUntraced(function* (from, to, interests, last) {
      const routing = routingOf(interests)
      const blocks = yield* read({ from, to, last }, readerFor(routing, keeps), interests, routing)
      return blocks.map((block): ReadBlock => {
        const events = "changes" in block ? routing.eventsOf(block) : []
        const steps = routing.funds.stepsOf("changes" in block ? block.changes : [])
        // The links were checked with each node's answer, so that another node can take over.
        return { primary: block.slot, hash: block.hash, time: timeOf(block), parent: null, events, steps }
      })
    }),
  })

  return {
    once: chainOf(readRange, false),
    keeping: chainOf(readRange, true),
    following: (run) => ({ ...chainOf(readForRun(run), true), findsMissed: true }),
  }
}
