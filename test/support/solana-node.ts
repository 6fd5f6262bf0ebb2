import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { address } from "@solana/kit"
import { Effect, type Scope } from "effect"
import type { RecordedBlock, SolanaLedger } from "./solana-ledger.ts"

/* A mock of a Solana node over a ledger. Several nodes can serve one ledger, each with its own faults. */

const MESSAGES: Readonly<Record<number, string>> = {
  [-32001]: "Block cleaned up, does not exist on node",
  [-32004]: "Block not available for slot",
  [-32005]: "Node is behind by 200 slots",
  [-32007]: "Slot was skipped, or missing due to ledger jump to recent snapshot",
  [-32009]: "Slot was skipped, or missing in long-term storage",
  [-32011]: "Transaction history is not available from this node",
  [-32014]: "Block status not yet available",
  [-32015]: "Transaction version (2) is not supported by the requesting client",
  [-32016]: "Minimum context slot has not been reached",
  [-32019]: "Failed to query long-term storage; please try again",
  [-32601]: "Method not found",
  [-32602]: "Invalid params",
}

export class NodeError extends Error {
  readonly code: number

  constructor(code: number) {
    super(MESSAGES[code])
    this.code = code
  }
}

export interface SolanaCall {
  readonly method: string
  readonly params: ReadonlyArray<any>
}

export class SolanaNode {
  url = ""
  readonly calls: Array<SolanaCall> = []
  genesisHash: string
  /** Blocks that it lacks, each with the code that `getBlock` answers, or null for a null result. */
  readonly holes = new Map<number, number | null>()
  /** What `getBlock` answers for a skipped slot. */
  skippedCode: number | null = -32007
  /** It has pruned the blocks before this slot. */
  first = 0
  /** It lags, and knows no later slot. */
  last = Infinity
  /** It has processed the later slots, but not finalized them. */
  finalized = Infinity
  /** Changes an answer, or throws a `NodeError`. */
  alter: (call: SolanaCall, result: any) => unknown = (_, result) => result
  readonly #ledger: SolanaLedger

  constructor(ledger: SolanaLedger) {
    this.#ledger = ledger
    this.genesisHash = ledger.genesisHash
  }

