import { Effect, Option, Predicate, Redacted, Schema } from "effect"
import type { Chain } from "viem"
import {
  counted,
  Egress,
  formatDuration,
  isSecretReference,
  type NetworkPurpose,
  type RecognisedNode,
  secretsOf,
} from "../../../../core/plugin/index.ts"
import { makeTransport } from "../../../shared/json-rpc/index.ts"
import { oldHeadLimits } from "../../../shared/json-rpc/old-head.ts"
import { ANSWER_SECONDS, readNodeUrl, unusableNode } from "../../../shared/json-rpc/recognise.ts"
import { knownChain, LOCAL_CHAINS } from "../chains/table.ts"
import { isLocalChain } from "../config.ts"
import { nodeHeadOf } from "../following/head/local-or-public.ts"
import { findLimits } from "./node-limits.ts"
import { evmDialect } from "../rpc/client.ts"

const LEAST_CONFIRMATIONS = 12
const CONFIRMATION_MS = 30_000
/** Over how many blocks the block time is measured. Timestamps are whole seconds, so a fast chain needs many. */
const MEASURED_BLOCKS = 100
/** Up to this block time, a poll for each block would cost too much. */
const FAST_BLOCK_MS = 3000
/**
 * The longest poll interval of a network for alerts. With the 30 s between two readings of state, an alarm still comes
 * within a minute.
 */
const LONGEST_POLL_MS = 15_000
/**
 * The most blocks that one poll of a fast chain should bring. Some nodes serve little more than these newest blocks.
 */
const MOST_BLOCKS_PER_POLL = 60

const Quantity = Schema.String.check(Schema.isPattern(/^0x[\da-f]{1,13}$/i))
const Header = Schema.Struct({
  number: Quantity,
  timestamp: Quantity,
  hash: Schema.optional(Schema.String),
  transactions: Schema.optional(Schema.Unknown),
})

/** Where nodes and providers usually serve HTTP, given their WebSocket. */
const httpBeside = (socket: URL): URL => {
  const url = new URL(socket.href.replace(/^ws/, "http"))
  url.pathname = url.pathname.replace(/\/ws(?=\/|$)/, "")
  return url
}

const connect = Effect.fnUntraced(function* (url: URL) {
  const endpoint = { label: url.host, url: Redacted.make(url), secrets: secretsOf({ url }) }
  const { send, failure } = makeTransport(yield* Egress, endpoint, evmDialect)
  return <A>(schema: Schema.Decoder<A>, method: string, ...params: ReadonlyArray<unknown>) =>
    Effect.flatten(send([{ method, params }])).pipe(
      Effect.flatMap(([answer]) => Effect.fromResult(answer!)),
      Effect.flatMap((result) =>
        Effect.mapError(Schema.decodeUnknownEffect(schema)(result), () =>
          failure("malformed", `${method}: the answer is not what an EVM node gives`),
        ),
      ),
      Effect.timeoutOrElse({
        duration: ANSWER_SECONDS * 1000,
        orElse: () => failure("unreachable", `no answer within ${ANSWER_SECONDS} s`),
      }),
    )
})

const NO_HTTP = "Blocks are read over HTTP, which is not served beside this WebSocket; give the node's HTTP URL"

const nameOf = Effect.fnUntraced(function* (chainId: number) {
  if (LOCAL_CHAINS.has(chainId)) return "local"
  const chains: ReadonlyArray<Chain> = Object.values(yield* Effect.promise(() => import("viem/chains")))
  const names = chains.filter(({ id }) => id === chainId).map(({ name }) => name)
  // Variants have longer names. Unrelated chains that share an id leave it unnamed.
  const [name] = names.toSorted((a, b) => a.length - b.length)
  return name !== undefined && names.every((other) => other.startsWith(name)) ? name : null
})

const idOf = (name: string): string =>
  name
    .replace(/^OP\b/, "Optimism")
    .replace(/ (?:Mainnet|One)$/, "")
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, "-")
    .replaceAll(/^-|-$/g, "")

/** How long a network waits for a block, with a sentence for the summary and one for the seed. */
interface Wait {
  readonly confirmations: number | "finalized"
  readonly summary: string
  readonly comment: string
}

const WAITS: Readonly<Record<NetworkPurpose | "local", Wait>> = {
  local: {
    confirmations: 0,
    summary: "It is local, so blocks are read at once.",
    comment: "A local chain may mine only on demand, so nothing waits for further blocks.",
  },
  alerts: {
    confirmations: 0,
    summary: "Blocks are read at once, and a reorg retracts their messages.",
    comment:
      "Alarms come at once, and are retracted if their block is replaced. To credit deposits, give the sink that does so confirmations: finalized, and remove any head_first here.",
  },
  deposits: {
    confirmations: "finalized",
    summary:
      "Blocks are read when they are finalized, and audited with eth_getBlockReceipts. Before you go live, list three independent nodes, one of them with call traces.",
    comment:
      "A deposit is reported when its block can no longer be replaced. That is too late for alarms. To have both, first give each sink that credits deposits confirmations: finalized, and then set this to 0.",
  },
}

const usualWait = (blockMs: number): Wait => {
  const confirmations = Math.max(LEAST_CONFIRMATIONS, blockMs > 0 ? Math.round(CONFIRMATION_MS / blockMs) : 0)
  const delay = blockMs > 0 ? `, about ${formatDuration(Math.round((confirmations * blockMs) / 1000) * 1000)}` : ""
  return {
    confirmations,
    summary: `Blocks are read after ${counted(confirmations, "confirmation")}${delay}.`,
    comment: `How deep a block must be${delay}. With fewer, messages come sooner and are retracted more often. To credit deposits, use finalized, here or in the sink that does so.`,
  }
}

