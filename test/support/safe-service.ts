/*
 * A stand-in for the list of multisig transactions of safe-global/safe-transaction-service 6.10.1, written after its view,
 * filter, pagination and serializers of API version 2. The key and the quota belong to the gateway before that service,
 * whose source is not public, so they follow Safe's documentation.
 */
import { createServer, type ServerResponse } from "node:http"
import { Effect } from "effect"
import { type Address, getAddress, type Hex, isAddress } from "viem"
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

export type ListedPage = { next: string | null; results: Array<Record<string, unknown>> }

/** The page that the service gives for a query, with its proposals in the order in which they were stored. */
const pageOf = (ofSafe: ReadonlyArray<StoredProposal>, url: URL) => {
  const query = url.searchParams
  const trusted = ofSafe.filter((one) => query.get("trusted") === "false" || one.trusted !== false)
  const found = trusted
    .filter((one) => !query.has("executed") || `${one.executed ?? false}` === query.get("executed"))
    .filter((one) => one.nonce >= BigInt(query.get("nonce__gte") ?? 0))
    .toSorted((a, b) => Number(a.nonce - b.nonce))
  if (!query.get("ordering")?.startsWith("nonce")) found.reverse()
  const limit = Math.min(Number(query.get("limit") ?? DEFAULT_LIMIT), MAX_LIMIT)
  const offset = Number(query.get("offset") ?? 0)
  const linkTo = (at: number) => {
    const link = new URL(url)
    link.searchParams.set("limit", `${limit}`)
    link.searchParams.set("offset", `${at}`)
    return link.href
  }
  return {
    count: found.length,
    next: offset + limit < found.length ? linkTo(offset + limit) : null,
    previous: offset > 0 ? linkTo(Math.max(0, offset - limit)) : null,
    results: found.slice(offset, offset + limit).map(serialize),
    countUniqueNonce: new Set(trusted.map(({ nonce }) => nonce)).size,
  }
}

/** Starts the service for one chain. With a key, it refuses any other. */
export const startSafeService = Effect.fnUntraced(function* (key?: string) {
  const proposals: Array<StoredProposal> = []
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
    const safe = /^\/tx-service\/\w+\/api\/v2\/safes\/([^/]+)\/multisig-transactions\/$/.exec(url.pathname)?.[1]
    if (safe === undefined) return answer(404, {})
    if (!isAddress(safe) || getAddress(safe) !== safe) return answer(422, { code: 1, arguments: [safe] })
    const ofSafe = proposals.filter((one) => one.safe === safe)
    answer(200, state.tamper(pageOf(ofSafe, url)))
  })
  return { url: `http://127.0.0.1:${yield* listen(server)}/tx-service/local`, proposals, asked, state }
})
