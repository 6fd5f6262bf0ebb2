import { Effect, Result } from "effect"
import type { Interest, JsonObject, Located, Source, SourceError, Subject } from "../../../../core/plugin/index.ts"
import { fullBlockOf } from "../reading/block-reads.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { unavailable } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Selector } from "../selectors/selector.ts"
import type { Header } from "../wire/header.ts"
import { readLogs } from "../wire/logs.ts"
import { readReceipt, transactionReceipt } from "../wire/receipt.ts"
import { readTransaction, readTransactions } from "../wire/transactions.ts"
import { isWordHex, optionalQuantity, readObject } from "../wire/values.ts"
import { type Contents, describeContents } from "./contents.ts"

const orUnavailable = <A>(read: Reading<A>) => Effect.catchTag(read, "RpcFailure", unavailable)

/** What one node knows of a transaction; null if nothing. */
const askAbout = Effect.fnUntraced(function* ({ client }: RpcNode, hash: string) {
  const calls = [{ method: "eth_getTransactionByHash", params: [hash] }, transactionReceipt(hash)]
  const [sent, receipt] = yield* Effect.forEach(yield* client.batch(calls), (answer) => Effect.fromResult(answer))
  if (sent == null) return null
  return yield* client.read(() => {
    const mined = receipt == null ? null : readReceipt(receipt)
    const number = mined?.blockNumber ?? null
    if (mined === null || number === null)
      return { block: optionalQuantity(readObject(sent, "a transaction")["blockNumber"]), mined: null }
    const { logs } = readLogs(readObject(receipt, "a receipt")["logs"], number, number)
    const contents = { isReverted: mined.status === "reverted", transactions: readTransaction(sent, 0), logs }
    return { block: number, mined: { blockHash: mined.blockHash, ...contents } }
  })
})

/** Asks every node, because one may lag, be on another fork, or have no index of old transactions. */
const findTransaction = Effect.fnUntraced(function* (chain: Chain, hash: string) {
  let absence: string | null = null
  const failures = []
  for (const node of chain.nodes.list) {
    const answer = yield* Effect.result(chain.nodes.on(node, (asked) => askAbout(asked, hash)))
    if (Result.isFailure(answer)) failures.push(answer.failure)
    if (Result.isFailure(answer) || answer.success === null) continue
    const { block, mined } = answer.success
    if (block === null) absence ??= "The transaction is pending: it is in no block yet. Ask again when it is mined."
    else if (mined === null)
      absence = `The transaction is in block ${block}, but no node has its receipt. Ask about that block.`
    else {
      const [header] = (yield* chain.nodes.use((asked) => chain.headersOn(asked, [block]), { from: block })).headers
      if (header?.hash === mined.blockHash) return { ...mined, header, only: hash } satisfies Contents
      absence = `The transaction is orphaned: it was in a block ${block} that is not on the chain now.`
    }
  }
  if (absence !== null) return absence
  if (failures.length === chain.nodes.list.length) return yield* failures[0]!
  const asked = failures.length === 0 ? "No node of the network" : "No node that answered"
  return `${asked} knows this transaction. It may be of another chain, dropped, orphaned by a reorganisation, or older than the nodes' index of transactions; then ask about its block.`
})

const readBlock = ({ nodes }: Chain, header: Header): Reading<Contents> =>
  nodes.use(
    Effect.fnUntraced(function* (node) {
      const block = yield* fullBlockOf(node, header)
      const logs = yield* node.client.call({ method: "eth_getLogs", params: [{ blockHash: header.hash }] })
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
  if (!isWordHex(hash as unknown)) return { _tag: "Malformed", expected: "a hash: 0x and 64 hex digits" }
  const isOwn = (event: JsonObject) => part(event, "transaction")?.["hash"] === hash
  const found = yield* orUnavailable(findTransaction(chain, hash))
  if (typeof found === "string") return { _tag: "Absent", reason: found, includes: isOwn }
  const { header } = found
  // A block and a sample follow from all transactions of the block.
  const isOfBlock = (event: JsonObject) =>
    (event["kind"] === "block" || event["kind"] === "state") && part(event, "block")?.["hash"] === header.hash
  const includes = (event: JsonObject) => isOwn(event) || isOfBlock(event)
  return { _tag: "Found", primary: header.number, hash: header.hash, includes, contents: describe(found) }
})
