/*
 * Looks up the ABIs of contracts at Sourcify and Etherscan. These services may be slow, limited or down, and an
 * inspection must succeed without them, so whatever goes wrong there becomes a note.
 *
 * Sourcify is asked first, and Etherscan, if it is configured, for the ABIs that are still missing. Each service is
 * asked about an address once, gets 8 s for a request and 20 s in all, and is not asked again after a failure. A
 * request that hits a rate limit is repeated twice. The ABIs are then merged, and one that the user gave takes
 * precedence.
 *
 * For example, of a diamond's 10 facets, Sourcify has 7. Etherscan is asked about the other 3, but refuses the first
 * request because the key is wrong. It gets no further request, and the result has the 7 merged ABIs, 3 unverified
 * addresses, and a note with the refusal.
 */
import { Clock, Effect, Predicate, Result, Schedule } from "effect"
import {
  Egress,
  excerpt,
  firstFew,
  harmless,
  type InspectOptions,
  isTextTooDeep,
  parseHttpUrl,
  resolveField,
  type Secrets,
  secretsOf,
  shortHex,
} from "../../../../core/plugin/index.ts"
import { passwordHint } from "../../../shared/http.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { separateCredentials } from "../../../shared/json-rpc/index.ts"
import { LOCAL_CHAINS } from "../chains/table.ts"
import { type Config } from "../config.ts"
import { type AbiEntry, mergeAbis, readAbi, readErrors } from "./abi.ts"
import { readGivenAbi } from "./given-abi.ts"

const SOURCIFY = "https://sourcify.dev/server"
const ETHERSCAN = "https://api.etherscan.io/v2/api"

const REQUEST_MS = 8_000
/** The time that all requests to one service may take together. A diamond needs many. */
const SERVICE_MS = 20_000
/** The largest answer that is read. Etherscan's holds the source code too. */
const MAX_BYTES = 16 * 2 ** 20
/** The pause between requests to Etherscan, whose free plan allows three a second. */
const ETHERSCAN_PAUSE_MS = 350
/** How a request is repeated after a rate limit. The services count requests by the second. */
const AFTER_LIMIT = { times: 2, schedule: Schedule.spaced(1_100) }

type Abi = ReadonlyArray<AbiEntry>

/** What a service knows of a verified contract. */
interface Verified {
  readonly abi: Abi
  readonly errors: Abi
  /** The contract's name in its source code. */
  readonly name?: string | undefined
  /** The contract's implementation, if the service takes it for a proxy. */
  readonly implementation?: string | undefined
}

/** A refusal that may pass. */
interface RateLimit {
  readonly limit: string
}

/** A request to a service. Its error says what went wrong, in words that follow the service's name. */
type Asking<A> = Effect.Effect<A, string | RateLimit, Egress>

interface Service {
  readonly name: string
  readonly pauseMs: number
  /** Asks for a contract's ABI. Gives null if the contract is not verified. */
  readonly abiOf: (address: string) => Asking<Verified | null>
}

const NO_ABI = "answered with something that is not an ABI"

const quote = (text: unknown, secrets: ReadonlyArray<string>): string =>
  typeof text === "string" ? `: ${harmless(excerpt(text, { secrets, limit: 200, keep: "start" }), 200)}` : ""

const parse = (body: Uint8Array): Readonly<Record<string, unknown>> => {
  const text = new TextDecoder().decode(body)
  const json: unknown = isTextTooDeep(text) ? null : Result.getOrNull(Result.try(() => JSON.parse(text)))
  return Predicate.isObject(json) ? json : {}
}

/** The answer's JSON; null for HTTP 404. */
const get = Effect.fnUntraced(function* (url: URL, secrets: ReadonlyArray<string>) {
  const { status, body } = yield* Egress.use((egress) =>
    egress.request({
      method: "GET",
      ...separateCredentials(url),
      timeoutMs: REQUEST_MS,
      maxBytes: MAX_BYTES,
      overflow: "fail",
    }),
  ).pipe(Effect.mapError(({ reason }) => `gave no answer: ${excerpt(reason, { secrets, limit: 300, keep: "start" })}`))
  if (status === 404) return null
  if (status === 429) return yield* Effect.fail({ limit: "limits the rate of requests (HTTP 429)" })
  const json = parse(body)
  return status === 200 ? json : yield* Effect.fail(`answered with HTTP ${status}${quote(json["message"], secrets)}`)
})

