/* A source that reads a test's chain in place of a node. */
import { isDeepStrictEqual } from "node:util"
import { Effect, Option, Predicate, Stream } from "effect"
import { pluginOfNetwork } from "../definitions/catalog/network-plugin.ts"
import { type Confirmations, newestConfirmed } from "../model/confirmations.ts"
import { type Cursor, endOf, isAfter, nextOf } from "../model/cursor.ts"
import type { Fields } from "../model/fields.ts"
import { problemsText } from "../model/problem.ts"
import { SourceRefused, SourceUnavailable } from "../plugin/contract/error.ts"
import type {
  InterestSet,
  Source,
  SourceBatch,
  SourceEvent,
  SourceHead,
  SourceOutcome,
  SourceRun,
} from "../plugin/contract/source.ts"
import { Plugins } from "../plugin/registry.ts"
import { SupervisedNetwork } from "../runtime/network/supervised-network.ts"
import type { Chain, ChainReader } from "./chain.ts"
import { fieldsFor } from "./events.ts"
import { TestState } from "./state.ts"

/** What a network waits for before it reads a block. A user's plugin cannot declare that, so its config is asked. */
const waitOf = ({ plugin, config }: ChainReader): Confirmations =>
  plugin.networkWait?.(config) ??
  (Predicate.hasProperty(config, "confirmations") && typeof config.confirmations === "number"
    ? config.confirmations
    : 0)

const headOf = ({ depth, reader }: Chain): SourceHead => ({
  latest: depth.latest,
  confirmed: Math.max(0, newestConfirmed(depth, waitOf(reader!)) ?? 0),
})

/** Reads everything after a cursor, up to the end of the block `to`. */
const readBatch = Effect.fnUntraced(function* (
  chain: Chain,
  after: Cursor,
  to: number,
  { interests, version }: InterestSet<unknown>,
): Effect.fn.Return<SourceBatch, never, TestState> {
  const { mistakes } = yield* TestState
  const { eventTime, blockTimes } = chain.reader!.plugin
  const blocks = chain.blocks.slice(nextOf(after), to + 1)
  const events: Array<SourceEvent> = []
  for (const block of blocks) {
    const time = eventTime ? block.time : null
    const seen = new Map(interests.map(({ id }) => [id, [] as Array<{ fields: Fields; time: number }>]))
    for (const index of block.events.keys()) {
      const cursor = { primary: block.primary, secondary: index }
      if (!isAfter(cursor, after)) continue
      for (const interest of interests) {
        const fields = yield* fieldsFor({ chain, block, index }, interest, seen.get(interest.id)!).pipe(
          Effect.catch((problems) => {
            mistakes.add(`monitor ${interest.id}: ${problemsText(problems)}`)
            return Effect.succeed(null)
          }),
        )
        if (fields === null) continue
        seen.get(interest.id)!.push({ fields, time: block.time })
        // The salt gives each fork and each test its own match ids, also if the source makes up no hashes.
        events.push({ cursor, index: block.salt, interests: [interest.id], time, fields: () => fields })
      }
    }
  }
  return {
    events,
    upTo: endOf(to),
    resume: blocks.map(({ primary, hash }) => ({ primary, hash })),
    interests: version,
    ...(blockTimes && { times: blocks.map(({ primary, hash, time }) => ({ primary, hash, time })) }),
  }
})

/** Follows a chain. It polls only when a step asks, and answers once the runtime has committed what the poll found. */
const follow = Effect.fnUntraced(function* (
  chain: Chain,
  run: SourceRun<unknown>,
): Effect.fn.Return<SourceOutcome, never, TestState> {
  const { progress } = yield* TestState
  const { plugin, network } = chain.reader!
  let anchors = run.resume.anchors.toReversed()
  let { cursor } = run.resume
  while (true) {
    const nextPoll = chain.pollAsked.next
    const poll = chain.polls.asked
    const replaced = anchors.findIndex(({ primary, hash }) => chain.blocks[primary]?.hash !== hash)
    if (replaced >= 0)
      return {
        _tag: "Invalidated",
        from: endOf(anchors[replaced - 1]?.primary ?? 0),
        cause: "the test reorganised the chain",
      }
    const head = headOf(chain)
    run.waits!()
    yield* run.head(endOf(head.latest))
    yield* run.polled!(head)
    if (nextOf(cursor) <= head.confirmed) {
      const batch = yield* readBatch(chain, cursor, head.confirmed, yield* run.interests)
      yield* run.emit(batch)
      anchors = [...anchors, ...batch.resume]
      cursor = batch.upTo
    }
    // A source without confirmations, such as Solana's, reads only final blocks.
    const tags = plugin.networkWait === undefined && { safe: head.confirmed, finalized: head.confirmed }
    yield* run.confirm!({ ...chain.depth, ...tags })
    yield* network.condition.pipeline!.allCommitted
    chain.polls.answered = poll
    progress.notify()
    yield* nextPoll
  }
})

/** Builds the source of a network in place of its plugin's `make`. */
export const makeTestSource = Effect.fnUntraced(function* (
  config: unknown,
): Effect.fn.Return<Source<unknown>, never, TestState> {
  const state = yield* TestState
  const withState = Effect.provideService(TestState, state)
  const running = Option.all([yield* Effect.serviceOption(SupervisedNetwork), yield* Effect.serviceOption(Plugins)])
  const own = Option.map(running, ([network, plugins]) => {
    const chain = state.chainOf(network.network)
    const { definition } = network.catalog.networks.get(network.network)!
    chain.reader = { network, config, plugin: pluginOfNetwork(plugins, definition)! }
    return chain
  })
  // A source that is built for a request, such as a backtest, is told only its config.
  const findChain = Effect.suspend(() => {
    const chain =
      Option.getOrUndefined(own) ??
      state.chains.values().find(({ reader }) => isDeepStrictEqual(reader?.config, config))
    return chain
      ? Effect.succeed(chain)
      : Effect.fail(new SourceRefused({ reason: "the network has no chain in this test yet; give it a monitor" }))
  })
  return {
    start: Effect.succeed(endOf(0)),
    isLocal: Effect.succeed(true),
    head: Effect.map(findChain, headOf),
    run: (run) => Effect.flatMap(findChain, (chain) => withState(follow(chain, run))),
    scan: ({ from, to, interests }) =>
      Stream.fromEffect(
        Effect.flatMap(findChain, (chain) => withState(readBatch(chain, endOf(from - 1), to, interests))),
      ),
    blockAt: Effect.fnUntraced(function* (primary: number) {
      const block = (yield* findChain).blocks[primary]
      if (block === undefined)
        return yield* new SourceUnavailable({ reason: `the test has not mined block ${primary}` })
      return { primary, hash: block.hash, time: block.time }
    }),
  }
})
