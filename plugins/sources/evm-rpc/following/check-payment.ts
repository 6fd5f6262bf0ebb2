/* Checks a payment without `eth_getLogs`, whose answers nothing proves: a log in its receipt, and the coin in traces. */
import { Effect, Result, Schema, SchemaTransformation, Stream } from "effect"
import { type PaymentCheck, type PaymentClaim, type Source, SourceUnavailable } from "../../../../core/plugin/index.ts"
import { readClaim, scanShows } from "../../../shared/claims.ts"
import { inOrderOfHealth, orUnavailable } from "../../../shared/json-rpc/index.ts"
import { blockByNumber, headerOrNull, lacks, transactionHashes } from "../reading/block-reads.ts"
import type { Chain } from "../reading/chain.ts"
import { provenLogs } from "../reading/details/transaction-logs.ts"
import { admits } from "../reading/logs/bloom-check.ts"
import { unfilteredLogs } from "../reading/logs/whole-blocks.ts"
import { receiptsOf } from "../reading/receipts.ts"
import { Tracer } from "../reading/traces/tracer.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Selector } from "../selectors/selector.ts"
import { Bloom } from "../wire/bloom.ts"
import type { Header } from "../wire/header.ts"
import { encodedOf, type Log, readLogs, transactionOf } from "../wire/logs.ts"
import { paymentsOfLogs } from "../wire/payments.ts"
import { TRANSFER_TOPIC, transferIn } from "../wire/token-transfer.ts"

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

/** Whether a block lists a transaction. One that it lacks may still be real, because some nodes hide the chain's own. */
const lists = (node: RpcNode, { block }: PaymentClaim, hash: string) =>
  Effect.map(transactionHashes(node, { number: block.primary, hash: block.hash }), (all) => all.includes(hash))

/**
 * Whether `eth_getLogs` continues a receipt's logs, because a receipt that was cut between two equal transfers keeps its
 * bloom. It is false for a node that refuses a filter without an address, and fails for one that does not answer.
 */
const isCutShort = Effect.fnUntraced(function* (node: RpcNode, header: Header, hash: string, logs: ReadonlyArray<Log>) {
  const [all] = yield* unfilteredLogs(node, [header])
  return (all ?? []).some((log) => transactionOf(log)?.hash === hash && log.index - 1 === logs.at(-1)?.index)
})

const checkOnNode = Effect.fnUntraced(function* (
  node: RpcNode,
  claim: PaymentClaim,
  { address, transaction: { hash } }: typeof Logged.Type,
  count: Count,
) {
  const { primary } = claim.block
  const header = yield* headerOrNull(node, blockByNumber(primary), () => false)
  if (header?.hash !== claim.block.hash) return yield* lacks(node, primary)
  const filter = { address: [address], topics: [] }
  const wanted = { hash, known: [], filters: [filter] }
  // Only the second attempt takes a receipt that the node's index lacks from the receipts of its block.
  const found = yield* receiptsOf(node, [{ header, transactions: [wanted], keepsLogs: true }]).pipe(
    Effect.retry({ times: 1, while: ({ kind }) => kind === "missing" || kind === "unsupported" }),
    Effect.result,
  )
  if (Result.isFailure(found)) return (yield* lists(node, claim, hash)) ? yield* found.failure : "doubted"
  const receipt = found.success.get(wanted)
  if (receipt === undefined) return "doubted"
  const { logs } = yield* node.client.read(() => readLogs(receipt.logs, primary, primary))
  const isPaid = count(logs.filter((log) => log.address === address))
  if (isPaid === null) return yield* node.client.failure("missing", "the logs of its token cannot be counted")
  if (isPaid) return "paid"
  // A node that has pruned a block's logs may still answer, with empty lists.
  const mayHaveLogs =
    receipt.status !== "reverted" && (header.bloom === null || admits(new Bloom(header.bloom), filter))
  if (logs.length === 0 && mayHaveLogs) return "doubted"
  if (!(yield* Effect.isSuccess(provenLogs(node, header, wanted, receipt)))) return "doubted"
  return (yield* isCutShort(node, header, hash, logs)) ? "doubted" : "unpaid"
})

/** Asks one node after the other until a receipt has the payment, so that one node's wrong receipt accuses nobody. */
const checkLog = Effect.fnUntraced(function* ({ nodes, chainId }: Chain, claim: PaymentClaim) {
  const [logged, count] = [yield* readClaim(claim, Logged), yield* countOf(chainId, claim)]
  const [checks, reasons] = [new Set<PaymentCheck>(), new Array<string>()]
  for (const node of inOrderOfHealth(nodes.list)) {
    const check = yield* Effect.result(nodes.consult(node, () => checkOnNode(node, claim, logged, count)))
    if (Result.isFailure(check)) reasons.push(check.failure.reason)
    else if (check.success === "paid") return "paid"
    else checks.add(check.success)
  }
  if (checks.size === 0) return yield* new SourceUnavailable({ reason: reasons.join("; ") })
  return checks.has("unpaid") ? "unpaid" : "doubted"
})

/** Gives the scan that reads through a chain. */
type ScanOn = (chain: Chain) => Source<Selector>["scan"]

/** Gives the scan that takes its traces from one node. A node that will never trace the block shows nothing there. */
const scanWithTracesOf =
  (node: RpcNode, chain: Chain, scanOn: ScanOn): Source<Selector>["scan"] =>
  (range) =>
    scanOn({ ...chain, tracer: new Tracer({ ...chain.nodes, list: [node] }) })(range).pipe(
      Stream.map((batch) => ({ ...batch, skipped: [] })),
    )

const checkCoin = Effect.fnUntraced(function* (chain: Chain, scanOn: ScanOn, claim: PaymentClaim) {
  const { nodes } = chain
  const { kind, via, to, transaction } = yield* readClaim(claim, OfCoin)
  const shows = (depth: "transaction" | "any", scan = scanOn(chain)) =>
    scanShows<Selector>(scan, { kind, to, depth, include: ["payment"] }, claim, ["to", "value"])
  // The value of a transaction itself, or of a validator's withdrawal, needs no trace.
  if ((via === "transaction" || transaction === null) && (yield* shows("transaction"))) return "paid"
  if (transaction === null) return "doubted"
  if (yield* shows("any")) return "paid"
  // That trace is of one node, which must not accuse while another shows the payment, or has not answered.
  let isUnanswered = false
  for (const node of nodes.list.length > 1 ? nodes.list : []) {
    const shown = yield* Effect.result(shows("any", scanWithTracesOf(node, chain, scanOn)))
    if (Result.isFailure(shown)) isUnanswered = true
    else if (shown.success) return "paid"
  }
  if (isUnanswered) return "doubted"
  return (yield* orUnavailable(nodes.use((node) => lists(node, claim, transaction.hash)))) ? "unpaid" : "doubted"
})

export const checkPayment = (chain: Chain, scanOn: ScanOn, claim: PaymentClaim) =>
  claim.event["kind"] === "native_transfer" ? checkCoin(chain, scanOn, claim) : checkLog(chain, claim)
