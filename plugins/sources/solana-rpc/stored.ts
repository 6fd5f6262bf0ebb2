/* All that `solana-rpc` stores. */
import { Schema } from "effect"
import { BALANCE } from "../../shared/blocks/balances.ts"
import { jsonFormat } from "../../shared/stored.ts"
import { Trail } from "./trail.ts"

export const StoredBlindSpot = Schema.Struct({
  interest: Schema.Struct({ id: Schema.String, revision: Schema.String }),
  problem: Schema.String,
  until: Schema.Number,
})
export type StoredBlindSpot = typeof StoredBlindSpot.Type

export const ANSWERS = {
  balance: BALANCE,
  trails: jsonFormat("signatures", Schema.Array(Trail)),
  blindSpots: jsonFormat("blind spots", Schema.Array(StoredBlindSpot)),
}
