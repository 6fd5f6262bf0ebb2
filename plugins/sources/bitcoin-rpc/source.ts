import { Effect, type Scope } from "effect"
import type { Egress, PluginRefused, Secrets, Source } from "../../../core/plugin/index.ts"
import {
  configuredStart,
  connectNodes,
  findEarliest,
  findStart,
  spareRequestsOf,
  urgently,
} from "../../shared/json-rpc/index.ts"
import { RpcFailure, type RpcNode } from "../../shared/json-rpc/index.ts"
import { makeStartCheck, type StartCheck } from "../../shared/json-rpc/old-head.ts"
import { withReadableAnswers } from "../../shared/unreadable.ts"
import { CHAINS, usualConfirmations } from "./chains.ts"
import type { Config } from "./config.ts"
import { chainCheck } from "./identify.ts"
import { locate } from "./locate.ts"
import { CHAIN_INFO, ChainInfo, dialect } from "./node.ts"
import { inspect } from "./presets.ts"
import { ChainReader } from "./reader.ts"
import type { Selector } from "./selector.ts"
import { readsWithSpends } from "./spends/index.ts"
import { nodeHeadOf } from "./tips.ts"
import { ANSWERS } from "./stored.ts"
import { describeTransaction } from "./transaction.ts"
import { askNodesOf } from "./ask-nodes.ts"
import { checkPayment } from "./check-payment.ts"

const DAY = 86_400_000

/** The calls for a new block on Bitcoin. The other chains need a few less to identify the node. */
const CALLS_PER_BLOCK = 10

/** Finds the block for `start: latest`. It fails while the node is syncing, because the start is stored permanently. */
const findLatest = Effect.fnUntraced(function* ({ tips, chain }: ChainReader, check: StartCheck) {
  const tip = yield* tips.poll
  const syncing = tips.syncing(tip)
  if (syncing === null) return yield* check(tip.node.client.label, nodeHeadOf(chain, tip))
  return yield* new RpcFailure({ kind: "missing", reason: `${syncing}; the network starts when it has caught up` })
})

const oldestAt = ({ client }: RpcNode) =>
  Effect.map(client.get(ChainInfo, CHAIN_INFO), ({ pruneheight = 0 }) => ({ number: pruneheight }))

export const makeSource = Effect.fn("bitcoin-rpc.make")(function* (
  config: Config,
): Effect.fn.Return<Source<Selector>, PluginRefused, Egress | Secrets | Scope.Scope> {
  const chain = CHAINS[config.chain]
  const nodes = yield* connectNodes(config, dialect, chainCheck(config.chain))
  const confirmations = config.confirmations ?? usualConfirmations(chain)
  const reader = new ChainReader(nodes, chain, confirmations)
  const source: Source<Selector> = {
    start: findStart(nodes, config.start, {
      earliest: findEarliest(nodes, oldestAt),
      latest: findLatest(reader, yield* makeStartCheck),
      hashAt: (height) => Effect.map(reader.header(height), ({ hash }) => hash),
    }),
    configuredStart: configuredStart(config),
    reusable: true,
    ...readsWithSpends(reader, config.poll_interval_ms),
    head: urgently(
      Effect.map(reader.head, ({ mined, confirmed, staleness }) => ({ latest: mined, confirmed, staleness })),
    ),
    isTestnet: Effect.succeed(chain.network !== "main"),
    askNodes: askNodesOf(reader),
    checkPayment: (claim) => checkPayment(source.scan, claim),
    blockAt: reader.blockAt,
    locate: (subject, interest) => locate(reader, subject, interest),
    transaction: (hash) => describeTransaction(reader, hash),
    inspect: (address) => Effect.succeed(inspect(chain, address)),
    forecast: () =>
      Effect.succeed({
        followingCalls: (nodes.list.length * DAY) / config.poll_interval_ms + (CALLS_PER_BLOCK * DAY) / chain.blockMs,
        selectorCalls: 0,
        delayMs: confirmations * chain.blockMs,
        isUnconfirmed: confirmations === 0 && chain.network !== "local",
      }),
    spareRequests: spareRequestsOf(nodes),
  }
  return yield* withReadableAnswers(source, ANSWERS)
})
