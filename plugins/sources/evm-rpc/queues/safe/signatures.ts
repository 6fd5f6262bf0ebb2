/* Checks the signatures that Safe's service lists, in each of the four ways in which a Safe accepts one. */
import { Effect } from "effect"
import type { Hex } from "viem"
import { hashMessage, keccak256, recoverAddress } from "viem/utils"
import { type Question, view } from "../../reading/questions.ts"
import type { ContractCall } from "../../wire/calls/announced.ts"
import { readArguments, selectorOf } from "../../wire/calls/arguments.ts"
import { unpackPresumed } from "../../wire/calls/batches.ts"

/** What the owners of a Safe sign for one transaction. */
export interface Signed {
  readonly safe: string
  /** Whether the Safe is older than version 1.3.0. */
  readonly isOld: boolean
  readonly bytes: string
  /** The hash of `bytes`: the `safeTxHash`. */
  readonly hash: string
}

/**
 * The last byte `v` of a contract's signature, and below that of an approved hash. Any other value marks a signature
 * that is made with a key.
 */
const BY_CONTRACT = 0
const BY_APPROVAL = 1
/** Above this, `v` less 4 belongs to a signature of `eth_sign`, which puts a prefix before the hash. */
const LAST_PLAIN = 30

/** What `isValidSignature(bytes,bytes)` answers for a valid signature. */
const VALID = "0x20c13b0b"

const kindOf = (signature: string): number => Number.parseInt(signature.slice(130, 132), 16)

/** Whether a signature is made with a key. The validity of such a signature never changes. */
export const isByKey = (signature: string): boolean => kindOf(signature) > BY_APPROVAL

/** Whether the key of `owner` made a signature. */
export const isSignedByKey = (hash: string, owner: string, signature: string): Effect.Effect<boolean> => {
  const kind = kindOf(signature)
  const [signed, v] = kind > LAST_PLAIN ? [hashMessage({ raw: hash as Hex }), kind - 4] : [hash as Hex, kind]
  if (v !== 27 && v !== 28) return Effect.succeed(false)
  const plain = `${signature.slice(0, 130)}${v.toString(16)}` as Hex
  return Effect.tryPromise(() => recoverAddress({ hash: signed, signature: plain })).pipe(
    Effect.map((signer) => signer.toLowerCase() === owner),
    // The numbers are no point of the curve.
    Effect.orElseSucceed(() => false),
  )
}

const answering = (question: Question, isValid: (answer: string | null) => boolean): Question => ({
  ...question,
  decode: isValid,
})

/** The read that answers true if `owner` has approved the hash on the chain, or is a contract that accepts the signature. */
export const questionAbout = ({ safe, isOld, bytes, hash }: Signed, owner: string, signature: string): Question => {
  if (kindOf(signature) !== BY_CONTRACT) {
    const approval = view(safe, "approvedHashes(address,bytes32)", "uint256", [owner, hash])
    return answering(approval, (answer) => (approval.decode(answer) ?? 0n) !== 0n)
  }
  if (isOld) {
    // The service puts the contract's own signature after the 65 bytes and a word with its length.
    const asked = view(owner, "isValidSignature(bytes,bytes)", "bytes4", [bytes, `0x${signature.slice(196)}`])
    return answering(asked, (answer) => asked.decode(answer) === VALID)
  }
  // The Safe asks the owner itself, because the answer of a passkey's contract depends on who asks. The signature is
  // given the owner's address, so that the service cannot pass one owner's signature off as another's.
  const ofOwner = `0x${owner.slice(2).padStart(64, "0")}${signature.slice(66)}`
  const check = view(safe, "checkNSignatures(bytes32,bytes,bytes,uint256)", "bool", [hash, bytes, ofOwner, 1n])
  return answering(check, (answer) => answer === "0x")
}

const APPROVE_HASH = selectorOf("approveHash(bytes32)")
const SIGN_MESSAGE = selectorOf("signMessage(bytes)")

/** The hash that a call approves on a Safe, or signs as a message: either the hash itself, or the bytes that owners sign. */
const hashApprovedBy = ({ via, input }: ContractCall): string | undefined => {
  if (via === "call" && input.startsWith(APPROVE_HASH)) return readArguments(input.slice(10), (args) => args.word(0))
  if (via !== "delegatecall" || !input.startsWith(SIGN_MESSAGE)) return undefined
  const message = readArguments(input.slice(10), (args) => args.bytes(0)) ?? ""
  if (/^0x1901[\da-f]{128}$/.test(message)) return keccak256(message as Hex)
  return /^0x[\da-f]{64}$/.test(message) ? message : undefined
}

/** A hash that a call approves. */
export interface ApprovedHash {
  readonly hash: string
  /** The contract that makes the call. */
  readonly by: string
  /** The only Safe for which the approval is valid; null for a signed message, which is valid for any. */
  readonly on: string | null
}

/** Returns the hashes that are signed when a Safe makes these calls. */
export const hashesApprovedBy = (calls: ReadonlyArray<ContractCall>, safe: string): ReadonlyArray<ApprovedHash> =>
  unpackPresumed(calls, safe).flatMap((call) => {
    const hash = hashApprovedBy(call)
    return hash === undefined ? [] : [{ hash, by: call.through ?? safe, on: call.via === "call" ? call.to : null }]
  })
