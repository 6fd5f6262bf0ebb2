/*
 * Checks a credited payment for `reconcile` and `actions repair`. It does not rely on `eth_getLogs`, because nothing
 * proves those answers: it looks for a token transfer in the transaction's receipt, and for the native token in traces.
 *
 * For example, a node's logs report a transfer of 7,000, and the receipt has one of 700. If that receipt is complete,
 * the payment is `unpaid`. If it may have been cut short, the payment is only `doubted` until a second node agrees,
 * because an operator reverses an `unpaid` credit. If no node serves the receipt, the check fails, and accuses nobody.
 */
import { Effect, Result, Schema, SchemaTransformation } from "effect"
import {
  type Anchor,
  type PaymentCheck,
  type PaymentClaim,
  type Source,
  type SourceError,
  SourceUnavailable,
} from "../../../../core/plugin/index.ts"
import { readClaim, scanShows } from "../../../shared/claims.ts"
import { inOrderOfHealth } from "../../../shared/json-rpc/index.ts"
import {
  blockByNumber,
  fetchLatestHeader,
  fullBlockOf,
  headerOrNull,
  lacks,
  transactionHashes,
} from "../reading/block-reads.ts"
import type { Chain } from "../reading/chain.ts"
import { ownBloom, provenLogs } from "../reading/details/transaction-logs.ts"
import { admits } from "../reading/logs/bloom-check.ts"
import { getLogs, readAnswers } from "../reading/logs/get-logs.ts"
import { onlyBlock, unfilteredLogs } from "../reading/logs/whole-blocks.ts"
import { receiptsOf } from "../reading/receipts.ts"
import { Tracer } from "../reading/traces/tracer.ts"
import { mayBeUnsupported, type RpcFailure } from "../rpc/errors.ts"
import { noteHead, type RpcNode } from "../rpc/nodes.ts"
import type { Selector } from "../selectors/selector.ts"
import { Bloom } from "../wire/bloom.ts"
import type { Header } from "../wire/header.ts"
import { encodedOf, type Log, readLogs, transactionHashOf } from "../wire/logs.ts"
import { paymentsOfLogs } from "../wire/payments.ts"
import { transactionReceipt } from "../wire/receipt.ts"
import { TRANSFER_TOPIC, transferIn } from "../wire/token-transfer.ts"
import { readTransactions } from "../wire/transactions.ts"
import { makeQuickReads, paysInCalls, type QuickReads } from "./quick-checks.ts"

/** An address of an event, which has a checksum. Logs and selectors have it in lower case. */
const Address = Schema.String.check(Schema.isPattern(/^0x[\da-fA-F]{40}$/)).pipe(
  Schema.decode(SchemaTransformation.toLowerCase()),
)
const Transaction = Schema.Struct({ hash: Schema.String.check(Schema.isPattern(/^0x[\da-f]{64}$/)) })

const Logged = Schema.Struct({ kind: Schema.Literal("event"), address: Address, transaction: Transaction })

const OfCoin = Schema.Struct({
  kind: Schema.Literal("native_transfer"),
  via: Schema.String,
  to: Address,
  transaction: Schema.NullOr(Transaction),
})

/** The event of an ERC-20 transfer, by which a payment without an id is counted. */
const Transfer = Schema.Struct({
  signature: Schema.Literal("Transfer(address,address,uint256)"),
  args: Schema.Union([
    Schema.Struct({ to: Address, value: Schema.BigIntFromString }),
    Schema.Struct({ to: Address, amount: Schema.BigIntFromString }),
  ]),
})

/** Tells from the logs that one contract has written in a transaction whether they hold a payment. Null if they cannot tell. */
type Count = (logs: ReadonlyArray<Log>) => boolean | null

const countOf = Effect.fnUntraced(function* (
  chainId: number,
  claim: PaymentClaim,
): Effect.fn.Return<Count, SourceUnavailable> {
  if (claim.paymentId !== null)
    return (logs) => logs.map(paymentsOfLogs(chainId, logs)).some((payment) => payment?.id === claim.paymentId)
  const { args } = yield* readClaim(claim, Transfer)
  const value = "value" in args ? args.value : args.amount
  return (logs) => {
    const { transfers = [], others = [] } = Object.groupBy(logs, ({ topics }) =>
      topics[0]?.toLowerCase() === TRANSFER_TOPIC ? "transfers" : "others",
    )
    // Tokens that index other arguments have the same signature.
    if (transfers.some(({ topics }) => topics.length !== 3)) return null
    const { length } = transfers.map(transferIn).filter((one) => one?.to === args.to && one.value === value)
    if (length > claim.equalBefore) return true
    // One of the equal credits may be for another event with this amount, such as a `Mint` beside its `Transfer`.
    const word = value.toString(16).padStart(64, "0")
    return length > 0 && others.some((log) => encodedOf(log).includes(word)) ? null : false
  }
})

