import type { InterestSet, SourceEvent } from "../../../core/plugin/index.ts"
import { AddressIndex } from "../../shared/blocks/addresses.ts"
import { addressFormatOf, addressOfScript, isMwebPool } from "./address.ts"
import type { Chain } from "./chains.ts"
import type { Header } from "./node.ts"
import { type OpReturn, opReturnsOf } from "./op-return.ts"
import { paymentIn } from "./payment.ts"
import { hashText, outputsOf, type RawBlock } from "./raw-block.ts"
import { includesOpReturn, includesPayment, type Selector } from "./selector.ts"

interface OutputInterest {
  readonly id: string
  readonly least: bigint
  readonly coinbase: boolean
}

export const takesOutput = (
  { least, coinbase }: Omit<OutputInterest, "id">,
  value: bigint,
  isMined: boolean,
): boolean => value >= least && (coinbase || !isMined)

/** Finds the events of some interests in blocks. */
export class Matcher {
  readonly #chain: Chain
  readonly #blocks: Array<string> = []
  readonly #outputs: AddressIndex<OutputInterest>
  readonly #wantsOutputs: boolean
  readonly #wantsOpReturn: boolean
  /** The ids of the interests that include `payment`. */
  readonly #ofPayments = new Set<string>()

  constructor(chain: Chain, { interests }: Pick<InterestSet<Selector>, "interests">) {
    this.#chain = chain
    this.#outputs = new AddressIndex(addressFormatOf(chain).parse)
    for (const interest of interests) {
      const { id, selector } = interest
      if (selector.kind === "block") this.#blocks.push(id)
      else if (selector.kind === "output") {
        const entry = { id, least: BigInt(selector.min_value ?? 0), coinbase: selector.coinbase === true }
        this.#outputs.add(entry, selector.to, interest)
        if (includesPayment(selector)) this.#ofPayments.add(id)
      }
    }
    this.#wantsOpReturn = interests.some(({ selector }) => includesOpReturn(selector))
    this.#wantsOutputs = interests.some(({ selector }) => selector.kind === "output")
  }

  /**
   * Returns the events of a block. Their time is the median time past, because the times that miners write can go
   * backwards.
   */
  eventsOf({ height, hash, mediantime }: Header, raw: RawBlock): ReadonlyArray<SourceEvent> {
    const { timestamp, parentHash, transactions } = raw
    const block = { number: height, hash, timestamp }
    const time = mediantime * 1000
    const events: Array<SourceEvent> = []
    if (this.#blocks.length > 0) {
      const fields = { kind: "block", block: { ...block, parent_hash: parentHash, transactions: transactions.length } }
      const cursor = { primary: height, secondary: 0 }
      events.push({ cursor, index: 0, interests: this.#blocks, time, fields: () => fields })
    }
    if (!this.#wantsOutputs) return events
    for (const [position, transaction] of transactions.entries()) {
      const coinbase = position === 0
      const outputs = outputsOf(transaction)
      let opReturns: ReadonlyArray<OpReturn> | undefined
      for (const [index, { value, script }] of outputs.entries()) {
        // Each block carries the pool forward there, which pays nobody.
        if (index === 0 && position === transactions.length - 1 && isMwebPool(this.#chain, script)) continue
        const to = this.#outputs.isSelective ? addressOfScript(this.#chain, script) : undefined
        const interests = this.#outputs
          .find(to ?? null, height)
          .filter((one) => takesOutput(one, value, coinbase))
          .map(({ id }) => id)
        if (interests.length === 0) continue
        const plainFields = () => ({
          kind: "output",
          to: to ?? addressOfScript(this.#chain, script),
          value,
          coinbase,
          output: { index, script: `0x${script.toString("hex")}` },
          transaction: {
            hash: hashText(transaction.id),
            index: position,
            ...(this.#wantsOpReturn && { op_return: (opReturns ??= opReturnsOf(outputs)) }),
          },
          block,
        })
        const fields = () => {
          const plain = plainFields()
          return interests.some((id) => this.#ofPayments.has(id))
            ? { ...plain, payment: paymentIn(this.#chain, plain) }
            : plain
        }
        events.push({ cursor: { primary: height, secondary: 1 + position }, index, interests, time, fields })
      }
    }
    return events
  }
}
