/* What the contenders of tables.ts share: the events, and the table that each of them must fill with the same rows. */
import type { Client } from "pg"
import type { ChainSize } from "./generated-chain.ts"

/** For each workload, its event and the arguments that become the columns `sender`, `recipient` and `amount`. */
export const EVENTS = {
  transfers: {
    name: "Transfer",
    signature: "Transfer(address indexed from, address indexed to, uint256 value)",
    columns: ["from", "to", "value"],
  },
  swaps: {
    name: "Swap",
    signature:
      "Swap(address indexed sender, address indexed recipient, int256 amount0, int256 amount1, uint160 sqrtPriceX96, uint128 liquidity, int24 tick)",
    columns: ["sender", "recipient", "amount0"],
  },
} as const

export type Workload = keyof typeof EVENTS

/** A run of one contender in a new database. */
export interface TableTask {
  readonly workload: Workload
  readonly chainUrl: string
  readonly databaseUrl: string
}

/** A process of Node that fills the table, and then follows the chain until SIGTERM. */
export interface Command {
  readonly args: ReadonlyArray<string>
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
}

/** A log's `place` is the `secondary` of its cursor, which an undo compares. It is this plus the log's index. */
export const FIRST_LOG = 2 ** 20

/** The table as Envio creates it from its schema, with no index but the primary key. */
export const ENTRIES = `create table "Entry" (
  id text primary key, block integer not null, place integer not null,
  sender text not null, recipient text not null, amount numeric not null)`

const UNDEFINED_TABLE = "42P01"

/** Whether the row of the chain's last log is committed. The contender may not have created the table yet. */
export const hasLastRow = async (client: Client, { blocks, logsPerBlock }: ChainSize): Promise<boolean> => {
  try {
    const id = `${blocks}-${logsPerBlock - 1}`
    return (await client.query(`select from "Entry" where id = $1`, [id])).rowCount === 1
  } catch (error) {
    if ((error as { readonly code?: string }).code === UNDEFINED_TABLE) return false
    throw error
  }
}

export interface Contents {
  readonly rows: number
  /** Covers every column, and does not depend on the order of the rows. */
  readonly checksum: string
  /** The same with the addresses in lowercase. */
  readonly lowercaseChecksum: string
}

const CONTENTS = `select count(*)::integer as rows, to_hex(bit_xor(hashtextextended(line, 0))) as checksum,
    to_hex(bit_xor(hashtextextended(lower(line collate "C"), 0))) as "lowercaseChecksum"
  from "Entry", concat_ws(' ', id, block, place, sender, recipient, amount) line`

export const contentsOf = async (client: Client): Promise<Contents> => (await client.query<Contents>(CONTENTS)).rows[0]!
