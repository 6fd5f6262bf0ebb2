/* What a comparison of a ledger with the chain has read. `compare.ts` gathers it. */
import type { MatchFacts } from "../../../../core/model/for-server.ts"
import type { Found } from "./chain.ts"
import type { AsideRecord, Stored } from "./deliveries.ts"
import type { Snapshot } from "./ledger.ts"
import type { Pairing, Payment } from "./pairing.ts"
import type { Blocks } from "./report.ts"
import type { Setting } from "./setting.ts"

/** What was read of the chain. */
export interface ChainReading {
  /** The matches of the range, and any that were found beside it. */
  readonly found: ReadonlyArray<Found>
  /** Why the network could not find a match, by its id. */
  readonly hidden: ReadonlyMap<string, "omitted" | "unlisted" | "moved">
  /** Why a payment may have been mined again in a block that was not read. */
  readonly doubt: string | null
}

/** The two sides of a comparison. The ledger's side is `rows` if there are any, and `applied` otherwise. */
export interface Sides {
  readonly chain: ChainReading
  /** The rows that the operator has exported from the ledger's table. */
  readonly rows: Snapshot | null
  /** The matches that the action has applied. It is null for a ledger that keeps no record of them, such as a sink. */
  readonly applied: Snapshot | null
  /** The blocks whose payments are judged. */
  readonly range: Blocks
  /** The blocks whose entries are judged. */
  readonly booked: Blocks
}

export interface Evidence extends Sides, Pairing {
  readonly setting: Setting
  readonly payments: ReadonlyArray<Payment>
  /** The time from which deliveries may be missing from the ledger's side, in ms since 1970. */
  readonly asOf: number
  /** The last block that the network has read. */
  readonly checkpoint: number
  /** Whether the network is late, paused or has failed. */
  readonly isStuck: boolean
  /** The stored matches of the blocks that differ, by their ids and those of their payments. */
  readonly stored: ReadonlyMap<string | null, ReadonlyArray<Stored>>
  /** The records of the ledger's payments that are or were set aside, by the ids of those payments. */
  readonly setAside: ReadonlyMap<string, ReadonlyArray<AsideRecord>>
  /** The applied matches, by the same ids. It is empty if the first pairing has left no entry over. */
  readonly appliedById: ReadonlyMap<string | null, ReadonlyArray<MatchFacts>>
}