/** Whether a node's block lists a transaction. It fails for a node that has dropped the block's list of transactions. */
const lists = Effect.fnUntraced(function* (node: RpcNode, { primary: number, hash }: Anchor, transaction: string) {
  const hashes = yield* transactionHashes(node, { number, hash })
  if (hashes.length > 0) return hashes.includes(transaction)
  const block = yield* fullBlockOf(node, { number, hash })
  const transactions = yield* node.client.read(() => readTransactions(block, node.chainId))
  return transactions.some((listed) => listed.hash === transaction)
})

/** Whether some node serves a block without this transaction, and none serves it with it. */
export const lacksTransaction = Effect.fnUntraced(function* ({ nodes }: Chain, block: Anchor, transaction: string) {
  let isLacking = false
  for (const node of inOrderOfHealth(nodes.list)) {
    const isListed = yield* Effect.result(nodes.consult(node, () => lists(node, block, transaction)))
    if (Result.isFailure(isListed)) continue
    if (isListed.success) return false
    isLacking = true
  }
  return isLacking
})

/**
 * Whether every node shows that it has no receipts of a block, which then explains a missing one. Each is asked for that
 * of the block's last transaction. An outage shows nothing, and neither does a block without transactions.
 */
const lackReceiptsOf = Effect.fnUntraced(function* ({ nodes }: Chain, block: Anchor, missing: string) {
  const lacksThem = Effect.fnUntraced(function* (node: RpcNode) {
    const last = (yield* transactionHashes(node, { number: block.primary, hash: block.hash })).at(-1)
    const isNull = yield* node.client.getWith(transactionReceipt(last ?? missing), (answer) => answer === null)
    return isNull && last !== undefined
  })
  for (const node of inOrderOfHealth(nodes.list)) {
    const isLacking = yield* lacksThem(node).pipe(
      Effect.catch((failure) => Effect.succeed(mayBeUnsupported(failure) || failure.kind === "missing")),
    )
    if (!isLacking) return false
  }
  return true
})

/**
 * What one node's receipt says of a payment. Besides the answers of a check:
 *
 * - `unconfirmed`: it lacks the payment, and nothing shows whether it is complete. A second node can confirm it.
 * - `pruned`: it has certainly lost logs, so it says nothing about the payment.
 */
type ReceiptCheck = PaymentCheck | "unconfirmed" | "pruned"

/**
 * Compares a receipt that lacks a payment with what `eth_getLogs` returns for its transaction. The bloom is not enough,
 * because a receipt that was cut between two transfers to one address keeps its bloom.
 *
 * @param isProven whether the receipt has passed `provenLogs`
 */
const judgeCompleteness = Effect.fnUntraced(function* (
  node: RpcNode,
  header: Header,
  { address, transaction }: typeof Logged.Type,
  logs: ReadonlyArray<Log>,
  isProven: boolean,
): Effect.fn.Return<ReceiptCheck, RpcFailure> {
  const [ofBlock = null] = yield* unfilteredLogs(node, [header])
  // Some nodes refuse a filter without an address.
  const readOfToken = node.client
    .batch([getLogs({ address: [address], topics: [] }, onlyBlock(header.number))])
    .pipe(Effect.flatMap((answers) => readAnswers(node, answers, header.number, header.number)))
  const listed = (ofBlock ?? (yield* readOfToken)).filter((log) => transactionHashOf(log) === transaction.hash)
  const continuesReceipt = ({ index }: Log) => index + 1 === logs[0]?.index || index - 1 === logs.at(-1)?.index
  if (listed.some(continuesReceipt)) return "doubted"
  const comparable = ofBlock === null ? logs.filter((log) => log.address === address) : logs
  if (listed.length <= comparable.length) return "unpaid"
  // The further logs lie apart from the receipt's, so `eth_getLogs` may have invented them.
  return isProven && ofBlock !== null ? "unpaid" : "unconfirmed"
})

const checkReceipt = Effect.fnUntraced(function* (
  node: RpcNode,
  claim: PaymentClaim,
  logged: typeof Logged.Type,
  count: Count,
): Effect.fn.Return<ReceiptCheck, RpcFailure> {
  const { primary } = claim.block
  const header = yield* headerOrNull(node, blockByNumber(primary), () => false)
  if (header?.hash !== claim.block.hash) return yield* lacks(node, primary)
  // The node's head tells a receipt that is only late from one that its index has dropped.
  if (node.head < 0) yield* noteHead(node, (yield* fetchLatestHeader(node)).number)
  const filter = { address: [logged.address], topics: [] }
  const wanted = { hash: logged.transaction.hash, known: [], filters: [filter] }
  // Only the second attempt takes a receipt that the node's index lacks from the receipts of its block.
  const receipts = yield* receiptsOf(node, [{ header, transactions: [wanted], keepsLogs: true }]).pipe(
    Effect.retry({ times: 1, while: ({ kind }) => kind === "missing" || kind === "unsupported" }),
  )
  const receipt = receipts.get(wanted)
  if (receipt === undefined) return "doubted"
  const { logs } = yield* node.client.read(() => readLogs(receipt.logs, primary, primary))
  const isPaid = count(logs.filter((log) => log.address === logged.address))
  if (isPaid === null) return yield* node.client.failure("missing", "the logs of its token cannot be counted")
  if (isPaid) return "paid"
  // A node that has pruned a block's logs may still answer, with empty lists.
  const mayHaveLogs =
    receipt.status !== "reverted" && (header.bloom === null || admits(new Bloom(header.bloom), filter))
  if (logs.length === 0 && mayHaveLogs) return "pruned"
  const proof = yield* Effect.result(provenLogs(node, header, wanted, receipt))
  // A gap in its logs, or its own bloom, shows the loss without relying on `eth_getLogs`.
  if (Result.isFailure(proof) && (proof.failure.kind === "malformed" || ownBloom(receipt, header) !== null))
    return "pruned"
  const completeness = judgeCompleteness(node, header, logged, logs, Result.isSuccess(proof))
  return yield* Effect.orElseSucceed(completeness, () => "unconfirmed" as const)
})

