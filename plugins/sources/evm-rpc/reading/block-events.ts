import { type Cursor, type Fields, isAfter, type SourceEvent } from "../../../../core/plugin/index.ts"
import type { Route } from "../routing/log-bucket.ts"
import { timeOf } from "../routing/log-events.ts"
import type { CallShape } from "../routing/transaction-routing.ts"
import type { Header } from "../wire/header.ts"
import { argumentsOf, inputOf } from "../wire/transactions.ts"
import type { Block, WantedTransaction } from "./blocks.ts"
import { isBlock } from "./gaps.ts"

/** The cursor's `secondary` for transaction 0. The block itself has 0. */
export const FIRST_TRANSACTION = 1

/** How and where in its transaction something happened. */
export interface CallSite {
  readonly via: string
  readonly path: ReadonlyArray<number>
}

export const OWN_CALL: CallSite = { via: "transaction", path: [] }

export const blockOf = ({ number, hash, timestamp }: Header) => ({ number, hash, timestamp })

const blockFields = (header: Header): Fields => ({
  kind: "block",
  block: {
    ...blockOf(header),
    parent_hash: header.parentHash,
    miner: header.miner,
    transactions: header.transactions,
    gas_used: header.gasUsed,
    gas_limit: header.gasLimit,
    base_fee_per_gas: header.baseFeePerGas,
  },
})

export const transactionFields = (
  header: Header,
  { transaction, receipt }: Pick<WantedTransaction, "transaction" | "receipt">,
  { via, path } = OWN_CALL,
): Fields => ({
  kind: "transaction",
  from: transaction.from,
  to: transaction.to,
  value: transaction.value,
  input: inputOf(transaction),
  via,
  path,
  status: receipt.status,
  creates: transaction.to === null ? receipt.creates : null,
  transaction: { hash: transaction.hash, index: transaction.index },
  block: blockOf(header),
})

export const callFields = (
  header: Header,
  { transaction, receipt }: Pick<WantedTransaction, "transaction" | "receipt">,
  shape: CallShape,
  { via, path } = OWN_CALL,
): Fields => ({
  kind: "call",
  name: shape.name,
  signature: shape.signature,
  from: transaction.from,
  to: transaction.to,
  value: transaction.value,
  args: shape.decode([], argumentsOf(transaction)),
  via,
  path,
  status: receipt.status,
  transaction: { hash: transaction.hash, index: transaction.index },
  block: blockOf(header),
})

const eventsOfTransaction = (header: Header, wanted: WantedTransaction): ReadonlyArray<SourceEvent> => {
  const cursor = { primary: header.number, secondary: FIRST_TRANSACTION + wanted.transaction.position }
  const event = (interests: ReadonlyArray<string>, fields: () => Fields): SourceEvent => ({
    cursor,
    index: wanted.transaction.call,
    interests,
    time: timeOf(header),
    fields,
  })
  const { interests, calls } = wanted.routes
  return [
    ...(interests.length === 0 ? [] : [event(interests, () => transactionFields(header, wanted))]),
    ...calls.map(({ shape, interests }: Route<CallShape>) => event(interests, () => callFields(header, wanted, shape))),
  ]
}

/** The events of blocks and their transactions in order, after `after`. */
export const blockEvents = (
  blocks: ReadonlyArray<Block>,
  interests: ReadonlyArray<string>,
  after: Cursor,
): ReadonlyArray<SourceEvent> =>
  blocks
    .flatMap(({ header, transactions }): ReadonlyArray<SourceEvent> => {
      const ofTransactions = transactions.flatMap((wanted) => eventsOfTransaction(header, wanted))
      if (interests.length === 0 || !isBlock(header)) return ofTransactions
      const ofBlock: SourceEvent = {
        cursor: { primary: header.number, secondary: 0 },
        index: 0,
        interests,
        time: timeOf(header),
        fields: () => blockFields(header),
      }
      return [ofBlock, ...ofTransactions]
    })
    .filter(({ cursor }) => isAfter(cursor, after))
