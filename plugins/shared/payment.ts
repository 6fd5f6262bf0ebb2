/* The field `payment`, which the source of each chain adds for `include: ["payment"]`. */
import { hash } from "node:crypto"
import type { RecordType } from "../../core/plugin/index.ts"
import type { Including } from "./including.ts"

/** An amount of one asset that an address has received. It has the same shape on every chain. */
export type Payment = {
  /**
   * The payment's id. It is the same for every monitor, network and node, and after its transaction is mined again.
   *
   * It changes if that transaction then pays another amount or recipient.
   */
  readonly id: string
  /** The chain's CAIP-2 id, such as `eip155:1`, whatever its network is called. */
  readonly chain: string
  /** The token's address, or null for the chain's own coin. */
  readonly asset: string | null
  /** The sender, or null if the chain names none. */
  readonly from: string | null
  readonly to: string
  /** The amount in the asset's smallest unit, such as 100000000n for one bitcoin. It is never 0. */
  readonly amount: bigint
  /** The transaction's hash or signature, or null for a payment outside any, such as a validator's withdrawal. */
  readonly transaction: string | null
}

/** The field `payment`. It is null if the event pays nothing, and in matches from before the selector included it. */
export type WithPayment<Options> = Including<Options, "payment", { readonly payment: Payment | null }>

export const PAYMENT: RecordType = {
  kind: "record",
  optional: true,
  fields: {
    id: { kind: "string" },
    chain: { kind: "string" },
    asset: { kind: "address", optional: true },
    from: { kind: "address", optional: true },
    to: { kind: "address" },
    amount: { kind: "int" },
    transaction: { kind: "string", optional: true },
  },
}

/** The `paymentId` of a selector that includes the field. */
export const PAYMENT_ID = "payment.id"

/**
 * Gives a payment its id, or returns null if nothing changes hands. The hashed text is frozen, because ledgers store
 * the id, and compute it for their older rows. It has `-` for null, as in `eip155:1 0x5c…e1 - 0x70…c8 1000 0xf3…66 0`.
 *
 * @param place tells apart the payments of one transaction that are otherwise equal
 */
export const paymentOf = (
  { chain, asset, from, to, amount, transaction }: Omit<Payment, "id">,
  ...place: ReadonlyArray<string | number | null>
): Payment | null => {
  if (amount === 0n || from === to) return null
  const text = [chain, transaction, asset, to, amount, ...place].map((part) => part ?? "-").join(" ")
  return { id: hash("sha256", text, "hex"), chain, asset, from, to, amount, transaction }
}