  /** The config of a network that reads only this node. */
  get config(): { readonly chain: string; readonly urls: ReadonlyArray<string>; readonly poll_interval_ms: number } {
    return { chain: this.#ledger.genesisHash, urls: [this.url], poll_interval_ms: 20 }
  }

  /** The slots for which transactions were asked. */
  get slotsRead(): ReadonlyArray<number> {
    const whole = this.calls.filter(({ method, params }) => method === "getBlock" && isWhole(params[1]))
    return whole.map(({ params }) => params[0])
  }

  answer(call: SolanaCall): { readonly result: unknown } | { readonly error: object } {
    this.calls.push(call)
    try {
      return { result: this.alter(call, this.#result(call)) }
    } catch (error) {
      if (!(error instanceof NodeError)) throw error
      return { error: { code: error.code, message: error.message } }
    }
  }

  #newestUpTo(limit: number): number {
    return [...this.#ledger.blocks.keys()].findLast((slot) => slot <= limit)!
  }

  get #head(): number {
    return this.#newestUpTo(Math.min(this.last, this.finalized))
  }

  get #blocks(): ReadonlyArray<RecordedBlock> {
    const has = ({ slot }: RecordedBlock) =>
      slot >= this.first && slot <= Math.min(this.last, this.finalized) && !this.holes.has(slot)
    return [...this.#ledger.blocks.values()].filter(has)
  }

  /** Newest first. */
  get #transactions() {
    return this.#blocks.flatMap(({ slot, transactions }) => transactions.map((one) => ({ ...one, slot }))).toReversed()
  }

  #result({ method, params }: SolanaCall): unknown {
    const options = params.at(-1)
    if (method === "getSlot" && options?.commitment === "processed") return this.#newestUpTo(this.last)
    if (options?.commitment !== undefined && options.commitment !== "finalized") throw new NodeError(-32602)
    if (options?.minContextSlot > this.#head) throw new NodeError(-32016)
    switch (method) {
      case "getGenesisHash":
        return this.genesisHash
      case "getHealth":
        return "ok"
      case "getSlot":
        return this.#head
      case "getFirstAvailableBlock":
        return this.#blocks[0]!.slot
      case "getBlocks":
        if (params[1] - params[0] > 500_000) throw new NodeError(-32602)
        return this.#blocks.map(({ slot }) => slot).filter((slot) => slot >= params[0] && slot <= params[1])
      case "getBlock":
        return this.#block(params[0], options)
      case "getSignaturesForAddress": {
        const all = this.#transactions
        const before = all.findIndex(({ signature }) => signature === options.before)
        // Nodes answer so for a signature that they do not know.
        if (options.before !== undefined && before === -1) return []
        const listing = all.slice(before + 1).filter(({ keys }) => keys.includes(params[0]))
        return listing
          .slice(0, options.limit ?? 1000)
          .map(({ signature, slot, json }) => ({ signature, slot, err: json.meta["err"] }))
      }
      case "getSignatureStatuses": {
        const found = this.#transactions.find(({ signature }) => signature === params[0][0])
        const status = found && { slot: found.slot, err: found.json.meta["err"], confirmationStatus: "finalized" }
        return { context: { slot: this.#head }, value: [status ?? null] }
      }
      case "getAccountInfo":
        return { context: { slot: this.#head }, value: this.#ledger.accountInfo(address(params[0])) }
      case "getTokenAccountsByOwner":
        return { context: { slot: this.#head }, value: this.#ledger.tokenAccounts(params[0], params[1].programId) }
      default:
        throw new NodeError(-32601)
    }
  }

  #block(slot: number, options: any): unknown {
    if (slot < this.first) throw new NodeError(-32001)
    if (slot > this.#head) throw new NodeError(-32004)
    const block = this.#ledger.blocks.get(slot)
    if (block === undefined || this.holes.has(slot)) {
      const code = block === undefined ? this.skippedCode : this.holes.get(slot)!
      if (code === null) return null
      throw new NodeError(code)
    }
    const { slot: _, transactions, ...header } = block
    // A node takes the parent's hash from its own ledger.
    const lacksParent = block.parentSlot < this.first || this.holes.has(block.parentSlot)
    if (lacksParent) header.previousBlockhash = "1".repeat(32)
    if (!isWhole(options)) return header
    if (options.encoding !== "json") throw new NodeError(-32602)
    const isKnown = (version: unknown) =>
      version === "legacy" || Number(version) <= options.maxSupportedTransactionVersion
    if (!transactions.every(({ version }) => isKnown(version))) throw new NodeError(-32015)
    return { ...header, transactions: transactions.map(({ json }) => structuredClone(json)) }
  }
}

const isWhole = (options: any): boolean => options.transactionDetails !== "none"

/** Writes bigints as numbers with all their digits, as nodes do. */
export const nodeJson = (value: unknown): string =>
  JSON.stringify(value, (_, part) => (typeof part === "bigint" ? `bigint:${part}` : part)).replaceAll(
    /"bigint:(\d+)"/g,
    "$1",
  )

/** Serves a ledger until the scope closes. */
export const solanaNode = (ledger: SolanaLedger): Effect.Effect<SolanaNode, never, Scope.Scope> =>
  Effect.gen(function* () {
    const node = new SolanaNode(ledger)
    const answer = ({ id, method, params }: any) => ({ jsonrpc: "2.0", id, ...node.answer({ method, params }) })
    const server = createServer(async (request, response) => {
      // A client that is interrupted leaves its request unfinished.
      const body = await text(request).catch(() => null)
      if (body === null) return
      const asked = JSON.parse(body)
      response.setHeader("content-type", "application/json")
      response.end(nodeJson(Array.isArray(asked) ? asked.map(answer) : answer(asked)))
    })
    yield* Effect.acquireRelease(
      Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
      () => Effect.sync(() => server.close().closeAllConnections()),
    )
    node.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    return node
  })
