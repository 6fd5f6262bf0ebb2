import { addressOf, transfer, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import type { TransactionSpec } from "../../../server/devnet/simulated/pool.ts"
import type { LogSpec, SimulatedBlock } from "../../../server/devnet/simulated/view.ts"

/** What blocks contain, what the monitor selects, and how the two are compared. `fork` counts the reorgs. */
export interface Traffic {
  readonly selector: unknown
  readonly logs?: (block: number, fork: number) => ReadonlyArray<LogSpec>
  readonly transactions?: (block: number, fork: number) => ReadonlyArray<TransactionSpec>
  /** The content of each match that a block must cause. */
  readonly expected: (block: SimulatedBlock) => ReadonlyArray<string>
  /** The same text for the `event` of a delivered match. */
  readonly contentOf: (event: any) => string
}

/** The number of the watched address. */
export const TOKEN = 1

/** Two values in every fourth block and one two blocks later, each unique. Few deliveries keep the tests fast. */
const valuesOf = (block: number, fork: number): ReadonlyArray<number> =>
  Array.from({ length: [2, 0, 1, 0][block % 4]! }, (_, i) => fork * 1_000_000 + block * 10 + i)

/** Each block has a transfer of another token. In even blocks, transfers of the watched token follow it. */
export const TRANSFERS: Traffic = {
  selector: { kind: "event", address: addressOf(TOKEN), event: TRANSFER },
  logs: (block, fork) => [
    transfer(99, 2, 3, block),
    ...valuesOf(block, fork).map((value) => transfer(TOKEN, 2, 3, value)),
  ],
  expected: ({ logs }) =>
    logs.filter(({ address }) => address === addressOf(TOKEN)).map(({ data }) => `${BigInt(data)}`),
  contentOf: (event) => event.args.value,
}

/** Transactions to the watched address, which need full blocks and receipts. */
export const PAYMENTS: Traffic = {
  selector: { kind: "transaction", to: addressOf(TOKEN) },
  transactions: (block, fork) => valuesOf(block, fork).map((value) => ({ to: addressOf(TOKEN), value })),
  expected: ({ transactions }) =>
    transactions.filter(({ to }) => to === addressOf(TOKEN)).map(({ value }) => `${value}`),
  contentOf: (event) => event.value,
}
