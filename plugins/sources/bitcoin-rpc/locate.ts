import { Effect, Schema } from "effect"
import type { Anchor, Interest, JsonObject, Located, SourceError, Subject } from "../../../core/plugin/index.ts"
import { counted, firstFew } from "../../../core/plugin/index.ts"
import { orUnavailable, type RpcClient, type RpcNode } from "../../shared/json-rpc/index.ts"
import type { Chain } from "./chains.ts"
import { Matcher } from "./events.ts"
import { Hash, hashesOn, Header, headerOf, orNull } from "./node.ts"
import { hashText, type RawBlock } from "./raw-block.ts"
import { type ChainReader, heightsOf } from "./reader.ts"
import type { OutputSelector, Selector } from "./selector.ts"
import { describeInputs } from "./spends/explain.ts"
import { coins } from "./wording.ts"

/**
 * How many recent blocks are searched for a transaction, and how many at a time. A node without `txindex` finds a
 * transaction only if it is told the block.
 */
const SEARCH = { blocks: 288, step: 16 }

const Known = Schema.NullOr(Schema.Struct({ blockhash: Schema.optionalKey(Hash) }))

export const transactionOf = (txid: string, ...block: ReadonlyArray<string>) =>
  orNull({ method: "getrawtransaction", params: [txid, 1, ...block] })

const searchRecent = Effect.fnUntraced(function* (node: RpcNode, end: Anchor, txid: string) {
  const lowest = Math.max(node.lowest, end.primary - SEARCH.blocks + 1)
  for (let to = end.primary; to >= lowest; to -= SEARCH.step) {
    const hashes = yield* hashesOn(node, heightsOf(Math.max(lowest, to - SEARCH.step + 1), to), end)
    const answers = yield* node.client.batch(hashes.map((hash) => transactionOf(txid, hash)))
    const found = answers.findIndex((answer) => answer._tag === "Success" && answer.success !== null)
    if (found !== -1) return hashes[found]!
    // Dogecoin's nodes take no block.
    if (answers.every(({ _tag }) => _tag === "Failure")) break
  }
  return null
})

const absent = (status: "PENDING" | "ORPHANED" | "UNKNOWN", reason: string) => ({ status, reason })

const placeOf = Effect.fnUntraced(function* (client: RpcClient, blockHash: string) {
  const header = yield* client.get(Header, headerOf(blockHash))
  if (header.confirmations >= 0) return header
  return absent(
    "ORPHANED",
    `The transaction is orphaned: it was in a block ${header.height} that is not on the chain now.`,
  )
})

/** The header of the transaction's block, or why it has none. */
const findTransaction = Effect.fnUntraced(function* (node: RpcNode, end: Anchor, txid: string) {
  const known = yield* node.client.get(Known, transactionOf(txid))
  if (known !== null && known.blockhash === undefined)
    return absent("PENDING", "The transaction is pending: it is in no block yet. Ask again when it is mined.")
  const blockHash = known?.blockhash ?? (yield* searchRecent(node, end, txid))
  if (blockHash !== null) return yield* placeOf(node.client, blockHash)
  return absent(
    "UNKNOWN",
    `The node does not find this transaction. It may be of another chain, dropped or orphaned. Without txindex, a node finds it in the last ${SEARCH.blocks} blocks at most; then ask about its block.`,
  )
})

export const placeOfTransaction = (
  reader: ChainReader,
  txid: string,
): Effect.Effect<Header | ReturnType<typeof absent>, SourceError> =>
  orUnavailable(
    Effect.flatMap(reader.tips.poll, (tip) => reader.on(tip, (node, end) => findTransaction(node, end, txid))),
  )

export const NO_TXID = { _tag: "Malformed", expected: "a txid: 64 hex digits" } as const

export const txidOf = (written: string): string | null => {
  const txid = written.toLowerCase().replace(/^0x/, "")
  return Schema.is(Hash)(txid) ? txid : null
}

interface Paid {
  readonly to: string | null
  readonly value: bigint
  readonly coinbase: boolean
  readonly output: { readonly index: number }
}

/**
 * Describes a block or transaction for `explain`: the outputs that a selector would take if it named only their
 * addresses, and then what the transaction pays.
 */
const describeContents = (
  chain: Chain,
  interest: Interest<Selector>,
  header: Header,
  raw: RawBlock,
  txid: string | null,
): ReadonlyArray<string> => {
  const { selector } = interest
  if (selector.kind === "block") return []
  const position = raw.transactions.findIndex(({ id }) => hashText(id) === txid)
  if (selector.kind === "spend")
    return describeInputs(chain, { ...interest, selector }, header, raw, txid === null ? null : position)
  const outputs = (to: Pick<OutputSelector, "to">) =>
    new Matcher(chain, { interests: [{ ...interest, selector: { kind: "output", coinbase: true, ...to } }] })
      .eventsOf(header, raw)
      .filter(({ cursor }) => txid === null || cursor.secondary === 1 + position)
      .map((event) => event.fields() as unknown as Paid)
  const payment = ({ value, to }: Paid) => `${coins(value, chain.unit)} to ${to ?? "a script without an address"}`
  const missed = outputs(selector.to === undefined ? {} : { to: selector.to })
  if (missed.length > 0)
    return missed.slice(0, 3).map((paid) => {
      const why =
        paid.coinbase && selector.coinbase !== true
          ? "they are newly mined coins, and the selector does not set coinbase"
          : `min_value is ${coins(BigInt(selector.min_value ?? 0), chain.unit)}`
      return `Output ${paid.output.index} pays ${payment(paid)}, but ${why}.`
    })
  const all = outputs({})
  const held =
    txid === null
      ? `The block has ${counted(all.length, "output")}.`
      : `The transaction pays ${firstFew(all.map(payment), 5)}.`
  return ["No output pays an address that the selector watched in this block.", held]
}

const hashOf = (event: JsonObject, part: string) => (event[part] as JsonObject | undefined)?.["hash"]

/** Finds a transaction or block for `explain`. */
export const locate = Effect.fnUntraced(function* (
  reader: ChainReader,
  subject: Subject,
  interest: Interest<Selector>,
): Effect.fn.Return<Located, SourceError> {
  const found = (header: Header, txid: string | null, includes: (event: JsonObject) => boolean): Located => {
    const body = orUnavailable(reader.body(header))
    const contents = Effect.map(body, (raw) => describeContents(reader.chain, interest, header, raw, txid))
    return { _tag: "Found", primary: header.height, hash: header.hash, includes, contents }
  }
  if ("block" in subject) return found(yield* orUnavailable(reader.header(subject.block)), null, () => true)
  const txid = txidOf(subject.transaction)
  if (txid === null) return NO_TXID
  const isOwn = (event: JsonObject) => hashOf(event, "transaction") === txid
  const place = yield* placeOfTransaction(reader, txid)
  if ("reason" in place) return { _tag: "Absent", reason: place.reason, includes: isOwn }
  return found(
    place,
    txid,
    (event) => isOwn(event) || (event["kind"] === "block" && hashOf(event, "block") === place.hash),
  )
})
