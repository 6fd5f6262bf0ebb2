/*
 * Describes what one transaction did, for someone who has only its hash: its status, its fee, its calls, and what it
 * moved.
 *
 * `describeTransaction` finds the transaction, and then does two things at once. It decodes the calls and words them.
 * And it works out the outcome from the receipt and, if a node has one, the trace: the reason of a revert, or else the
 * movements of the coin and of tokens. Nodes differ in what they serve, so a part that cannot be read becomes a gap or
 * a note in the result instead of a failure.
 *
 * For example, Alice pays Bob 2 ETH, and uses 21,000 gas at 10 gwei. The result has the status SUCCEEDED, no calls, a
 * fee of 0.00021 ETH, and two movements: −2 ETH for Alice and +2 ETH for Bob.
 */
import { Effect } from "effect"
import type {
  Asset,
  DecodedCall,
  Egress,
  Malformed,
  Movement,
  Secrets,
  SourceError,
  TransactionContext,
  TransactionFacts,
} from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { orUnavailable } from "../../../../shared/json-rpc/index.ts"
import { valuesOf } from "../../../../shared/worded-values.ts"
import type { Config } from "../../config.ts"
import { findTransaction, type Mined, NO_HASH } from "../explain/locate.ts"
import { amountIndexOf, effectOf, tokenOfCall } from "../../standards/effects.ts"
import { majorTokensOf } from "../../chains/major-tokens.ts"
import { fetchLatestHeader } from "../../reading/block-reads.ts"
import type { Chain } from "../../reading/chain.ts"
import { NO_TOKEN } from "../../reading/details/tokens.ts"
import type { Selector } from "../../selectors/selector.ts"
import { plainCall } from "../../wire/calls/announced.ts"
import { MULTI_SENDS, unpack } from "../../wire/calls/batches.ts"
import { tokenTransfers } from "../../wire/logged-transfers.ts"
import { isPartlyReverted, type LoggedPayment } from "../../wire/receipt.ts"
import { SELECTOR_LENGTH, type Transaction } from "../../wire/transactions.ts"
import { isWordHex, optionalInteger, ZERO_ADDRESS } from "../../wire/values.ts"
import { wordCalls } from "../../wording/calls.ts"
import { type Context, contextOf } from "../../wording/context.ts"
import type { Token } from "../../wording/event.ts"
import { markUnverified, tokenAmountText } from "../../wording/tokens.ts"
import { type Decoder, makeDecoder } from "./decoder.ts"
import { failuresIn } from "./failures.ts"
import { revertOf } from "./revert.ts"
import { type Trace, traceOf } from "./trace.ts"
import { coinTransfers, withoutRepeats } from "./transfers.ts"

interface Reading {
  readonly chain: Chain
  readonly chainId: number
  readonly context: Context
  readonly decoder: Decoder
  readonly coin: Asset
  readonly wellKnown: ReadonlySet<string>
}

/** The most tokens whose units are read. The amounts of further tokens stay in their smallest unit. */
const MAX_TOKENS = 60

const readTokens = Effect.fnUntraced(function* ({ chain, context }: Reading, all: ReadonlyArray<string>) {
  const isKnown = (token: string) => Number(context.isVerified(token))
  const wanted = new Set([...new Set(all)].toSorted((a, b) => isKnown(b) - isKnown(a)).slice(0, MAX_TOKENS))
  const read = chain.nodes.use(fetchLatestHeader).pipe(
    Effect.flatMap((head) => chain.tokens.read(wanted, { ...head, orLater: true })),
    Effect.timeout("10 seconds"),
    Effect.orElseSucceed(() => null),
  )
  const found = wanted.size === 0 ? null : yield* read
  const tokenOf = (address: string | null) => (found?.tokens.get(address ?? "") ?? NO_TOKEN) as Token
  return {
    tokenOf,
    isRead: (address: string) => found?.tokens.has(address) === true,
  }
})

