import { Effect } from "effect"
import { type Interest, type InterestSet, isListReference } from "../../../../core/plugin/index.ts"
import { writtenAddresses } from "../../../shared/blocks/addresses.ts"
import { addressFormatOf, scriptOfAddress } from "../address.ts"
import type { Chain } from "../chains.ts"
import { hashText, outputsOf, type Transaction } from "../raw-block.ts"
import type { Selector } from "../selector.ts"
import type { Coin } from "./coin.ts"

/** An interest with the selector `spend`. */
export interface Spender {
  readonly interest: Interest<Selector>
  /** The addresses that the interest watches in any block. */
  readonly addresses: ReadonlyArray<string>
  readonly watches: (address: string, height: number) => boolean
}

/** Other work gets its turn after so many addresses are decoded. */
const AT_ONCE = 1000

/** The scripts of all addresses that were watched for spends. Looking one up is much faster than encoding it. */
export class Watched {
  readonly #chain: Chain
  readonly #addresses = new Map<string, string>()
  readonly #scripts = new Map<string, string>()
  readonly #spenders = new WeakMap<InterestSet<Selector>, ReadonlyArray<Spender>>()

  constructor(chain: Chain) {
    this.#chain = chain
  }

  addressOf(script: string): string | undefined {
    return this.#addresses.get(script)
  }

  scriptOf(address: string): string {
    return this.#scripts.get(address)!
  }

  coinsOf(transaction: Transaction): ReadonlyArray<Coin> {
    return outputsOf(transaction).flatMap(({ script, value }, index) => {
      const address = this.addressOf(script.toString("hex"))
      return address === undefined ? [] : { outpoint: `${hashText(transaction.id)}:${index}`, address, value }
    })
  }

  /**
   * Remembers the scripts of the values that are addresses, and returns those values. A list's former members may be
   * any text.
   */
  learn(values: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<string>> {
    return Effect.gen({ self: this }, function* () {
      for (const value of values) {
        const script = this.#scripts.has(value) ? null : scriptOfAddress(this.#chain, value)
        if (script === null) continue
        this.#addresses.set(script, value)
        if (this.#scripts.set(value, script).size % AT_ONCE === 0) yield* Effect.yieldNow
      }
      return values.filter((value) => this.#scripts.has(value))
    })
  }

  /** Returns the interests in spends, with their addresses. The same interests always give the same array. */
  spendersOf(interests: InterestSet<Selector>): Effect.Effect<ReadonlyArray<Spender>> {
    return Effect.gen({ self: this }, function* () {
      const known = this.#spenders.get(interests)
      if (known !== undefined) return known
      const { parse } = addressFormatOf(this.#chain)
      const spenders: Array<Spender> = []
      for (const interest of interests.interests) {
        if (interest.selector.kind !== "spend") continue
        const { from } = interest.selector
        const view = isListReference(from) ? interest.lists!(from) : null
        const written = new Set(writtenAddresses(from).flatMap((text) => parse(text) ?? []))
        const addresses = yield* this.learn(view?.candidates(Infinity) ?? [...written])
        spenders.push({ interest, addresses, watches: view?.has ?? ((address) => written.has(address)) })
      }
      this.#spenders.set(interests, spenders)
      return spenders
    })
  }
}
