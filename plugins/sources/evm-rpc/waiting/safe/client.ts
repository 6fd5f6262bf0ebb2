/* Asks Safe's Transaction Service what is proposed to a Safe. */
import { Effect, Option, Schema } from "effect"
import {
  Egress,
  excerpt,
  isHeaderValue,
  isTextTooDeep,
  parseHttpUrl,
  resolveField,
  type Secrets,
  secretsOf,
} from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { separateCredentials } from "../../../../shared/json-rpc/index.ts"
import type { Config } from "../../config.ts"
import { Page, type Proposal, readProposal } from "./answer.ts"
import { type Quota, quotaOf, SAFE_ORIGIN } from "./quota.ts"

const REQUEST_MS = 15_000
/** The largest page that is read. The service repeats each call's data in a decoded form. */
const MAX_BYTES = 8 * 2 ** 20
/** The number of proposals in a page, which is the service's own default. */
const PAGE_SIZE = 100
/** The most pages that are read for one Safe, because each costs the other Safes a turn. */
const MAX_PAGES = 5

/** The names of chains in the URLs of Safe's own service, from the package @safe-global/api-kit. */
const CHAIN_NAMES: Readonly<Record<number, string>> = {
  1: "eth",
  10: "oeth",
  56: "bnb",
  100: "gno",
  130: "unichain",
  137: "pol",
  143: "monad",
  146: "sonic",
  204: "opbnb",
  324: "zksync",
  480: "wc",
  5000: "mantle",
  8453: "base",
  42161: "arb1",
  42220: "celo",
  43114: "avax",
  57073: "ink",
  59144: "linea",
  80094: "berachain",
  84532: "basesep",
  534352: "scr",
  11155111: "sep",
}

/** The queue of a Safe could not be read. `reason` says why and what to do, and holds no secret. */
export class QueueUnread extends Schema.TaggedError<QueueUnread>()("QueueUnread", {
  reason: Schema.String,
}) {
  override get message() {
    return this.reason
  }
}

/** What the service lists for a Safe, lowest nonce first. */
export interface Listing {
  readonly proposals: ReadonlyArray<Proposal>
  /** Why proposals may be missing from it; null if it is complete. */
  readonly lack: string | null
}

export interface SafeClient {
  readonly quota: Quota
  /** Lists the proposals from this nonce on that have not run. The service leaves out those that nobody has signed. */
  readonly list: (safe: string, nonce: bigint) => Effect.Effect<Listing, QueueUnread>
}

const ADVICE: Readonly<Record<number, string>> = {
  401: "check safe_service.api_key, and renew the key if it has expired",
  403: "check safe_service.api_key, and renew the key if it has expired",
  404: "check safe_service.url, which ends before /api/v2",
  429: "its quota is used up, so set safe_service.api_key to a key that nothing else uses",
}

const refusal = (status: number) =>
  new QueueUnread({ reason: [`Safe's service answered with HTTP ${status}`, ADVICE[status] ?? []].flat().join("; ") })

const resolve = Effect.fnUntraced(function* (name: string, written: string | undefined, fits: (v: string) => boolean) {
  if (written === undefined) return undefined
  const field = yield* resolveField(name, written, () => null)
  const problem = "problem" in field ? field.problem.message : fits(field.value.trim()) ? null : "it is malformed"
  if ("value" in field && problem === null) return field.value.trim()
  return yield* new QueueUnread({ reason: `safe_service.${name} cannot be used: ${problem}` })
})

/** Makes the client of a network. A secret that is missing fails only this, because the network runs without it. */
export const makeSafeClient = Effect.fnUntraced(function* ({
  chain_id,
  safe_service,
}: Pick<Config, "chain_id" | "safe_service">): Effect.fn.Return<SafeClient, QueueUnread, Egress | Secrets> {
  if (safe_service === undefined)
    return yield* new QueueUnread({
      reason: "the network has no safe_service; add that to its config, or set safe-queued: false in the watch",
    })
  const key = yield* resolve("api_key", safe_service.api_key, isHeaderValue)
  const url = yield* resolve("url", safe_service.url, (text) => parseHttpUrl(text) !== null)
  const name = CHAIN_NAMES[chain_id]
  if (url === undefined && name === undefined)
    return yield* new QueueUnread({ reason: `no service of Safe is known for chain ${chain_id}; set safe_service.url` })
  const base = new URL(url ?? `${SAFE_ORIGIN}/tx-service/${name}`)
  const secrets = secretsOf({ url: base, secrets: key === undefined ? [] : [key] })
  const egress = yield* Egress
  const quota = quotaOf(egress, base, key)

  /**
   * Requests one page of a Safe's proposals. Its URL is built here, and the one in `next` is never followed, so that
   * the key goes nowhere else.
   */
  const pageAt = Effect.fnUntraced(function* (safe: string, nonce: bigint, offset: number) {
    const { url, headers } = separateCredentials(base)
    const root = base.pathname.replace(/(?:\/api(?:\/v\d)?)?\/?$/, "")
    url.pathname = `${root}/api/v2/safes/${evmAddress.format(safe)}/multisig-transactions/`
    const query = { executed: false, nonce__gte: nonce, ordering: "nonce,created", ...(offset > 0 && { offset }) }
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, `${value}`)
    const request = egress.request({
      method: "GET",
      url,
      headers: { accept: "application/json", ...headers, ...(key !== undefined && { authorization: `Bearer ${key}` }) },
      timeoutMs: REQUEST_MS,
      maxBytes: MAX_BYTES,
      overflow: "fail",
      gzip: true,
    })
    const { status, body } = yield* Effect.mapError(quota.send(request, offset > 0), (cause) => {
      const reason = excerpt(cause.reason, { secrets, limit: 300, keep: "start" })
      return new QueueUnread({ reason: `Safe's service gave no answer: ${reason}` })
    })
    if (status !== 200) return yield* refusal(status)
    const text = new TextDecoder().decode(body)
    const page = isTextTooDeep(text) ? Option.none() : Schema.decodeUnknownOption(Schema.fromJsonString(Page))(text)
    if (Option.isSome(page)) return page.value
    return yield* new QueueUnread({ reason: `Safe's service answered with no list of transactions; ${ADVICE[404]}` })
  })

  const list = Effect.fnUntraced(function* (safe: string, nonce: bigint) {
    const entries: Array<Proposal | null> = []
    let hasMore = true
    for (let pages = 0; hasMore && pages < MAX_PAGES; pages++) {
      const { results, next } = yield* pageAt(safe, nonce, entries.length)
      entries.push(...results.slice(0, PAGE_SIZE).map(readProposal))
      hasMore = next !== null || results.length > PAGE_SIZE
      if (results.length === 0) break
    }
    const proposals = entries.filter((one) => one !== null)
    const lack = hasMore
      ? `Safe's service lists more proposals than the ${entries.length} that are read; delete or run some`
      : proposals.length < entries.length
        ? "Safe's service lists proposals that are malformed or above 128 KiB; look at them in Safe{Wallet}"
        : null
    return { proposals: proposals.filter((one) => one.nonce >= nonce), lack }
  })
  return { quota, list }
})
