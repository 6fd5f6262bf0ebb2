import { Effect, Result } from "effect"
import type { Interest, JsonObject, Located, Source, SourceError, Subject } from "../../../../../core/plugin/index.ts"
import { fullBlockOf } from "../../reading/block-reads.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { unavailable } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Selector } from "../../selectors/selector.ts"
import type { Header } from "../../wire/header.ts"
import { readLogs } from "../../wire/logs.ts"
import { callOnceExecuted } from "../../reading/logs/executed.ts"
import { logsIn } from "../../reading/logs/from-receipts.ts"
import { type PlacedReceipt, readReceipt, transactionReceipt } from "../../wire/receipt.ts"
import { readTransaction, readTransactions } from "../../wire/transactions.ts"
import { isWordHex, optionalQuantity, readObject } from "../../wire/values.ts"
import { type Contents, describeContents } from "./contents.ts"

const orUnavailable = <A>(read: Reading<A>) => Effect.catchTag(read, "RpcFailure", unavailable)

export const NO_HASH = { _tag: "Malformed", expected: "a hash: 0x and 64 hex digits" } as const

/** A transaction on the canonical chain. */
export interface Mined extends Contents {
  readonly receipt: PlacedReceipt
  /** The transaction and its receipt as the node sent them. */
  readonly answers: Readonly<Record<"sent" | "receipt", Readonly<Record<string, unknown>>>>
}

interface Absence extends Pick<Contents, "transactions"> {
  readonly status: "PENDING" | "ORPHANED" | "UNKNOWN"
  readonly reason: string
}

/** What one node knows of a transaction; null if nothing. */
const askAbout = Effect.fnUntraced(function* ({ client }: RpcNode, hash: string) {
  const calls = [{ method: "eth_getTransactionByHash", params: [hash] }, transactionReceipt(hash)]
  const [sent, receipt] = yield* Effect.forEach(yield* client.batch(calls), (answer) => Effect.fromResult(answer))
  if (sent == null) return null
  return yield* client.read(() => {
    const transactions = readTransaction(sent, 0)
    const mined = receipt == null ? null : readReceipt(receipt)
    const number = mined?.blockNumber ?? null
    if (mined === null || number === null)
      return { block: optionalQuantity(readObject(sent, "a transaction")["blockNumber"]), transactions, mined: null }
    const answers = { sent: readObject(sent, "a transaction"), receipt: readObject(receipt, "a receipt") }
    const { logs } = readLogs(logsIn(answers.receipt), number, number)
    return {
      block: number,
      transactions,
      mined: { receipt: mined, isReverted: mined.status === "reverted", logs, answers },
    }
  })
})

/**
 * Looks a transaction up by its hash. It asks every node, because one may lag, be on another fork, or have no index of
 * old transactions.
 */
export const findTransaction: (chain: Chain, hash: string) => Reading<Mined | Absence> = Effect.fnUntraced(function* (
  chain: Chain,
  hash: string,
) {
  let absence: Absence | null = null
  const failures = []
  for (const node of chain.nodes.list) {
    const answer = yield* Effect.result(chain.nodes.on(node, (asked) => askAbout(asked, hash)))
    if (Result.isFailure(answer)) failures.push(answer.failure)
    if (Result.isFailure(answer) || answer.success === null) continue
    const { block, transactions, mined } = answer.success
    const absent = (status: Absence["status"], reason: string) => ({ status, reason, transactions })
    if (block === null)
      absence ??= absent("PENDING", "The transaction is pending: it is in no block yet. Ask again when it is mined.")
    else if (mined === null)
      absence = absent(
        "UNKNOWN",
        `The transaction is in block ${block}, but no node has its receipt. Ask about that block.`,
      )
    else {
      const [header] = (yield* chain.nodes.use((asked) => chain.headersOn(asked, [block]), { from: block })).headers
      if (header?.hash === mined.receipt.blockHash) return { ...mined, transactions, header, only: hash }
      absence = absent(
        "ORPHANED",
        `The transaction is orphaned: it was in a block ${block} that is not on the chain now.`,
      )
    }
  }
  if (absence !== null) return absence
  if (failures.length === chain.nodes.list.length) return yield* failures[0]!
  const asked = failures.length === 0 ? "No node of the network" : "No node that answered"
  const reason = `${asked} knows this transaction. It may be of another chain, dropped, orphaned by a reorg, or older than the nodes' index of transactions; then ask about its block.`
  return { status: "UNKNOWN", reason, transactions: [] } satisfies Absence
})

const readBlock = ({ nodes }: Chain, header: Header): Reading<Contents> =>
  nodes.use(
    Effect.fnUntraced(function* (node) {
      const block = yield* fullBlockOf(node, header)
      const call = { method: "eth_getLogs", params: [{ blockHash: header.hash }] }
      const logs = yield* callOnceExecuted(node, call, header.number)
      return yield* node.client.read(() => ({
        header,
        only: null,
        isReverted: false,
        transactions: readTransactions(block, null),
        logs: readLogs(logs, header.number, header.number).logs,
      }))
    }),
    { from: header.number },
  )

const part = (event: JsonObject, name: "transaction" | "block") => event[name] as JsonObject | null | undefined

/** Finds a transaction or block for `explain`. */
export const locate = Effect.fnUntraced(function* (
  chain: Chain,
  scan: Source<Selector>["scan"],
  subject: Subject,
  interest: Interest<Selector>,
): Effect.fn.Return<Located, SourceError> {
  const headerOf = (block: number) => Effect.map(orUnavailable(chain.headers(block, block)), ([header]) => header!)
  const reader = { scan, timestampOf: (block: number) => Effect.map(headerOf(block), ({ timestamp }) => timestamp) }
  const describe = (contents: Contents) => describeContents(reader, interest, contents)
  if ("block" in subject) {
    const header = yield* headerOf(subject.block)
    const contents = Effect.flatMap(orUnavailable(readBlock(chain, header)), describe)
    return { _tag: "Found", primary: header.number, hash: header.hash, includes: () => true, contents }
  }
  const hash = subject.transaction.toLowerCase()
  if (!isWordHex(hash as unknown)) return NO_HASH
  const isOwn = (event: JsonObject) => part(event, "transaction")?.["hash"] === hash
  const found = yield* orUnavailable(findTransaction(chain, hash))
  if ("reason" in found) return { _tag: "Absent", reason: found.reason, includes: isOwn }
  const { header } = found
  // A block and a sample follow from all transactions of the block.
  const isOfBlock = (event: JsonObject) =>
    (event["kind"] === "block" || event["kind"] === "state") && part(event, "block")?.["hash"] === header.hash
  const includes = (event: JsonObject) => isOwn(event) || isOfBlock(event)
  return { _tag: "Found", primary: header.number, hash: header.hash, includes, contents: describe(found) }
})
