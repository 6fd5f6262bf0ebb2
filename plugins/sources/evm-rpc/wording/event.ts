import type { JsonObject } from "../../../../core/plugin/index.ts"
import type { QueueDetails, ShownCall } from "../selectors/queue-details.ts"
import type { QueueName } from "../selectors/queue.ts"
import type { CallVerdict } from "../selectors/verdict.ts"

/* The JSON of the events that `evm-rpc` and `evm-mempool` emit. */

export type Token = MadeCall["token"]

/** An item of `calls`. */
export type MadeCall = typeof ShownCall.Type

export type Block = {
  readonly number: number
  readonly timestamp: number | null
  readonly miner?: string | null
  readonly transactions?: number | null
  readonly gas_used?: string | null
  readonly gas_limit?: string | null
  readonly base_fee_per_gas?: string | null
}

type Common = {
  /** The event's block. Pending transactions have none. */
  readonly block?: Block
  readonly transaction?: {
    readonly hash: string
    readonly from?: string | null
    readonly to?: string | null
    readonly value?: string | null
    readonly gas_price?: string | null
    readonly max_fee_per_gas?: string | null
  } | null
  readonly token?: Token
  readonly calls?: ReadonlyArray<MadeCall> | null
  readonly unqueued?: boolean
  readonly reads?: JsonObject
  readonly logs?: Readonly<Record<string, ReadonlyArray<Decoded & { readonly address: string }> | null>>
}

export type Decoded = { readonly name: string; readonly signature: string; readonly args: JsonObject }

type Sent = {
  readonly from: string | null
  readonly to: string | null
  readonly value: string | null
  readonly status?: string | null
  readonly via?: string
}

export type Log = Common & Decoded & { readonly kind: "event"; readonly address: string }
export type Call = Common & Decoded & Sent & { readonly kind: "call"; readonly to: string }
export type Payment = Common &
  Sent & {
    readonly kind: "transaction" | "native_transfer"
    readonly input?: string | null
    readonly creates?: string | null
  }
export type Sample = Common & {
  readonly kind: "state"
  readonly announced?: Readonly<Record<string, { readonly complete: boolean }>>
  readonly minted?: { readonly transfers: string; readonly burns?: string } | null
  readonly key?: string | boolean
  readonly previous: { readonly reads: JsonObject; readonly block?: Common["block"] } | null
  readonly highest?: JsonObject | null
  readonly lowest?: JsonObject | null
  readonly peaks?: JsonObject | null
  readonly transaction?: { readonly certain: boolean } | null
  readonly outflow?: { readonly read: string; readonly to: string; readonly value: string } | null
  readonly forwarded?: { readonly to: string; readonly value: string } | null
  readonly returned?: ReadonlyArray<
    Omit<Token, "name"> & { readonly token: string | null; readonly value: string; readonly verified: boolean }
  > | null
}

export type Event = Log | Call | Payment | Sample | (Common & { readonly kind: "block"; readonly block: Block })

/** The JSON of a waiting call's sample. */
export type WaitingEvent = {
  readonly key: string
  readonly waiting: {
    readonly queue: QueueName
    readonly address: string
    readonly executor: string
    readonly sender: string | null
    readonly relayer: string | null
    readonly stage: string
    readonly ended: string | null
    readonly runs_from: number | null
    readonly runs_until: number | null
    readonly is_new: boolean
    readonly pages: boolean
    readonly details: QueueDetails
  }
  readonly calls: ReadonlyArray<MadeCall> | null
  readonly verdict: CallVerdict | null
  readonly transaction?: { readonly hash: string } | null
  readonly block: Block
}
