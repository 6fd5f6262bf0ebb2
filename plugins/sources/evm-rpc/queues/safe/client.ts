/* Asks Safe's Queue Service and its Transaction Service what is proposed to Safes. */
import { Effect, Option, Schema } from "effect"
import { replaceMessage } from "../../../../../core/base/replace-message.ts"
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
import { passwordHint } from "../../../../shared/http.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { separateCredentials } from "../../../../shared/json-rpc/index.ts"
import { Page, type Proposal, readPlace, readProposal } from "./answer.ts"
import { type ListName, ONLY_OLD_LIST, readsOnlyOldList, type SafeConfig, URL_KEYS, urlsOf } from "./lists.ts"
import { type Quota, quotaOf } from "./quota.ts"

const REQUEST_MS = 15_000
/** The largest page that is read. The service repeats each call's data in a decoded form. */
const MAX_BYTES = 8 * 2 ** 20
/** The number of proposals in a page, which is the service's own default. */
const PAGE_SIZE = 100
/** The most pages that are read of one list, because each costs a turn. */
const MAX_PAGES = 5

/** The queue of a Safe could not be read. `reason` says why and what to do, and holds no secret. */
export class QueueUnread extends Schema.TaggedError<QueueUnread>()("QueueUnread", {
  reason: Schema.String,
  /** Whether a single Safe can be the cause, so that the others can be read without it. */
  isOfOneSafe: Schema.optionalKey(Schema.Boolean),
}) {
  override get message() {
    return this.reason
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** What the service lists for a Safe, lowest nonce first. */
export interface Listing {
  readonly proposals: ReadonlyArray<Proposal>
  /** Why proposals may be missing from it; null if it is complete. */
  readonly lack: string | null
  /** Whether the service has more proposals than are read. */
  readonly isCut: boolean
}

export interface SafeClient {
  readonly quota: Quota
  /** Why its answers may lack proposals without any error; null if there is no such reason. */
  readonly doubt: string | null
  /** Reads the old list of a Safe from this nonce on. The service leaves out what has run, and what nobody has signed. */
  readonly listOld: (safe: string, nonce: bigint) => Effect.Effect<Listing, QueueUnread>
  /**
   * Reads the Queue Service for several Safes at once, and returns a listing for each.
   *
   * @param isFurther whether the turn has sent a request already
   */
  readonly listQueued: (
    safes: ReadonlyArray<string>,
    isFurther: boolean,
  ) => Effect.Effect<ReadonlyMap<string, Listing>, QueueUnread>
}

type Query = ReadonlyArray<readonly [parameter: string, value: string]>

const SERVICE_NAMES = { queue: "Safe's Queue Service", old: "Safe's Transaction Service" } as const

const checkUrl = (list: ListName) => `check safe_service.${URL_KEYS[list]}, which ends before /api`

const ADVICE: Readonly<Record<number, string>> = {
  401: "check safe_service.api_key, and renew the key if it has expired",
  403: "check safe_service.api_key, and renew the key if it has expired",
  429: "its quota is used up, so set safe_service.api_key to a key that nothing else uses",
}

const QUEUE_ADVICE: typeof ADVICE = {
  422: "it does not know it as a Safe of this chain, so check that Safe{Wallet} shows it",
  503: "it is down, or does not support this chain",
}

const refusal = (list: ListName, status: number) => {
  const advice =
    status === 404 ? checkUrl(list) : (ADVICE[status] ?? (list === "queue" ? QUEUE_ADVICE[status] : undefined))
  const reason = [`${SERVICE_NAMES[list]} answered with HTTP ${status}`, advice ?? []].flat().join("; ")
  return new QueueUnread({ reason, isOfOneSafe: status === 422 })
}

const resolve = Effect.fnUntraced(function* (name: string, written: string | undefined, fits: (v: string) => boolean) {
  if (written === undefined) return undefined
  const field = yield* resolveField(name, written, () => null)
  const problem =
    "problem" in field
      ? field.problem.message
      : fits(field.value.trim())
        ? null
        : `it is malformed${passwordHint(field.value)}`
  if ("value" in field && problem === null) return field.value.trim()
  return yield* new QueueUnread({ reason: `safe_service.${name} cannot be used: ${problem}` })
})

/** Why a network has no list to read. */
const noListText = ({ chain_id, safe_service }: SafeConfig): string =>
  safe_service === undefined
    ? "the network has no safe_service; add that to its config, or set safe-queued: false in the watch"
    : `no service of Safe is known for chain ${chain_id}; set safe_service.queue_url or safe_service.url`

/** Reads the rows of one Safe. */
const listingOf = (rows: ReadonlyArray<unknown>, isCut: boolean): Listing => {
  const proposals = rows.map(readProposal).filter((proposal) => proposal !== null)
  const lack = isCut
    ? `Safe's service lists more proposals than the ${rows.length} that are read; delete or run some`
    : proposals.length < rows.length
      ? "Safe's service lists proposals that are malformed or above 128 KiB; look at them in Safe{Wallet}"
      : null
  return { proposals, lack, isCut }
}

/** Makes the client for one list of a network. A secret that is missing fails only this, because the network runs without it. */
export const makeSafeClient = Effect.fnUntraced(function* (
  config: SafeConfig,
  list: ListName,
): Effect.fn.Return<SafeClient, QueueUnread, Egress | Secrets> {
  const { chain_id: chainId, safe_service: service } = config
  const written = urlsOf(config)[list]
  const resolved = yield* resolve(URL_KEYS[list], written, (text) => parseHttpUrl(text) !== null)
  if (resolved === undefined) return yield* new QueueUnread({ reason: noListText(config) })
  const key = yield* resolve("api_key", service?.api_key, isHeaderValue)
  const base = new URL(resolved)
  const secrets = secretsOf({ url: base, secrets: key === undefined ? [] : [key] })
  const egress = yield* Egress
  const quota = quotaOf(egress, base, key)
  const name = SERVICE_NAMES[list]

  /** Requests one page. Its URL is built here, and the one in `next` is never followed, so that the key goes nowhere else. */
  const pageAt = Effect.fnUntraced(function* (path: string, query: Query, offset: number, isFurther: boolean) {
    const { url, headers } = separateCredentials(base)
    url.pathname = base.pathname.replace(/(?:\/api(?:\/v\d)?)?\/?$/, "") + path
    for (const [parameter, value] of query) url.searchParams.append(parameter, value)
    if (offset > 0) url.searchParams.set("offset", `${offset}`)
    const request = egress.request({
      method: "GET",
      url,
      headers: { accept: "application/json", ...headers, ...(key !== undefined && { authorization: `Bearer ${key}` }) },
      timeoutMs: REQUEST_MS,
      maxBytes: MAX_BYTES,
      overflow: "fail",
      gzip: true,
    })
    const { status, body } = yield* Effect.mapError(quota.send(request, isFurther || offset > 0), (cause) => {
      const reason = excerpt(cause.reason, { secrets, limit: 300, keep: "start" })
      return new QueueUnread({ reason: `${name} gave no answer: ${reason}`, isOfOneSafe: cause.kind === "too-large" })
    })
    if (status !== 200) return yield* refusal(list, status)
    const text = new TextDecoder().decode(body)
    const page = isTextTooDeep(text) ? Option.none() : Schema.decodeUnknownOption(Schema.fromJsonString(Page))(text)
    if (Option.isSome(page)) return page.value
    return yield* new QueueUnread({ reason: `${name} answered with no list of transactions; ${checkUrl(list)}` })
  })

  /**
   * Reads the pages of a list.
   *
   * @param isWholeOrNone whether to stop as soon as the service's count shows that the list is too long
   */
  const rowsOf = Effect.fnUntraced(function* (path: string, query: Query, isFurther: boolean, isWholeOrNone: boolean) {
    const rows: Array<unknown> = []
    let hasMore = true
    for (let pages = 0; hasMore && pages < MAX_PAGES; pages++) {
      const { results, next, count } = yield* pageAt(path, query, rows.length, isFurther)
      rows.push(...results.slice(0, PAGE_SIZE))
      hasMore = next !== null || results.length > PAGE_SIZE
      if (results.length === 0 || (isWholeOrNone && typeof count === "number" && count > MAX_PAGES * PAGE_SIZE)) break
    }
    return { rows, hasMore }
  })

  const listOld = Effect.fnUntraced(function* (safe: string, nonce: bigint) {
    const path = `/api/v2/safes/${evmAddress.format(safe)}/multisig-transactions/`
    const query = Object.entries({ executed: "false", nonce__gte: `${nonce}`, ordering: "nonce,created" })
    const { rows, hasMore } = yield* rowsOf(path, query, false, false)
    return listingOf(rows, hasMore)
  })

  const listQueued = Effect.fnUntraced(function* (safes: ReadonlyArray<string>, isFurther: boolean) {
    const query: Query = [
      ...safes.map((safe) => ["safes", `${evmAddress.format(safe)}:${chainId}`] as const),
      ...Object.entries({ nonceOrder: "asc", limit: `${PAGE_SIZE}` }),
    ]
    const { rows, hasMore } = yield* rowsOf("/api/v1/multisig-transactions/queue", query, isFurther, safes.length > 1)
    if (hasMore && safes.length > 1)
      return yield* new QueueUnread({ reason: `${name} lists too many proposals`, isOfOneSafe: true })
    const places = rows.map(readPlace)
    const listingFor = (safe: string) => {
      // A row that names no Safe could be of any, and so counts as malformed for each.
      const own = places.flatMap((place, i) =>
        place === null ? [null] : place.safe === safe && place.chainId === chainId ? [rows[i]] : [],
      )
      return listingOf(own, hasMore)
    }
    return new Map(safes.map((safe) => [safe, listingFor(safe)]))
  })

  // A URL that is written out gets this warning when its monitor is checked.
  const isHiddenOldList = written !== resolved && readsOnlyOldList({ ...service, url: resolved })
  return { quota, doubt: isHiddenOldList ? ONLY_OLD_LIST : null, listOld, listQueued }
})
