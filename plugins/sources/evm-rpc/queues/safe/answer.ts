/* The answers of Safe's services. Only numbers, addresses and hex data are taken from them, and no text. */
import { Option, Schema } from "effect"
import { plainCall } from "../../wire/calls/announced.ts"
import type { SafeTransaction } from "../../wire/calls/safe.ts"
import { areDigits, ZERO_ADDRESS } from "../../wire/values.ts"

/** The most bytes of a proposal's data. Nodes accept no transaction above 128 KiB. */
const MAX_DATA_BYTES = 128 * 1024
/** The most bytes of one signature. A contract's signature can hold many others. */
const MAX_SIGNATURE_BYTES = 16 * 1024
const MAX_CONFIRMATIONS = 200

const hex = (least: number, most = least) =>
  Schema.String.check(
    Schema.makeFilter(
      (text) =>
        text.length >= 2 + 2 * least &&
        text.length <= 2 + 2 * most &&
        text.length % 2 === 0 &&
        text.startsWith("0x") &&
        areDigits(text, 2),
    ),
  )

const Address = hex(20)
const OptionalAddress = Schema.optionalKey(Schema.NullOr(Address))
const Uint = Schema.Union([
  Schema.String.check(Schema.makeFilter((text) => /^\d{1,78}$/.test(text) && BigInt(text) < 2n ** 256n)),
  Schema.Number.check(Schema.makeFilter((number) => Number.isSafeInteger(number) && number >= 0)),
])

const Confirmation = Schema.Struct({ owner: Address, signature: hex(65, MAX_SIGNATURE_BYTES) })

const Listed = Schema.Struct({
  safeTxHash: hex(32),
  to: Schema.NullOr(Address),
  value: Uint,
  data: Schema.NullOr(hex(0, MAX_DATA_BYTES)),
  operation: Schema.Literals([0, 1]),
  safeTxGas: Schema.NullOr(Uint),
  baseGas: Schema.NullOr(Uint),
  gasPrice: Schema.NullOr(Uint),
  gasToken: OptionalAddress,
  refundReceiver: OptionalAddress,
  nonce: Uint,
  proposer: OptionalAddress,
  proposedByDelegate: OptionalAddress,
  proposedBy: OptionalAddress,
  confirmations: Schema.NullOr(Schema.Array(Schema.Unknown).check(Schema.isMaxLength(MAX_CONFIRMATIONS))),
})

/** A page of the list. Its entries are decoded one by one, so that a malformed one hides no other. */
export const Page = Schema.Struct({
  count: Schema.optionalKey(Schema.Unknown),
  next: Schema.NullOr(Schema.String),
  results: Schema.Array(Schema.Unknown),
})

const Place = Schema.Struct({ safe: Address, chainId: Uint })

/** Reads the Safe and the chain of an entry of the Queue Service; null if they are malformed. */
export const readPlace = (entry: unknown): { readonly safe: string; readonly chainId: number } | null => {
  const place = Option.getOrNull(Schema.decodeUnknownOption(Place)(entry))
  return place && { safe: place.safe.toLowerCase(), chainId: Number(place.chainId) }
}

/** A transaction that the service says is proposed to a Safe. Nothing in it is verified. Hex is in lower case. */
export interface Proposal extends SafeTransaction {
  readonly nonce: bigint
  readonly claimedHash: string
  /** The owner or delegate who submitted it. */
  readonly claimedSender: string | null
  /** The signatures, by the owner who is said to have made each. */
  readonly claimedSignatures: ReadonlyMap<string, string>
}

/** Reads an entry of a page; null if it is malformed. */
export const readProposal = (entry: unknown): Proposal | null => {
  const listed = Option.getOrNull(Schema.decodeUnknownOption(Listed)(entry))
  if (listed === null) return null
  const call = plainCall(
    listed.to?.toLowerCase() ?? ZERO_ADDRESS,
    BigInt(listed.value),
    listed.data?.toLowerCase() ?? "0x",
  )
  const confirmations = (listed.confirmations ?? []).flatMap((one) =>
    Option.toArray(Schema.decodeUnknownOption(Confirmation)(one)),
  )
  return {
    call: listed.operation === 0 ? call : { ...call, via: "delegatecall" },
    gas: [listed.safeTxGas, listed.baseGas, listed.gasPrice].map((amount) => BigInt(amount ?? 0)),
    gasToken: listed.gasToken?.toLowerCase() ?? ZERO_ADDRESS,
    refundReceiver: listed.refundReceiver?.toLowerCase() ?? ZERO_ADDRESS,
    nonce: BigInt(listed.nonce),
    claimedHash: listed.safeTxHash.toLowerCase(),
    claimedSender: (listed.proposedBy ?? listed.proposedByDelegate ?? listed.proposer)?.toLowerCase() ?? null,
    claimedSignatures: new Map(confirmations.map((one) => [one.owner.toLowerCase(), one.signature.toLowerCase()])),
  }
}
