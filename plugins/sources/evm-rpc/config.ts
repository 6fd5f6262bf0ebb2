import { Schema } from "effect"
import { Confirmations } from "../../../core/plugin/index.ts"
import {
  between,
  hasNodeUrl,
  HTTP,
  nodeFields,
  orElse,
  pollIntervalField,
  startField,
  urlOrReference,
  WEB_SOCKET,
} from "../../shared/json-rpc/index.ts"
import { LOCAL_CHAINS } from "./chains/table.ts"

/** Where inspections look ABIs up. Without a URL, the public service is asked. */
const AbiServices = Schema.Union([
  Schema.Literal(false),
  Schema.Struct({
    sourcify_url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
      description: "A Sourcify server, instead of the public one.",
    }),
    etherscan_url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
      description: "An Etherscan API, instead of the public one.",
    }),
    etherscan_key: Schema.optionalKey(Schema.NonEmptyString).annotateKey({
      description: "An Etherscan API key. If set, ABIs are also looked up on Etherscan.",
    }),
  }),
])

/** Where the transactions that wait for a Safe's signatures are read. */
const SafeService = Schema.Struct({
  api_key: Schema.optionalKey(Schema.NonEmptyString).annotateKey({
    description: "A Safe API key, which allows ten times as many requests.",
  }),
  queue_url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
    description:
      "The base URL of a Queue Service, before /api/v1. If you set this or url, only the URLs that you set are used.",
  }),
  url: Schema.optionalKey(urlOrReference(HTTP)).annotateKey({
    description: "The chain's base URL at a Transaction Service, the older API for proposals, before /api/v2.",
  }),
})

/**
 * The config of an `evm-rpc` network. `start` is the first block to watch. `ws_url` announces new blocks between polls.
 * `audit` compares emitted logs with the receipts of their blocks.
 */
export const Config = Schema.Struct({
  chain_id: between(1, Number.MAX_SAFE_INTEGER).annotateKey({
    description: "The chain's id, such as 1 for Ethereum. Every node must report it.",
  }),
  ...nodeFields,
  ws_url: Schema.optionalKey(urlOrReference(WEB_SOCKET)).annotateKey({
    description: "The WebSocket URL of a node, for notifications between polls.",
  }),
  confirmations: Confirmations.pipe(orElse<number | "safe" | "finalized">(12)).annotateKey({
    description: "How deep a block must be before it is read: a number of blocks, safe or finalized.",
  }),
  start: startField(/^0x[0-9a-fA-F]{64}$/),
  poll_interval_ms: pollIntervalField(1000),
  max_block_range: between(1, 1_000_000)
    .pipe(orElse(1000))
    .annotateKey({ description: "The maximum number of blocks in one eth_getLogs request." }),
  audit: Schema.optionalKey(
    Schema.Literals(["receipts", false]).annotate({ message: 'expected "receipts" or false' }),
  ).annotateKey({
    description:
      "Compares logs with their blocks' receipts, to find those that a node omits. By default, it is on while the network has a ledger.",
  }),
  trust_logs: Schema.optionalKey(Schema.Boolean).annotateKey({
    description:
      "Reads new blocks in ranges, without each block's header. On a fast chain that costs far less, but a log that the node omits goes unnoticed. It does not apply while a monitor includes payment.",
  }),
  head_first: Schema.optionalKey(Schema.Boolean).annotateKey({
    description:
      "Jumps to the newest block if the network cannot catch up in half a minute, and reads the skipped blocks later if it can. It is refused on a network with a monitor that includes payment.",
  }),
  abi_services: Schema.optionalKey(AbiServices).annotateKey({
    description:
      "Where to look up a contract's ABI when an address is inspected. {} asks Sourcify, and false turns lookups off. A public chain needs one of them before it gets a watch.",
  }),
  safe_service: Schema.optionalKey(SafeService).annotateKey({
    description: "Turns on reading proposed Safe transactions, from Safe's own services unless you set a URL.",
  }),
}).check(hasNodeUrl)
export type Config = typeof Config.Type

/** Whether a chain is one for development. These clients can also run a fork that has a public chain's id. */
export const isLocalChain = (chainId: number, client: unknown): boolean =>
  LOCAL_CHAINS.has(chainId) || (typeof client === "string" && /^(anvil|hardhat|ganache)/i.test(client))

/** Blocks this close to the head are read with their headers, which link them and reveal missing logs. */
export const NEAR_BLOCKS = 64
/** The most blocks near the head that are read and emitted together, unless a poll usually brings more. */
export const NEAR_BATCH = 32

/** How many blocks before the head this network reads with their headers. */
export const nearBlocks = ({ confirmations }: Pick<Config, "confirmations">): number =>
  Math.max(NEAR_BLOCKS, typeof confirmations === "number" ? confirmations : 0)
