/* The ways to ask nodes for coins. A node that lacks one is not at fault, so these calls do not count in its health. */
import { Clock, Effect, Predicate, Result, Schema } from "effect"
import type { Anchor, SourceError } from "../../../../core/plugin/index.ts"
import { type Call, isTransient, orUnavailable, retryBriefly } from "../../../shared/json-rpc/index.ts"
import type { RpcFailure, RpcNode } from "../../../shared/json-rpc/index.ts"
import { Hash } from "../node.ts"
import { parseTransaction } from "../raw-block.ts"
import type { ChainReader } from "../reader.ts"
import { type Coin, unitsOf } from "./coin.ts"
import type { Watched } from "./watched.ts"

/** What nodes answer to a method, parameter or txid that they do not know. Old ones send that with HTTP 500. */
const UNKNOWN: ReadonlySet<unknown> = new Set([-1, -3, -5, -8, -32_601, -32_602])

const optional = (method: string, ...params: ReadonlyArray<unknown>): Call => ({
  method,
  params,
  resultOfError: (error) => (Predicate.isObject(error) && UNKNOWN.has(error["code"]) ? null : undefined),
})

const Prevout = Schema.Struct({ value: Schema.Number, scriptPubKey: Schema.Struct({ hex: Schema.String }) })

const VerboseInput = Schema.Struct({
  txid: Schema.optionalKey(Schema.String),
  vout: Schema.optionalKey(Schema.Int),
  prevout: Schema.optionalKey(Prevout),
})

const isVerboseBlock = Schema.is(
  Schema.Struct({ tx: Schema.Array(Schema.Struct({ vin: Schema.Array(VerboseInput) })) }),
)

const Scan = Schema.Struct({
  success: Schema.Boolean,
  height: Schema.Int,
  bestblock: Hash,
  unspents: Schema.Array(
    Schema.Struct({ txid: Hash, vout: Schema.Int, scriptPubKey: Schema.String, amount: Schema.Number }),
  ),
})

const HOUR = 3_600_000
const TRANSACTIONS_AT_ONCE = 50

/** The coins of some addresses after a block. */
export interface Unspent extends Anchor {
  readonly addresses: ReadonlyArray<string>
  readonly coins: ReadonlyArray<Coin>
}

export class Lookups {
  readonly reader: ChainReader
  readonly watched: Watched
  /** Whether the last block that was asked for came with `prevout`. */
  hasPrevouts = false
  readonly #gavePrevouts = new Set<RpcNode>()
  readonly #lacksPrevoutsUntil = new Map<RpcNode, number>()

  constructor(reader: ChainReader, watched: Watched) {
    this.reader = reader
    this.watched = watched
  }

  /** By outpoint, the coins that a block spends, with null for those of strangers. Empty if no node has `prevout`. */
  prevouts(hash: string): Effect.Effect<ReadonlyMap<string, Coin | null>, SourceError> {
    return Effect.gen({ self: this }, function* () {
      const found = new Map<string, Coin | null>()
      const now = yield* Clock.currentTimeMillis
      for (const node of this.reader.nodes.ready({})) {
        if (now < (this.#lacksPrevoutsUntil.get(node) ?? 0)) continue
        const block = yield* this.#attempt(node.client.call(optional("getblock", hash, 3)))
        const inputs = isVerboseBlock(block) ? block.tx.slice(1).flatMap(({ vin }) => vin) : null
        if (inputs?.length === 0) return found
        for (const { txid, vout, prevout } of inputs ?? []) {
          const coin = prevout && this.#coin(`${txid}:${vout}`, prevout.scriptPubKey.hex, prevout.value)
          if (coin !== undefined) found.set(`${txid}:${vout}`, coin)
        }
        if (found.size > 0) {
          this.#gavePrevouts.add(node)
          break
        }
        // One that has given them may lack only this block.
        if (!this.#gavePrevouts.delete(node)) this.#lacksPrevoutsUntil.set(node, now + HOUR)
      }
      this.hasPrevouts = found.size > 0
      return found
    })
  }

  /** By txid, the watched coins of the transactions that a node's `txindex` has. */
  transactions(txids: ReadonlyArray<string>): Effect.Effect<ReadonlyMap<string, ReadonlyArray<Coin>>, SourceError> {
    return Effect.gen({ self: this }, function* () {
      const found = new Map<string, ReadonlyArray<Coin>>()
      for (const { client } of this.reader.nodes.ready({})) {
        const open = txids.filter((txid) => !found.has(txid))
        for (let before = -1; open.length > 0 && found.size > before;) {
          before = found.size
          const asked = open.splice(0, TRANSACTIONS_AT_ONCE)
          const calls = asked.map((txid) => optional("getrawtransaction", txid, 0))
          const answers = (yield* this.#attempt(client.getAll(Schema.NullOr(Schema.String), calls))) ?? []
          for (const [i, hex] of answers.entries()) {
            if (hex === null) continue
            const transaction = yield* Effect.result(client.read(() => parseTransaction(hex, asked[i]!)))
            if (Result.isSuccess(transaction)) found.set(asked[i]!, this.watched.coinsOf(transaction.success))
          }
        }
      }
      return found
    })
  }

  /** Has a node go through all unspent coins, which takes minutes. Fails with the reasons of all nodes. */
  unspent(addresses: ReadonlyArray<string>): Effect.Effect<Unspent, string> {
    return Effect.gen({ self: this }, function* () {
      const descriptors = addresses.map((address) => `raw(${this.watched.scriptOf(address)})`)
      const call = { method: "scantxoutset", params: ["start", descriptors], timeoutMs: HOUR }
      const reasons: Array<string> = []
      for (const { client } of this.reader.nodes.ready({}).toSorted((a, b) => b.head - a.head)) {
        const scan = yield* Effect.result(client.get(Scan, call))
        if (Result.isFailure(scan)) reasons.push(scan.failure.reason)
        else if (!scan.success.success) reasons.push(`${client.label}: scantxoutset was aborted`)
        else {
          const { height, bestblock, unspents } = scan.success
          const coins = unspents.flatMap(
            (one) => this.#coin(`${one.txid}:${one.vout}`, one.scriptPubKey, one.amount) ?? [],
          )
          return { primary: height, hash: bestblock, addresses, coins }
        }
      }
      return yield* Effect.fail(reasons.join("; ") || "no node is healthy")
    })
  }

  /**
   * Makes a coin from a node's JSON. Returns null if its address is not watched, and undefined if the amount is not
   * exact.
   */
  #coin(outpoint: string, script: string, coins: number): Coin | null | undefined {
    const address = this.watched.addressOf(script)
    if (address === undefined) return null
    const value = unitsOf(coins)
    return value === null ? undefined : { outpoint, address, value }
  }

  /**
   * Makes a call with brief retries. Returns null if it keeps failing, so that it holds up no deposit, and fails only
   * in an outage.
   */
  #attempt<A>(ask: Effect.Effect<A, RpcFailure>): Effect.Effect<A | null, SourceError> {
    const once = ask.pipe(
      Effect.catch((failure) => (isTransient(failure) ? Effect.fail(failure) : Effect.succeed(null))),
    )
    return retryBriefly(once).pipe(Effect.catch(() => Effect.as(orUnavailable(this.reader.tips.poll), null)))
  }
}
