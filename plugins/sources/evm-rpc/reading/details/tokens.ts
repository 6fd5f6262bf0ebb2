import { Effect } from "effect"
import { BoundedMap } from "../../../../../core/base/bounded-map.ts"
import type { Fields, SourceRefused } from "../../../../../core/plugin/index.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { stateRequest, type Unread } from "../../selectors/reads/request.ts"
import { outputDecoder } from "../../selectors/reads/values.ts"
import { nameParameters } from "../../wire/abi.ts"
import { SYSTEM_ADDRESS } from "../../wire/coin-logs.ts"
import { knownChain } from "../../chains/table.ts"
import { fetchLatestHeader } from "../block-reads.ts"
import type { ReadBlock } from "../state/node-reader.ts"
import { readState } from "../state/reader.ts"

const MAX_CACHED = 10_000

/** The most characters of a token's symbol or name. A longer one is cut. */
const MAX_TEXT = 100
const MAX_DECIMALS = 255n

export const NO_TOKEN: Fields = { symbol: null, name: null, decimals: null }

/** The requests for a token's `symbol()`, `name()` and `decimals()`. */
const requestsOf = (address: string) =>
  ["0x95d89b41", "0x06fdde03", "0x313ce567"].map((data) => stateRequest("view", address, data))

const decodeText = outputDecoder(nameParameters([{ type: "string" }]))
const decodeInteger = outputDecoder(nameParameters([{ type: "uint256" }]))

const textOf = (answer: string | null): string | null => {
  const text = decodeText(answer)
  if (typeof text !== "string") return null
  return Array.from(text.slice(0, 2 * MAX_TEXT))
    .slice(0, MAX_TEXT)
    .join("")
}

const decimalsOf = (answer: string | null): number | null => {
  const decimals = decodeInteger(answer)
  return typeof decimals === "bigint" && decimals <= MAX_DECIMALS ? Number(decimals) : null
}

/** The tokens that were read, and why the others were not. Each address is in one of the two maps. */
interface TokenAnswers {
  readonly tokens: Map<string, Fields>
  readonly unread: Map<string, Unread>
}

/**
 * The symbols, names and decimals of a chain's tokens. They are cached, so they can differ from those at an event's block.
 */
export class Tokens {
  readonly #nodes: Nodes
  readonly #cache = new BoundedMap<string, Fields>(MAX_CACHED)
  /** What stands in for a token in the logs of EIP-7708, whose emitter has no code to ask. */
  readonly #coin: Fields

  constructor(nodes: Nodes, chainId: number) {
    this.#nodes = nodes
    const symbol = knownChain(chainId)?.coin
    this.#coin = symbol === undefined ? NO_TOKEN : { symbol, name: null, decimals: 18 }
  }

  /**
   * Reads tokens at `block`, or else at the head. Their values rarely change, and catching up then needs no archive
   * node.
   */
  readonly read = Effect.fnUntraced(function* (
    this: Tokens,
    addresses: ReadonlySet<string>,
    block: ReadBlock,
  ): Effect.fn.Return<TokenAnswers, RpcFailure | SourceRefused> {
    const found: TokenAnswers = { tokens: new Map(), unread: new Map() }
    for (const address of addresses) {
      const cached = address === SYSTEM_ADDRESS ? this.#coin : this.#cache.get(address)
      if (cached !== undefined) found.tokens.set(address, cached)
    }
    yield* this.#fetch(
      [...addresses].filter((address) => !found.tokens.has(address)),
      block,
      found,
    )
    if (found.unread.size > 0) {
      const latest = yield* this.#nodes.use(fetchLatestHeader)
      if (latest.number > block.number)
        yield* this.#fetch([...found.unread.keys()], { ...latest, orLater: true }, found)
    }
    for (const [address, token] of found.tokens) this.#remember(address, token)
    return found
  })

  readonly #fetch = Effect.fnUntraced(function* (
    this: Tokens,
    addresses: ReadonlyArray<string>,
    block: ReadBlock,
    found: TokenAnswers,
  ) {
    const { answers, unread } = yield* readState(this.#nodes, block, addresses.flatMap(requestsOf))
    for (const address of addresses) {
      const keys = requestsOf(address).map(({ key }) => key)
      const missing = keys.find((key) => unread.has(key))
      if (missing !== undefined) {
        found.unread.set(address, unread.get(missing)!)
        continue
      }
      const [symbol = null, name = null, decimals = null] = keys.map((key) => answers.get(key))
      found.unread.delete(address)
      found.tokens.set(address, { symbol: textOf(symbol), name: textOf(name), decimals: decimalsOf(decimals) })
    }
  })

  #remember(address: string, token: Fields): void {
    // Without a symbol, it may be a token that is not deployed or initialised yet.
    if (!token["symbol"]) return
    this.#cache.renew(address, token)
  }
}
