import { Effect } from "effect"
import type { Anchor, BlockTime, InterestSet, SourceError, SourceRun } from "../../../core/plugin/index.ts"
import { noAnswers, oncePerObject, SourceRefused } from "../../../core/plugin/index.ts"
import type { BlockChain, ReadBlock } from "../../shared/blocks/chain.ts"
import { makeGiveWay } from "../../shared/json-rpc/give-way.ts"
import { type Nodes, orUnavailable, RpcFailure, unavailable } from "../../shared/json-rpc/index.ts"
import { type BlindSpot, makeAddSpots, skippedOf } from "./blind-spots.ts"
import type { Block, Header } from "./block.ts"
import { Routing, timeOf } from "./events.ts"
import { makeHead } from "./head.ts"
import { makeReadWithMissed, type Reader } from "./missed-blocks.ts"
import { makeFindOwned } from "./owned-accounts.ts"
import { RECENT_SLOTS, RecentBlocks, unpack } from "./recent-blocks.ts"
import { type Fetch, getBlock, headerUpTo, NEWEST_VERSION, noBlock, UNSUPPORTED_VERSION } from "./rpc.ts"
import type { Selector } from "./selector.ts"
import { listSignatures, readBySignatures } from "./signatures.ts"
import { historyOf, withCredits } from "./unsynced.ts"
import { anchorOf, BATCH_BLOCKS, type Range, readWholeBlocks } from "./whole-blocks.ts"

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

type Interests = InterestSet<Selector>["interests"]

interface EventReader extends Reader {
  readonly route: (
    block: Block | Header,
  ) => Effect.Effect<{ readonly block: ReadBlock; readonly spots: ReadonlyArray<BlindSpot> }, SourceError>
}

type Read = (
  range: Range,
  reader: EventReader,
  interests: Interests,
) => Effect.Effect<ReadonlyArray<ReadBlock>, SourceError>

const readRange: Read = Effect.fnUntraced(function* (range, reader, interests) {
  const watched = yield* reader.watched(range, [])
  const { blocks } = yield* reader.read(range, watched && watched.map(({ address }) => ({ address, open: range.from })))
  const routed = yield* Effect.forEach(blocks, reader.route)
  return routed.map(({ block, spots }) => ({ ...block, skipped: skippedOf(spots, interests, block.primary) }))
})

const readForRun = ({ answers = noAnswers }: SourceRun<Selector>): Read => {
  const read = makeReadWithMissed(answers)
  const addSpots = makeAddSpots(answers)
  return (range, reader, interests) =>
    read(range, reader, (blocks, missed) =>
      Effect.gen(function* () {
        const routed = yield* Effect.forEach(blocks, reader.route)
        const spots = [...missed, ...routed.flatMap((one) => one.spots)]
        return yield* addSpots(
          routed.map(({ block }) => block),
          range.from,
          spots,
          interests,
        )
      }),
    )
}

/** Ways to read one chain. */
interface Chains {
  /** Reads blocks that are not needed again. */
  readonly once: BlockChain<Selector>
  /** Reads blocks and keeps the newest, which a change of a list reads again. */
  readonly keeping: BlockChain<Selector>
  /** Reads blocks for one run, and also finds what an index of signatures left out. */
  readonly following: (run: SourceRun<Selector>) => BlockChain<Selector>
}

/**
 * Makes the readers of a network's chain.
 * @param followed gives the chain that the nodes serve, once one of them has passed its check
 * @param mayUseSignatures whether the nodes' index of addresses may choose the blocks
 */
export const makeChains = (nodes: Nodes, followed: () => string, mayUseSignatures: () => boolean): Chains => {
  const recent = new RecentBlocks()
  const head = makeHead(nodes)
  const giveWay = makeGiveWay()
  let hasWarned = false

  const fetchFor = (routing: Routing): Fetch<Block> =>
    Effect.fnUntraced(function* (client, slot) {
      const packed = recent.get(slot)
      if (packed === "skipped") return yield* noBlock(client, slot)
      const kept = packed && (yield* giveWay(Effect.sync(() => unpack(packed))))
      if (kept !== undefined && routing.unknownIn(kept) === undefined) return kept
      const block = yield* getBlock(client, slot)
      const unknown = routing.unknownIn(block)
      if (unknown === undefined) return block
      return yield* client.failure("missing", `the node has not recorded ${unknown} in slot ${slot}`)
    })

  /** Runs a read that needs the index of signatures. Null if that fails, so that whole blocks must be read instead. */
  const byIndex = <A>(read: Effect.Effect<A, RpcFailure | SourceRefused>) =>
    Effect.catchTag(
      read,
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

  const readerFor = (routing: Routing, keeps: boolean): EventReader => {
    const { fewAddresses: few, wallets } = routing
    const fetch = fetchFor(routing)
    const history = historyOf(nodes, fetch)
    // The blocks that show a wallet's accounts are soon read again for their events.
    const findOwned = makeFindOwned(nodes, wallets, (client, slot) =>
      Effect.tap(fetch(client, slot), (block) => Effect.sync(() => recent.add(block))),
    )
    return {
      wallets,
      watched: Effect.fnUntraced(function* (range, earlier) {
        if (few === null || (few.length > 0 && !mayUseSignatures())) return null
        const owned = yield* byIndex(findOwned(range, earlier))
        if (owned === null) return null
        const named = few.filter((address) => !owned.some((one) => one.address === address))
        return [...named.map((address) => ({ address })), ...owned]
      }),
      route: Effect.fnUntraced(function* (read) {
        yield* Effect.yieldNow
        const { block, spots } = yield* withCredits({ changes: [], unknown: {}, ...read }, routing, history)
        const events = routing.eventsOf(block, followed())
        const steps = routing.funds.stepsOf(block.changes)
        // The links were checked with each node's answer, so that another node can take over.
        return { block: { ...anchorOf(block), time: timeOf(block), parent: null, events, steps }, spots }
      }),
      read: Effect.fnUntraced(function* (range, asked) {
        const chosen =
          asked && (yield* byIndex(nodes.use(({ client }) => readBySignatures(client, range, asked, fetch))))
        const read = chosen ?? { blocks: yield* wholeBlocks(range, fetch) }
        for (const block of keeps && routing.usesLists ? read.blocks : [])
          if ("changes" in block && range.to - block.slot < RECENT_SLOTS)
            yield* giveWay(Effect.sync(() => recent.add(block)))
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

  const chainOf = (read: Read, keeps: boolean): BlockChain<Selector> => {
    const readerOf = oncePerObject((interests: Interests) => readerFor(new Routing(interests), keeps))
    return {
      head,
      blockAt: (primary, end) => blockAt(nodes, primary, end),
      findsMissed: false,
      noteEmitted: undefined,
      isOrphaned: undefined,
      read: (from, to, { interests }, last) =>
        Effect.suspend(() => read({ from, to, last }, readerOf(interests), interests)),
    }
  }

  return {
    once: chainOf(readRange, false),
    keeping: chainOf(readRange, true),
    following: (run) => ({ ...chainOf(readForRun(run), true), findsMissed: true }),
  }
}