const callsOf = Effect.fnUntraced(function* (reading: Reading, { from, to, value, input: written }: Transaction) {
  const { context, decoder } = reading
  const input = written.toLowerCase()
  if (to === null) return [{ signature: "constructor", summary: "creates a contract", arguments: [] }]
  if (input === "0x") return []
  const decoded = yield* decoder.decode("function", to, input)
  if (decoded === undefined)
    return [
      { signature: input.slice(0, SELECTOR_LENGTH), arguments: valuesOf("input", input, { kind: "bytes" }, context) },
    ]
  const caller = from ?? ZERO_ADDRESS
  const calls = unpack([plainCall(to, value ?? 0n, input)], caller, new Set(MULTI_SENDS))
  const { tokenOf } = yield* readTokens(
    reading,
    calls.flatMap((call) => tokenOfCall(call) ?? []),
  )
  const made = Array.from(calls, (call) => ({ ...call, value: `${call.value}`, token: tokenOf(tokenOfCall(call)) }))
  const summary = calls.length > 1 || effectOf(input) ? wordCalls(made, caller, context).text : undefined
  const contract = tokenOfCall({ via: "call", to, input })
  const token = markUnverified(tokenOf(contract), contract, context)
  const amountIndex = amountIndexOf(input)
  const values = decoded.values.map((one, i) =>
    i === amountIndex && one.quantity !== undefined
      ? { ...one, value: tokenAmountText(one.quantity, token, false) }
      : one,
  )
  return [{ signature: decoded.signature, summary, arguments: values }]
})

/**
 * A payment as the movements of its sender and its receiver. A token's zero address gets none, because it stands for
 * minting and burning.
 */
const bothSides = ({ from, to, value }: LoggedPayment, asset: Asset): ReadonlyArray<Movement> =>
  [
    { account: evmAddress.format(from), asset, value: -value },
    { account: evmAddress.format(to), asset, value },
  ].filter(({ account }) => asset.address === null || account !== ZERO_ADDRESS)

const movementsOf = Effect.fnUntraced(function* (reading: Reading, mined: Mined, trace: Trace | string) {
  const { chainId, wellKnown } = reading
  const coin = coinTransfers(mined, trace, chainId)
  const logged = tokenTransfers(mined.logs)
  const { tokenOf, isRead } = yield* readTokens(
    reading,
    logged.transfers.map(({ token }) => token),
  )
  const movements = coin.transfers.flatMap((one) => bothSides(one, reading.coin))
  for (const [i, one] of withoutRepeats(logged.transfers, coin, tokenOf, chainId).entries()) {
    if (i % 200 === 0) yield* Effect.yieldNow
    const { token, id } = one
    const { symbol, decimals } = tokenOf(token)
    const address = evmAddress.format(token)
    movements.push(
      ...bothSides(one, { address, id, symbol, decimals: id ? 0 : decimals, isWellKnown: wellKnown.has(token) }),
    )
  }
  const gaps = [...coin.gaps, ...logged.gaps]
  if (logged.transfers.some(({ token, isWrapping }) => isWrapping && !isRead(token)))
    gaps.push("Wrapped coins may be missing, because a contract's symbol and decimals could not be read.")
  return { movements, gaps }
})

/** A transaction's fee, with what blobs and a rollup's data cost. Null if it is unknown, or was paid in a token. */
const feeOf = ({ answers: { sent, receipt } }: Mined): bigint | null => {
  const part = (name: string) => optionalInteger(receipt[name])
  const gas = part("gasUsed")
  const price = part("effectiveGasPrice") ?? optionalInteger(sent["gasPrice"])
  if (gas === null || price === null || sent["feeCurrency"] != null || receipt["feeToken"] != null) return null
  return gas * price + (part("blobGasUsed") ?? 0n) * (part("blobGasPrice") ?? 0n) + (part("l1Fee") ?? 0n)
}

const PARTLY_REVERTED =
  "It reverted in one of its phases. The calls of earlier phases stay in effect, and what they moved is not shown."
const UNREADABLE = "It has a type whose calls this release cannot read, so its own calls and payments are not shown."

