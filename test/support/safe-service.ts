/*
 * A stand-in for Safe's two lists of proposals.
 *
 * - The Transaction Service follows the view, filter, pagination and serializers of API version 2 in
 *   safe-global/safe-transaction-service 6.10.1.
 * - The Queue Service follows Safe's documentation, and the requests and types of its API Kit and its client gateway.
 *
 * The key and the quota belong to the gateway before both, whose source is not public, so they follow the documentation.
 */
import { createServer, type ServerResponse } from "node:http"
import { Effect } from "effect"
import { type Address, getAddress, type Hex, isAddress, zeroAddress } from "viem"
import { listen } from "./http-proxy.ts"

/** The fields of a transaction that the owners of a Safe sign. */
export interface SafeFields {
  readonly to: Address
  readonly value: bigint
  readonly data: Hex
  readonly operation: 0 | 1
  readonly safeTxGas: bigint
  readonly baseGas: bigint
  readonly gasPrice: bigint
  readonly gasToken: Address
  readonly refundReceiver: Address
  readonly nonce: bigint
}

export interface Confirmation {
  readonly owner: Address
  readonly signature: Hex
}

/** A stored proposal. Unlike the real service, the stand-in stores whatever a test gives it. */
export interface StoredProposal extends SafeFields {
  readonly safe: Address
  safeTxHash: Hex
  readonly proposer: Address
  readonly proposedByDelegate?: Address
  readonly confirmations: Array<Confirmation>
  /** False if it was submitted without any signature, which anybody can do. */
  readonly trusted?: boolean
  executed?: boolean
  /** The only service that lists it. Without this, both do. */
  readonly only?: "queue" | "old"
}

const SUBMITTED = "2026-01-01T00:00:00Z"
const [DEFAULT_LIMIT, MAX_LIMIT] = [100, 200]

const signatureType = (signature: Hex) => {
  const v = Number.parseInt(signature.slice(130, 132), 16)
  return v === 0 ? "CONTRACT_SIGNATURE" : v === 1 ? "APPROVED_HASH" : v > 30 ? "ETH_SIGN" : "EOA"
}

const serialize = (one: StoredProposal) => ({
  safe: one.safe,
  to: getAddress(one.to),
  value: `${one.value}`,
  data: one.data === "0x" ? null : one.data,
  operation: one.operation,
  gasToken: getAddress(one.gasToken),
  safeTxGas: `${one.safeTxGas}`,
  baseGas: `${one.baseGas}`,
  gasPrice: `${one.gasPrice}`,
  refundReceiver: getAddress(one.refundReceiver),
  nonce: `${one.nonce}`,
  executionDate: null,
  submissionDate: SUBMITTED,
  modified: SUBMITTED,
  blockNumber: null,
  transactionHash: null,
  safeTxHash: one.safeTxHash,
  proposer: one.proposer,
  proposedByDelegate: one.proposedByDelegate ?? null,
  executor: null,
  isExecuted: one.executed ?? false,
  isSuccessful: null,
  origin: "{}",
  dataDecoded: null,
  confirmationsRequired: 2,
  confirmations: one.confirmations.map(({ owner, signature }) => ({
    owner,
    submissionDate: SUBMITTED,
    transactionHash: null,
    signature,
    signatureType: signatureType(signature),
  })),
  trusted: one.trusted ?? true,
  signatures: null,
})

const nullIfZero = (address: Address) => (address === zeroAddress ? null : getAddress(address))

const serializeQueued = (proposal: StoredProposal, chainId: string) => {
  const { safeTxHash, safe, nonce, proposer, value, data, operation, safeTxGas, baseGas, gasPrice } =
    serialize(proposal)
  const times = { created: SUBMITTED, modified: SUBMITTED }
  return {
    safeTxHash,
    chainId,
    safe,
    nonce,
    proposer,
    value,
    data,
    operation,
    safeTxGas,
    baseGas,
    gasPrice,
    ...times,
    proposedBy: proposal.proposedByDelegate ?? proposer,
    to: nullIfZero(proposal.to),
    gasToken: nullIfZero(proposal.gasToken),
    refundReceiver: nullIfZero(proposal.refundReceiver),
    failed: null,
    notes: null,
    originName: null,
    originUrl: null,
    txHash: null,
    confirmations: proposal.confirmations.map(({ owner, signature }) => ({
      owner,
      signature,
      signatureType: signatureType(signature),
      ...times,
    })),
  }
}

export type ListedPage = { next: string | null; results: Array<Record<string, unknown>> }

const paginate = (rows: ListedPage["results"], url: URL) => {
  const limit = Math.min(Number(url.searchParams.get("limit") ?? DEFAULT_LIMIT), MAX_LIMIT)
  const offset = Number(url.searchParams.get("offset") ?? 0)
  const linkTo = (at: number) => {
    const link = new URL(url)
    link.searchParams.set("limit", `${limit}`)
    link.searchParams.set("offset", `${at}`)
    return link.href
  }
  return {
    count: rows.length,
    next: offset + limit < rows.length ? linkTo(offset + limit) : null,
    previous: offset > 0 ? linkTo(Math.max(0, offset - limit)) : null,
    results: rows.slice(offset, offset + limit),
  }
}

