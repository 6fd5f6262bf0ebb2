/* One look at a Safe's queue: what the service lists, checked against the newest state of the chain. */
import { Effect } from "effect"
import { keccak256 } from "viem/utils"
import type { SourceError } from "../../../../../core/plugin/index.ts"
import { type Question, type Reader, view } from "../../reading/questions.ts"
import { domainOf, messageHashOf, signedBytesOf } from "../../wire/calls/safe.ts"
import { unpackWithLibraries } from "../safe-libraries.ts"
import type { Proposal } from "./answer.ts"
import { type Listing, QueueUnread } from "./client.ts"
import { highestRefundOf, refundQuestion } from "./refund.ts"
import { type ApprovedHash, hashesApprovedBy, isByKey, isSignedByKey, questionAbout } from "./signatures.ts"

/** The most reads and codes that one look asks of the node, however much the service lists. */
const MAX_READS = 500
const MAX_CODES = 20

/** A proposal, with what has been verified about it. */
export interface CheckedProposal extends Proposal {
  /** The `safeTxHash` of its fields. */
  readonly hash: string
  readonly messageHash: string
  /** The current owners whose signatures are valid. */
  readonly signers: ReadonlyArray<string>
  /** The targets of its delegate calls, without Safe's own libraries. */
  readonly foreignTargets: ReadonlyArray<string>
  readonly refundDrains: boolean
  /** The hashes that it approves. */
  readonly approves: ReadonlyArray<ApprovedHash>
}

export interface Look {
  /** The Safe's next nonce. Proposals below it are left out. */
  readonly nonce: bigint
  readonly threshold: bigint
  readonly owners: ReadonlySet<string>
  readonly domain: string
  /** The proposals, by their hashes. The signed ones come first, and of each kind those with the lowest nonce. */
  readonly proposals: ReadonlyMap<string, CheckedProposal>
  /** Why proposals may be missing; null if none is. */
  readonly lack: string | null
}

/** Whether the Safe has a version before 1.3.0, whose hashes leave out the chain. */
const isOldVersion = (version: unknown): boolean => typeof version === "string" && /^(0\.|1\.[0-2]\.)/.test(version)

type Verified = Omit<CheckedProposal, "foreignTargets">

/**
 * Finds the targets of each proposal's delegate calls. Code that is not read counts as foreign, so signed proposals go
 * first. Otherwise the service could use the reads up with invented proposals, and make a harmless batch page.
 */
const withForeignTargets = Effect.fnUntraced(function* (reader: Reader, safe: string, all: ReadonlyArray<Verified>) {
  const codes = new Map<string, string>()
  const codeOf = Effect.fnUntraced(function* (address: string) {
    if (!codes.has(address) && codes.size < MAX_CODES)
      codes.set(address, `0x${(yield* reader.code(address)).toString("hex")}`)
    return codes.get(address) ?? "0x"
  })
  const checked = new Map<string, CheckedProposal>()
  for (const proposal of all.toSorted((a, b) => Number(a.signers.length === 0) - Number(b.signers.length === 0))) {
    const { foreign } = yield* unpackWithLibraries([proposal.call], safe, codeOf)
    const own = foreign.filter(({ through }) => (through ?? safe) === safe)
    checked.set(proposal.hash, { ...proposal, foreignTargets: [...new Set(own.map(({ to }) => to))] })
  }
  return checked
})

interface Tools {
  /** Gives the proposals of one list, at least those from this nonce on. */
  readonly listFrom: (nonce: bigint) => Effect.Effect<Listing, QueueUnread>
  readonly reader: Reader
  readonly chainId: number
}

/**
 * Reads one list of a Safe, and verifies each proposal.
 *
 * @param last the look before, whose signatures by keys need not be recovered again
 */
export const lookAt = Effect.fnUntraced(function* (
  { listFrom, reader, chainId }: Tools,
  safe: string,
  last: Look | undefined,
): Effect.fn.Return<Look, QueueUnread | SourceError> {
  const { nonce, threshold, owners, version } = yield* reader.ask({
    nonce: view(safe, "nonce()", "uint256"),
    threshold: view(safe, "getThreshold()", "uint256"),
    owners: view(safe, "getOwners()", "address[]"),
    version: view(safe, "VERSION()", "string"),
  })
  if (typeof nonce !== "bigint" || typeof threshold !== "bigint" || !Array.isArray(owners))
    return yield* new QueueUnread({ reason: "it does not answer as a Safe does; check its address and its code" })
  const isOld = isOldVersion(version)
  const domain = domainOf(safe, isOld ? null : chainId)
  const { proposals: listed, lack } = yield* listFrom(nonce)

  const questions = new Map<string, Question>()
  const drafts = new Map<string, Omit<Verified, "refundDrains">>()
  for (const proposal of listed) {
    if (proposal.nonce < nonce) continue
    const messageHash = messageHashOf(proposal, proposal.nonce)
    const bytes = signedBytesOf(domain, messageHash)
    const hash = keccak256(bytes)
    if (drafts.has(hash)) continue
    const known = last?.proposals.get(hash)
    const signers: Array<string> = []
    for (const [owner, signature] of proposal.claimedSignatures) {
      // Hashing and recovering take milliseconds each, and must leave time for the blocks.
      yield* Effect.yieldNow
      if (!owners.includes(owner)) continue
      const isKnown = known?.signers.includes(owner) === true && known.claimedSignatures.get(owner) === signature
      if (!isByKey(signature))
        questions.set(hash + owner, questionAbout({ safe, isOld, bytes, hash }, owner, signature))
      else if (isKnown || (yield* isSignedByKey(hash, owner, signature))) signers.push(owner)
    }
    if (highestRefundOf(proposal) > 0n) questions.set(hash, refundQuestion(safe, proposal))
    drafts.set(hash, { ...proposal, hash, messageHash, signers, approves: hashesApprovedBy([proposal.call], safe) })
    yield* Effect.yieldNow
  }

  const answers = questions.size === 0 ? {} : yield* reader.ask(Object.fromEntries(questions.entries().take(MAX_READS)))
  const verified = Array.from(drafts.values(), (draft): Verified => {
    const onChain = draft.claimedSignatures.keys().filter((owner) => answers[draft.hash + owner] === true)
    return { ...draft, signers: [...draft.signers, ...onChain], refundDrains: answers[draft.hash] === true }
  })
  const proposals = yield* withForeignTargets(reader, safe, verified)
  const unread = questions.size > MAX_READS ? "it has more signatures and refunds than can be checked" : null
  return { nonce, threshold, owners: new Set(owners), domain, proposals, lack: lack ?? unread }
})