/** The poll interval of a network for alerts: one poll for each block of a slow chain, or for many of a fast one. */
const alertsPollMs = (blockMs: number): number => {
  const wanted = blockMs > FAST_BLOCK_MS ? blockMs : MOST_BLOCKS_PER_POLL * blockMs
  return Math.min(LONGEST_POLL_MS, Math.max(1000, Math.round(wanted / 1000) * 1000))
}

/** Asks the node at a URL, or at a reference to one, which chain it serves, and chooses the settings for it. */
export const recogniseEvm = Effect.fnUntraced(function* (written: string, purpose?: NetworkPurpose, mayTrade = false) {
  const isReference = isSecretReference(written)
  const given = yield* readNodeUrl(written, 8545)
  const isSocket = given.protocol.startsWith("ws")
  const url = isSocket ? httpBeside(given) : given
  const call = yield* connect(url)
  const [id, head] = yield* Effect.all([
    call(Quantity, "eth_chainId"),
    call(Header, "eth_getBlockByNumber", "latest", false),
  ]).pipe(Effect.mapError((cause) => unusableNode(cause, "an EVM node", isSocket ? NO_HTTP : undefined)))
  const chainId = Number(id)
  const height = Number(head.number)
  // The first block's time is often 0.
  const span = Math.min(MEASURED_BLOCKS, height - 1)
  const { client, earlier, name } = yield* Effect.all(
    {
      client: Effect.orElseSucceed(call(Schema.String, "web3_clientVersion"), () => ""),
      earlier:
        span < 1
          ? Effect.succeedNone
          : Effect.option(call(Header, "eth_getBlockByNumber", `0x${(height - span).toString(16)}`, false)),
      name: nameOf(chainId),
    },
    { concurrency: "unbounded" },
  )
  const isLocal = isLocalChain(chainId, client)
  const blockMs = Option.isSome(earlier)
    ? ((Number(head.timestamp) - Number(earlier.value.timestamp)) * 1000) / span
    : 0
  // A fork of a public chain rehearses the settings that were asked for.
  const asked = purpose === undefined || LOCAL_CHAINS.has(chainId) ? undefined : WAITS[purpose]
  const wait = asked ?? (isLocal ? WAITS.local : usualWait(blockMs))
  const headFirst = mayTrade && purpose === "alerts"
  const isThrifty = mayTrade && asked === WAITS.alerts
  const { nodesOmitLogs = false, quirks = [] } = knownChain(chainId) ?? {}
  const audits = purpose === "deposits" || (nodesOmitLogs && !isLocal)
  const trustsLogs = isThrifty && !audits && blockMs > 0
  const pollMs = isThrifty ? alertsPollMs(blockMs) : isLocal ? 250 : 1000
  const trades = [
    isThrifty && `To save calls, the node is polled every ${formatDuration(pollMs)}.`,
    trustsLogs && "Its logs are trusted, so one that it omits goes unnoticed.",
    headFirst &&
      "After long downtime, the server jumps to the newest block, and reads the skipped ones in the background. An alarm for an event in those blocks comes late, or not at all if the node is too limited.",
  ].filter(Predicate.isString)
  const [transaction] = Array.isArray(head.transactions) ? head.transactions.filter(Predicate.isString) : []
  const { limits, lacksBlockReceipts } = yield* findLimits(
    (method, ...params) => call(Schema.Unknown, method, ...params),
    {
      head: { number: height, hash: head.hash, transaction },
      blockMs: isLocal && asked === undefined ? 0 : blockMs,
      headFirst,
      trustsLogs,
      audits,
      client,
    },
  )
  // A public chain's audit can use a node that is added later. A local chain would keep the fault for good.
  const cannotAudit = isLocal && lacksBlockReceipts
  const ask = (method: string) => Effect.orElseSucceed(call(Schema.Unknown, method), () => null)
  const oldHead = yield* oldHeadLimits(nodeHeadOf(chainId, ask, { number: height, timestamp: Number(head.timestamp) }))
  return {
    id: idOf(name ?? "") || `chain-${chainId}`,
    summary: `chain ${chainId}${name === null || name === "local" ? "" : ` (${name})`}, at block ${height}. ${[wait.summary, ...trades].join(" ")}`,
    limits: [...oldHead, ...limits, ...quirks],
    config: {
      chain_id: chainId,
      urls: [isReference ? written : url.href],
      ...(isSocket && { ws_url: given.href }),
      confirmations: wait.confirmations,
      start: "latest",
      poll_interval_ms: pollMs,
      ...(audits && { audit: cannotAudit ? false : "receipts" }),
      ...(trustsLogs && { trust_logs: true }),
      ...(headFirst && { head_first: true }),
    },
    comments: {
      urls: "Add more nodes, and the network outlasts the failure of one.",
      ws_url: "Announces new blocks between polls.",
      confirmations: wait.comment,
      poll_interval_ms: isThrifty
        ? "An alarm may wait this long. A shorter interval costs more calls."
        : "The base interval. Polling adapts to the chain's block time.",
      trust_logs:
        "Saves the calls that check the node's logs. A log that the node omits then goes unnoticed; balances and owners are still read.",
      head_first:
        "After a long stop, goes on at the head, and reads the gap later as far as the node serves it. Remove it if a ledger depends on this network.",
      audit: cannotAudit
        ? "This node serves no block receipts, so its logs cannot be compared with them."
        : `${nodesOmitLogs ? "This chain's nodes" : "Nodes"} can leave logs out, so they are compared with the receipts.`,
    },
  } satisfies RecognisedNode
})