/** How many nodes must agree before an answer that may be incomplete disproves a payment. */
const WITNESSES = 2

/** Asks one node after the other until a receipt has the payment, so that one node's wrong receipt accuses nobody. */
const checkLog = Effect.fnUntraced(function* (chain: Chain, quick: QuickReads, claim: PaymentClaim) {
  const { nodes, chainId } = chain
  const logged = yield* readClaim(claim, Logged)
  const count = yield* countOf(chainId, claim)
  if (claim.isScanned) {
    const logs = yield* quick.logsOf({ block: claim.block, hash: logged.transaction.hash })
    if (count(logs.filter((log) => log.address === logged.address))) return "paid"
  }
  const checks: Array<ReceiptCheck> = []
  const reasons: Array<string> = []
  for (const node of inOrderOfHealth(nodes.list)) {
    const check = yield* Effect.result(nodes.consult(node, () => checkReceipt(node, claim, logged, count)))
    if (Result.isFailure(check)) reasons.push(check.failure.reason)
    else if (check.success === "paid") return "paid"
    else checks.push(check.success)
  }
  if (checks.length === 0) {
    const { hash } = logged.transaction
    const mayBeInvented =
      claim.isScanned &&
      (yield* lacksTransaction(chain, claim.block, hash)) &&
      !(yield* lackReceiptsOf(chain, claim.block, hash))
    return mayBeInvented ? "doubted" : yield* new SourceUnavailable({ reason: reasons.join("; ") })
  }
  if (checks.includes("unpaid")) return "unpaid"
  if (checks.filter((check) => check === "unconfirmed").length >= WITNESSES) return "unpaid"
  // A pruned receipt casts no doubt on what the scan has found.
  if (claim.isScanned && checks.every((check) => check === "pruned"))
    return yield* new SourceUnavailable({ reason: "no node has all logs of its receipt" })
  return "doubted"
})

/** Gives the scan that reads through a chain. */
type ScanOn = (chain: Chain) => Source<Selector>["scan"]

const checkCoin = Effect.fnUntraced(function* (chain: Chain, scanOn: ScanOn, quick: QuickReads, claim: PaymentClaim) {
  const { nodes } = chain
  const { kind, via, to, transaction } = yield* readClaim(claim, OfCoin)
  const shows = (depth: "transaction" | "any", through = chain) =>
    scanShows<Selector>(scanOn(through), { kind, to, depth, include: ["payment"] }, claim, ["to", "value"])
  // The value of a transaction itself, or of a validator's withdrawal, is in its block and needs no trace.
  const isInBlock = via === "transaction" || transaction === null
  if (claim.isScanned) {
    // Blocks and receipts are never stored, so the scan has just read them from the node. Traces are stored.
    if (isInBlock) return "paid"
    const calls = yield* quick.callsOf({ block: claim.block, hash: transaction.hash })
    if (calls === "pruned") return yield* new SourceUnavailable({ reason: "no node can trace that far back" })
    if (calls !== null && paysInCalls(chain.chainId, calls, claim, { to, transaction: transaction.hash })) return "paid"
  }
  if (isInBlock && (yield* shows("transaction"))) return "paid"
  if (transaction === null) return "doubted"
  if (yield* shows("any")) return "paid"
  // Nothing shows that a trace is complete, because some nodes omit inner calls. So each node is asked for its own.
  let witnesses = nodes.list.length === 1 ? 1 : 0
  for (const node of nodes.list.length > 1 ? nodes.list : []) {
    const shown = yield* Effect.result(shows("any", { ...chain, tracer: new Tracer({ ...nodes, list: [node] }) }))
    if (Result.isFailure(shown)) continue
    if (shown.success) return "paid"
    witnesses++
  }
  if (witnesses < (isInBlock ? 1 : WITNESSES)) return "doubted"
  // Some nodes hide the chain's own transactions, and so do not trace them.
  return (yield* lacksTransaction(chain, claim.block, transaction.hash)) ? "doubted" : "unpaid"
})

/** Makes the source's `checkPayment`. */
export const makeCheckPayment = Effect.fnUntraced(function* (chain: Chain, scanOn: ScanOn) {
  const quick = yield* makeQuickReads(chain)
  return (claim: PaymentClaim): Effect.Effect<PaymentCheck, SourceError> =>
    claim.event["kind"] === "native_transfer" ? checkCoin(chain, scanOn, quick, claim) : checkLog(chain, quick, claim)
})
