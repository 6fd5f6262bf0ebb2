import { Effect, Stream } from "effect"
import { Ledgers, noAnswers, type Source } from "../../../core/plugin/index.ts"
import { measureBlockMs } from "../../shared/block-pace.ts"
import { withBalances } from "../../shared/blocks/balances.ts"
import { followBlocks } from "../../shared/blocks/follow.ts"
import { recheckBlocks, scanBlocks } from "../../shared/blocks/scan.ts"
import {
  configuredStart,
  connectNodes,
  findEarliest,
  findStart,
  orUnavailable,
  spareRequestsOf,
  urgently,
} from "../../shared/json-rpc/index.ts"
import { makeStartCheck } from "../../shared/json-rpc/old-head.ts"
import { withReadableAnswers } from "../../shared/unreadable.ts"
import { makeChains } from "./chain.ts"
import { chainCheck, TEST_CHAINS } from "./chain-check.ts"
import { type Config, GENESIS_HASHES } from "./config.ts"
import { forecast } from "./forecast.ts"
import { watchedFunds } from "./funds/steps.ts"
import { nodeHeadAt, withProcessed } from "./head.ts"
import { findArrivals } from "./funds/new-tokens.ts"
import { inspect } from "./inspect.ts"
import { locate } from "./locate.ts"
import { dialect, getChain, getFirstSlot, getSlot, headerUpTo } from "./rpc.ts"
import type { Selector } from "./selector.ts"
import { ANSWERS } from "./stored.ts"
import { describeTransaction } from "./transaction.ts"
import { askNodesOf } from "./ask-nodes.ts"
import { checkPayment } from "./check-payment.ts"

const EXPERIMENTAL =
  "solana-rpc is experimental: it was tested against LiteSVM behind a mock node and against one recorded mainnet block, but not against a Solana node"

export const makeSource = Effect.fn("solana-rpc.make")(function* (config: Config) {
  const { followed, ...cluster } = chainCheck(config)
  const nodes = yield* connectNodes(config, dialect, cluster)
  const ledgers = yield* Ledgers
  const { once, keeping, following } = makeChains(nodes, followed, () => !(config.whole_blocks ?? ledgers.useDefault()))

  const check = yield* makeStartCheck
  /** The newest finalized slot. A block must confirm it, because a false head would skip every slot up to it. */
  const latest = nodes.use(({ client }) =>
    getSlot(client).pipe(
      Effect.flatMap((slot) => nodeHeadAt(client, slot)),
      Effect.flatMap((head) => check(client.label, head)),
    ),
  )

  const measureSlotMs = nodes
    .use(({ client }) => Effect.all([getFirstSlot(client), getSlot(client)]))
    .pipe(
      orUnavailable,
      Effect.flatMap(([first, last]) => measureBlockMs(once.blockAt, first, last)),
    )

  const source: Source<Selector> = {
    start: findStart(nodes, config.start, {
      earliest: findEarliest(nodes, ({ client }) => Effect.map(getFirstSlot(client), (number) => ({ number }))),
      latest,
      hashAt: (slot) => nodes.use(({ client }) => Effect.map(headerUpTo(client, slot), ({ hash }) => hash)),
    }),
    configuredStart: configuredStart(config),
    run: (run) =>
      Effect.andThen(
        Effect.logWarning(EXPERIMENTAL),
        followBlocks(
          nodes,
          withBalances(following(run), watchedFunds, run.answers ?? noAnswers),
          config.poll_interval_ms,
          run,
        ),
      ),
    // Only a change of a list comes with records.
    scan: (range) => {
      const usual = range.records === undefined ? once : keeping
      const chain = range.thorough ? makeChains(nodes, followed, () => false).once : usual
      return scanBlocks(withBalances(chain, watchedFunds, range.answers ?? noAnswers), range)
    },
    // A new chain has kept no blocks, and a recheck should find what an index has left out.
    recheck: (request) =>
      Stream.suspend(() =>
        recheckBlocks(
          withBalances(makeChains(nodes, followed, () => false).once, watchedFunds, request.answers ?? noAnswers),
          request,
        ),
      ),
    head: urgently(Effect.flatMap(once.head, (head) => withProcessed(nodes, head))),
    chainOfNodes: orUnavailable(nodes.use(({ client }) => getChain(client))),
    isLocal: nodes
      .use(({ client }) => Effect.map(getChain(client), (name) => !GENESIS_HASHES.has(name)))
      .pipe(orUnavailable),
    isTestnet: orUnavailable(nodes.use(({ client }) => Effect.map(getChain(client), (name) => TEST_CHAINS.has(name)))),
    askNodes: askNodesOf(nodes),
    checkPayment: (claim) => checkPayment(source.scan, claim),
    blockAt: once.blockAt,
    forecast: (interests) => Effect.map(measureSlotMs, (slotMs) => forecast(config, interests, slotMs)),
    spareRequests: spareRequestsOf(nodes),
    locate: (subject, interest) => locate(nodes, subject, interest),
    transaction: (hash) => describeTransaction(nodes, hash),
    inspect: (address, options) => inspect(nodes, address, options),
    findArrivals: (holders) => findArrivals(nodes, holders),
  }
  return yield* withReadableAnswers(source, ANSWERS)
})