const abiIn = (written: unknown): Asking<Verified> => {
  const abi = readAbi(written)
  return abi === null ? Effect.fail(NO_ABI) : Effect.succeed({ abi, errors: readErrors(written) })
}

const sourcify = (base: URL, chainId: number): Service => ({
  name: "Sourcify",
  pauseMs: 0,
  abiOf: Effect.fnUntraced(function* (address) {
    const url = new URL(base)
    url.pathname = `${base.pathname.replace(/(?:\/v2)?\/?$/, "")}/v2/contract/${chainId}/${evmAddress.format(address)}`
    url.searchParams.set("fields", "abi")
    const json = yield* get(url, secretsOf({ url: base }))
    return json === null || json["abi"] === null ? null : yield* abiIn(json["abi"])
  }),
})

const etherscan = (base: URL, key: string | undefined, chainId: number): Service => ({
  name: "Etherscan",
  pauseMs: ETHERSCAN_PAUSE_MS,
  abiOf: Effect.fnUntraced(function* (address) {
    const url = new URL(base)
    if (url.pathname === "/") url.pathname = new URL(ETHERSCAN).pathname
    const query = { chainid: `${chainId}`, module: "contract", action: "getsourcecode", address, apikey: key }
    for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.set(name, value)
    const secrets = secretsOf({ url: base, secrets: key === undefined ? [] : [key] })
    const json = yield* get(url, secrets)
    if (json === null) return yield* Effect.fail("answered with HTTP 404; check abi_services.etherscan_url")
    const { status, result } = json
    const entry: Readonly<Record<string, unknown>> =
      Array.isArray(result) && Predicate.isObject(result[0]) ? result[0] : { ABI: result }
    const { ABI: abi, Address, ContractName, Implementation, ImplementationAddress } = entry
    // Blockscout gives only the address of a contract that is not verified.
    if (abi === undefined && Address !== undefined) return null
    if (typeof abi === "string" && /^contract source code not verified/i.test(abi)) return null
    if (status === "0") {
      const refusal = `refused${quote(result, secrets)}`
      // Etherscan has one status for all refusals.
      return yield* Effect.fail(/rate limit/i.test(refusal) ? { limit: refusal } : refusal)
    }
    const implementation = [Implementation, ImplementationAddress].find(Predicate.isString)
    return {
      ...(yield* abiIn(abi)),
      name: typeof ContractName === "string" ? ContractName : undefined,
      implementation: evmAddress.parse(implementation?.toLowerCase() ?? "") ?? undefined,
    }
  }),
})

/** Lists the services that a network uses. Their secrets are read only now, because a network must not stop for want of a key that it does not need to run. */
const servicesOf = Effect.fnUntraced(function* (config: Config, notes: Array<string>) {
  const { abi_services = {}, chain_id } = config
  const isLocal = LOCAL_CHAINS.has(chain_id)
  const services: Array<Service> = []
  if (abi_services === false) {
    notes.push("no ABI was looked up, because abi_services is false")
    return services
  }
  if (config.abi_services === undefined && !isLocal) {
    notes.push("no ABI was looked up, because abi_services is not set; set it to {} to ask Sourcify")
    return services
  }
  const resolve = Effect.fnUntraced(function* (name: keyof typeof abi_services, otherwise?: string) {
    const written = abi_services[name]
    if (written === undefined) return otherwise
    const field = yield* resolveField(name, written, (value) =>
      name === "etherscan_key" || parseHttpUrl(value.trim()) !== null
        ? null
        : `does not hold an http or https URL${passwordHint(value)}`,
    )
    if (!("problem" in field)) return field.value.trim()
    notes.push(`abi_services.${name} cannot be used: ${field.problem.message}`)
    return undefined
  })
  const key = yield* resolve("etherscan_key")
  const sourcifyUrl = yield* resolve("sourcify_url", isLocal ? undefined : SOURCIFY)
  const etherscanUrl = yield* resolve("etherscan_url", isLocal || key === undefined ? undefined : ETHERSCAN)
  if (sourcifyUrl !== undefined) services.push(sourcify(new URL(sourcifyUrl), chain_id))
  if (etherscanUrl !== undefined) services.push(etherscan(new URL(etherscanUrl), key, chain_id))
  if (isLocal && services.length === 0) notes.push(`no ABI was looked up, because chain ${chain_id} is a local one`)
  return services
})

const listed = (addresses: ReadonlyArray<string>): string =>
  firstFew(addresses, 5, (address) => shortHex(evmAddress.format(address)))