/** The status of a transaction, and what is known about its execution. */
type TransactionOutcome = Omit<TransactionFacts, "_tag" | "hash">

const outcomeOf = Effect.fnUntraced(function* (
  reading: Reading,
  mined: Mined,
): Effect.fn.Return<TransactionOutcome, never, Egress> {
  const { header, receipt } = mined
  const { nodes } = reading.chain
  const fee = feeOf(mined)
  const place = {
    block: header.number,
    time: header.timestamp === null ? undefined : header.timestamp * 1000,
    fee: fee === null ? undefined : { asset: reading.coin, value: fee },
  }
  const trace = yield* traceOf(nodes, receipt.hash)
  const isTraced = typeof trace !== "string"
  if (receipt.status === null && !isTraced && mined.logs.length === 0)
    return {
      ...place,
      status: "UNKNOWN",
      notes: ["Its receipt does not say whether it succeeded, and no node traced it."],
    }
  if (mined.isReverted || (receipt.status === null && isTraced && trace.calls.isReverted)) {
    const { reason, notes } = yield* revertOf(nodes, mined, trace, reading.decoder)
    const partly = isPartlyReverted(receipt, mined.transactions) ? [PARTLY_REVERTED] : []
    return { ...place, status: "REVERTED", revertReason: reason, notes: [...partly, ...(notes ?? [])] }
  }
  const trusted = isTraced && trace.calls.isReverted ? "the trace contradicts the receipt" : trace
  const failures = yield* failuresIn(mined.logs, reading.context, reading.decoder)
  return { ...place, status: "SUCCEEDED", failures, ...(yield* movementsOf(reading, mined, trusted)) }
})

/**
 * Reads a transaction, and describes what it did. Fails only if no node says whether it knows the transaction. What
 * else cannot be read becomes a gap or a note.
 */
export const describeTransaction = Effect.fnUntraced(function* (
  chain: Chain,
  config: Config,
  written: string,
  { selectors, nameOf, vocabularyOf }: TransactionContext<Selector>,
): Effect.fn.Return<TransactionFacts | Malformed, SourceError, Egress | Secrets> {
  const hash = written.toLowerCase().replace(/^(0x)?/, "0x")
  if (!isWordHex(hash as unknown)) return NO_HASH
  const found = yield* orUnavailable(findTransaction(chain, hash))
  const context = contextOf({ config, nameOf, vocabularyOf, selector: undefined, explorer: undefined })
  const decoder = yield* makeDecoder(chain.nodes, config, selectors, context)
  const coin = { address: null, symbol: context.coin, decimals: 18 }
  const chainId = config.chain_id
  const reading = { chain, chainId, context, decoder, coin, wellKnown: new Set(majorTokensOf(chainId)) }
  const { transactions } = found
  const isUnreadable = transactions.some((one) => one.isUnreadable)
  const [outcome, calls] = yield* Effect.all(
    [
      "reason" in found
        ? Effect.succeed<TransactionOutcome>({ status: found.status, notes: [found.reason] })
        : outcomeOf(reading, found),
      Effect.forEach(
        isUnreadable ? [] : transactions,
        (one): Effect.Effect<ReadonlyArray<DecodedCall>, never, Egress> => callsOf(reading, one),
      ),
    ],
    { concurrency: 2 },
  )
  const from = transactions[0]?.from
  const to = transactions[0]?.to ?? ("receipt" in found ? found.receipt.creates : null)
  const sent = transactions.reduce((sum, { value }) => sum + (value ?? 0n), 0n)
  return {
    _tag: "Transaction",
    hash,
    ...outcome,
    from: from ? evmAddress.format(from) : undefined,
    to: to ? evmAddress.format(to) : undefined,
    sent: sent === 0n ? undefined : { asset: coin, value: sent },
    calls: calls.flat(),
    notes: [...(isUnreadable ? [UNREADABLE] : []), ...(outcome.notes ?? []), ...decoder.notes],
    explorer: context.explorer,
  }
})