/** The page that the Transaction Service gives for a query, with its proposals in the order in which they were stored. */
const pageOf = (ofSafe: ReadonlyArray<StoredProposal>, url: URL) => {
  const query = url.searchParams
  const trusted = ofSafe.filter((one) => query.get("trusted") === "false" || one.trusted !== false)
  const found = trusted
    .filter((one) => !query.has("executed") || `${one.executed ?? false}` === query.get("executed"))
    .filter((one) => one.nonce >= BigInt(query.get("nonce__gte") ?? 0))
    .toSorted((a, b) => Number(a.nonce - b.nonce))
  if (!query.get("ordering")?.startsWith("nonce")) found.reverse()
  const countUniqueNonce = new Set(trusted.map(({ nonce }) => nonce)).size
  return { ...paginate(found.map(serialize), url), countUniqueNonce }
}

/** What the services know. */
export interface SafeStore {
  readonly proposals: ReadonlyArray<StoredProposal>
  /** The Safes that the Queue Service has not indexed. */
  readonly unknown: ReadonlySet<Address>
  /** The chains that the Queue Service supports. */
  readonly chains: ReadonlyArray<number>
}

type Answer = { readonly status: 200; readonly page: ListedPage } | { readonly status: 404 | 422 | 503 }

const isChecksummed = (text: string): text is Address => isAddress(text) && getAddress(text) === text

/** Answers as the Queue Service, which merges the queues of several Safes, and ignores unknown parameters. */
const queueAnswer = ({ proposals, unknown, chains }: SafeStore, url: URL): Answer => {
  const safes = url.searchParams.getAll("safes").map((pair) => pair.split(":") as [string, string])
  if (safes.length === 0 || safes.some(([safe, chain]) => !isChecksummed(safe) || !/^\d+$/.test(chain)))
    return { status: 422 }
  if (safes.some(([, chain]) => !chains.includes(Number(chain)))) return { status: 503 }
  if (safes.some(([safe]) => unknown.has(safe as Address))) return { status: 422 }
  const rows = safes.flatMap(([safe, chain]) => {
    const ofSafe = proposals.filter((proposal) => proposal.safe === safe)
    const used = ofSafe.filter(({ executed }) => executed).map(({ nonce }) => nonce)
    return ofSafe
      .filter(({ nonce, trusted, only }) => only !== "old" && trusted !== false && used.every((last) => nonce > last))
      .map((proposal) => serializeQueued(proposal, chain))
  })
  rows.sort((a, b) => Number(a.nonce) - Number(b.nonce))
  return { status: 200, page: paginate(url.searchParams.get("nonceOrder") === "desc" ? rows.toReversed() : rows, url) }
}

/** Answers a request to either service. */
export const answerOf = (store: SafeStore, url: URL): Answer => {
  if (url.pathname === "/queue/api/v1/multisig-transactions/queue") return queueAnswer(store, url)
  const safe = /^\/tx-service\/\w+\/api\/v2\/safes\/([^/]+)\/multisig-transactions\/$/.exec(url.pathname)?.[1]
  if (safe === undefined) return { status: 404 }
  if (!isChecksummed(safe)) return { status: 422 }
  const ofSafe = store.proposals.filter((proposal) => proposal.safe === safe && proposal.only !== "queue")
  return { status: 200, page: pageOf(ofSafe, url) }
}

/** Starts both services for one chain. With a key, they refuse any other. */
export const startSafeService = Effect.fnUntraced(function* (key?: string) {
  const proposals: Array<StoredProposal> = []
  const unknown = new Set<Address>()
  const asked: Array<{ readonly url: URL; readonly authorization: string | undefined }> = []
  const state = {
    /** The requests that are left, and the seconds until they are renewed. */
    quota: { remaining: 50_000, reset: 1 },
    /** Answers in the service's place, or never. */
    failure: null as ((response: ServerResponse) => void) | null,
    /** Changes a page before it is sent. */
    tamper: (page: ListedPage): unknown => page,
  }
  const server = createServer((request, response) => {
    const url = new URL(request.url!, `http://${request.headers.host}`)
    const { authorization } = request.headers
    asked.push({ url, authorization })
    if (state.failure !== null) return state.failure(response)
    const isSpent = state.quota.remaining === 0
    if (!isSpent) state.quota.remaining--
    const answer = (status: number, body: unknown) =>
      response
        .writeHead(status, {
          "content-type": "application/json",
          "x-ratelimit-remaining": state.quota.remaining,
          "x-ratelimit-reset": state.quota.reset,
        })
        .end(JSON.stringify(body))
    if (key !== undefined && authorization !== `Bearer ${key}`) return answer(401, {})
    if (isSpent) return answer(429, {})
    const found = answerOf({ proposals, unknown, chains: [1, 31_337] }, url)
    answer(found.status, found.status === 200 ? state.tamper(found.page) : {})
  })
  const origin = `http://127.0.0.1:${yield* listen(server)}`
  return { url: `${origin}/tx-service/local`, queueUrl: `${origin}/queue`, proposals, unknown, asked, state }
})
