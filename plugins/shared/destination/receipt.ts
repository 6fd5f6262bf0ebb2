import { hash } from "node:crypto"
import { Option, Schema } from "effect"
import { type Json, MAX_RECEIPT_BYTES } from "../../../core/plugin/index.ts"
import { Card, fitted } from "./card.ts"

/** A message that was posted. Only one about a single match has its `card`, and can be edited. */
export interface Original<Id> {
  readonly id: Id
  readonly card?: Card
}

const fits = (receipt: Json) => Buffer.byteLength(JSON.stringify(receipt)) <= MAX_RECEIPT_BYTES

/** Writes and reads the receipts of one channel. `address` may be secret: receipts hold a part of its hash. */
export const receiptsOf = <Id extends Json>(address: string, id: Schema.Decoder<Id>) => {
  const to = hash("sha256", address, "base64url").slice(0, 8)
  const decode = Schema.decodeUnknownOption(
    Schema.Struct({ to: Schema.Literal(to), id, card: Schema.optionalKey(Card) }),
  )
  return {
    write: ({ id, card }: Original<Id>): Json =>
      card === undefined ? { to, id } : fitted<Json>(card, (card) => ({ to, id, card }), fits),
    /** Reads a receipt. Null if it is missing, unreadable or from another channel. */
    read: (receipt: Json | undefined): Original<Id> | null =>
      receipt === undefined ? null : Option.getOrNull(decode(receipt)),
  }
}
