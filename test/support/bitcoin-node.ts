import { Effect } from "effect"
import { type MadeBlock, type MadeTransaction, makeBlock, makeTransaction, SCRIPTS } from "./bitcoin-blocks.ts"
import { respond, startReceiver } from "./receiver.ts"

const GENESIS: MadeBlock = {
  hash: "000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f",
  parent: "",
  timestamp: 1_700_000_000,
  header: "",
  hex: "",
}

/** Blocks by height. The first stands for Bitcoin's, and has no body. */
export type MadeChain = ReadonlyArray<MadeBlock>

let mined = 0

/** The chain with one more block for each list of transactions. No two calls make the same block. */
export const extended = (
  chain: MadeChain = [GENESIS],
  ...blocks: ReadonlyArray<ReadonlyArray<MadeTransaction>>
): MadeChain =>
  blocks.reduce<MadeChain>((before, transactions) => {
    const coinbase = makeTransaction(`coinbase ${mined++}`, [[SCRIPTS.key(0), 312_500_000n]], "coinbase")
    const { hash, timestamp } = before.at(-1)!
    return [...before, makeBlock(hash, timestamp + 600, [coinbase, ...transactions])]
  }, chain)

/** The chain with one more block, which is empty and has the header of 164 bytes that Bitcoin Knots' own chain uses. */
export const extendedByKnots = (chain: MadeChain): MadeChain => {
  const coinbase = makeTransaction(`coinbase ${mined++}`, [[SCRIPTS.key(0), 312_500_000n]], "coinbase")
  const { hash, timestamp } = chain.at(-1)!
  return [...chain, makeBlock(hash, timestamp + 600, [coinbase], "blake2b")]
}

const workUpTo = (height: number): string => (height + 1).toString(16).padStart(64, "0")

export type Reply = { readonly result: unknown } | { readonly error: { code: number; message: string } }

export const rpcError = (code: number, message: string): Reply => ({ error: { code, message } })

export interface NodeState {
  chain: MadeChain
  /** Added to the answer of `getblockchaininfo`. With `pruneheight`, it lacks the bodies before that. */
  info: {
    pruneheight?: number
    headers?: number
    mediantime?: number
    chainwork?: string
    initialblockdownload?: boolean
  }
  /** Chains whose last block it holds invalid. */
  invalid?: ReadonlyArray<MadeChain>
  /** Replaces the reply to a call. */
  fault: (method: string, params: ReadonlyArray<any>, honest: Reply) => Reply
  /** If set, it answers others with HTTP 401. */
  login: string | null
  /** The methods that it answers with HTTP 403, as for a user whose `rpcwhitelist` lacks them. */
  forbidden?: ReadonlyArray<string>
  /** By method, how long a call of its own takes. */
  takesMs?: Readonly<Record<string, number>>
}

/** A node of the chain `bitcoin` with the errors and HTTP statuses of Bitcoin Core. Change its `state` at any time. */
export const startBitcoinNode = Effect.fnUntraced(function* (chain: MadeChain) {
  const state: NodeState = { chain, info: {}, fault: (_method, _params, honest) => honest, login: null }
  const seen = new Map<string, { readonly chain: MadeChain; readonly height: number }>()
  let indexed: MadeChain = []

  const reply = (method: string, [first, isVerbose]: ReadonlyArray<any>): Reply => {
    if (indexed !== state.chain)
      for (const [height, { hash }] of (indexed = state.chain).entries()) seen.set(hash, { chain: indexed, height })
    const blocks = state.chain.length - 1
    if (method === "getblockchaininfo") {
      const chainwork = workUpTo(blocks)
      return { result: { blocks, headers: blocks, bestblockhash: state.chain[blocks]!.hash, chainwork, ...state.info } }
    }
    if (method === "getchaintips") {
      const tips = [state.chain, ...(state.invalid ?? [])].map((own, i) => ({
        height: own.length - 1,
        hash: own.at(-1)!.hash,
        branchlen: own.filter((block, height) => block !== state.chain[height]).length,
        status: i === 0 ? "active" : "invalid",
      }))
      return { result: tips }
    }
    if (method === "getblockhash")
      return first > blocks ? rpcError(-8, "Block height out of range") : { result: state.chain[first]!.hash }
    if (method !== "getblock" && method !== "getblockheader") return rpcError(-32_601, "Method not found")
    if (!seen.has(first)) return rpcError(-5, "Block not found")
    const { chain: own, height } = seen.get(first)!
    const { hash, parent, hex } = own[height]!
    if (method === "getblock")
      return height < (state.info.pruneheight ?? 0)
        ? rpcError(-1, "Block not available (pruned data)")
        : { result: hex }
    if (isVerbose === false) return { result: own[height]!.header }
    const times = own.slice(Math.max(0, height - 10), height + 1).map(({ timestamp }) => timestamp)
    const confirmations = state.chain[height]?.hash === hash ? blocks - height + 1 : -1
    const mediantime = times[Math.floor(times.length / 2)]
    const header = { hash, height, confirmations, time: times.at(-1), mediantime, chainwork: workUpTo(height) }
    return { result: { ...header, ...(height > 0 && { previousblockhash: parent }) } }
  }

  const answer = ({ id, method, params }: any) => ({
    id,
    result: null,
    error: null,
    ...state.fault(method, params, reply(method, params)),
  })

  const receiver = yield* startReceiver()
  receiver.always(({ body, headers }) => {
    if (state.login !== null && headers["authorization"] !== `Basic ${btoa(state.login)}`) return respond(401)
    const request = JSON.parse(body.toString())
    if ([request].flat().some(({ method }) => state.forbidden?.includes(method))) return respond(403)
    if (Array.isArray(request)) return respond(200, { body: JSON.stringify(request.map(answer)) })
    const one = answer(request)
    const afterMs = state.takesMs?.[request.method]
    return respond(one.error === null ? 200 : one.error.code === -32_601 ? 404 : 500, {
      body: JSON.stringify(one),
      ...(afterMs !== undefined && { afterMs }),
    })
  })
  return { url: receiver.origin, state, receiver }
})

export type BitcoinNode = Effect.Success<ReturnType<typeof startBitcoinNode>>