/** Wraps a service so that it is asked about each address once, and not at all after a failure: Etherscan blocks after a few wrong keys. */
const sessionWith = ({ name, abiOf, pauseMs }: Service) => {
  const answers = new Map<string, Verified | null>()
  let leftMs = SERVICE_MS
  let failure: string | null = null
  const ask = Effect.fnUntraced(function* (address: string) {
    if (answers.has(address) || failure !== null) return answers.get(address) ?? null
    const start = yield* Clock.currentTimeMillis
    if (answers.size > 0) yield* Effect.sleep(pauseMs)
    const result = yield* abiOf(address).pipe(
      Effect.retry({ ...AFTER_LIMIT, while: (error) => typeof error !== "string" }),
      Effect.mapError((error) => (typeof error === "string" ? error : `${error.limit}; try again later`)),
      Effect.timeoutOrElse({
        duration: Math.max(leftMs, 0),
        orElse: () => Effect.fail(`did not answer all requests within ${SERVICE_MS / 1000} s`),
      }),
      Effect.result,
    )
    leftMs -= (yield* Clock.currentTimeMillis) - start
    if (Result.isFailure(result)) failure = result.failure
    else answers.set(address, result.success)
    return Result.getOrNull(result)
  })
  return { name, ask, failure: () => failure }
}

/**
 * The ABI, name and errors that were looked up for several contracts, merged so that later contracts take precedence.
 */
interface MergedAbi extends Pick<Verified, "name" | "errors"> {
  /** The merged ABI; null if none was found. */
  readonly abi: Abi | null
  /** The addresses whose ABI no service has. */
  readonly unverified: ReadonlyArray<string>
  /** Whether the user gave a part of `abi`. */
  readonly isGiven: boolean
  readonly notes: ReadonlyArray<string>
}

export interface LookUp {
  readonly abiOf: (addresses: ReadonlyArray<string>) => Effect.Effect<MergedAbi, never, Egress>
  readonly implementationOf: (proxy: string) => Effect.Effect<string | undefined, never, Egress>
  readonly hasFailed: () => boolean
}

/**
 * Makes the look-up of ABIs that the contracts of one inspection share.
 *
 * @param given the ABIs that the user gave, by canonical address. They take precedence over what the services know.
 */
export const makeLookUp = Effect.fnUntraced(function* (
  config: Config,
  given: InspectOptions["abis"] = {},
): Effect.fn.Return<LookUp, never, Secrets> {
  const ofConfig: Array<string> = []
  const services = (yield* servicesOf(config, ofConfig)).map(sessionWith)
  const lacksKey = services.length === 1 && services[0]!.name === "Sourcify" && !LOCAL_CHAINS.has(config.chain_id)
  const abiOf = Effect.fnUntraced(function* (addresses: ReadonlyArray<string>) {
    const notes = [...ofConfig]
    const found = new Map<string, Verified>()
    const open = () => addresses.filter((address) => !found.has(address))
    for (const { name, ask, failure } of services) {
      const asked = open()
      for (const address of asked) {
        const verified = yield* ask(address)
        if (verified !== null) found.set(address, verified)
      }
      const known = asked.filter((address) => found.has(address))
      if (known.length > 0) notes.push(`${name} has the ABI of ${listed(known)}`)
      if (known.length < asked.length) notes.push(`${name} ${failure() ?? `has no ABI of ${listed(open())}`}`)
    }
    const own = addresses.filter((address) => Object.hasOwn(given, address))
    if (own.length > 0) notes.push(`the watch gives the ABI of ${listed(own)}`)
    else if (open().length > 0 && lacksKey) notes.push("to ask Etherscan too, set abi_services.etherscan_key")
    const all = addresses.toReversed().flatMap((address) => found.get(address) ?? [])
    const errors = all.flatMap((one) => one.errors)
    const abis = [...own.map((address) => readGivenAbi(given[address])), ...all.map(({ abi }) => abi)]
    const abi = abis.length === 0 ? null : mergeAbis(abis)
    return { name: all[0]?.name, abi, unverified: open(), isGiven: own.length > 0, errors, notes }
  })
  const implementationOf = (proxy: string) =>
    Effect.map(
      Effect.forEach(services, ({ ask }) => ask(proxy)),
      (all) => all.find((one) => one?.implementation)?.implementation,
    )
  return { abiOf, implementationOf, hasFailed: () => services.some(({ failure }) => failure() !== null) }
})
