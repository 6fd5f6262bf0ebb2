/* The transactions of strangers, which make the blocks of a `PacedChain` and their blooms as full as those of a public chain. */
import { toEventSelector } from "viem"
import type { Filter } from "../../../server/devnet/simulated/methods.ts"
import { bloomOf } from "../../../server/devnet/simulated/bloom.ts"
import { TRANSFER_TOPIC } from "../../../server/devnet/simulated/transfer.ts"
import type { SimulatedBlock } from "../../../server/devnet/simulated/view.ts"

/** The traffic repeats after this many blocks. Blocks must differ, because a bloom announces a watched value by chance. */
const PERIOD = 101

const LOGS_PER_CONTRACT = 4

const APPROVAL_TOPIC = toEventSelector("Approval(address,address,uint256)")

const addressOf = (kind: string, serial: number) => `0x${kind.repeat(12)}${serial.toString(16).padStart(16, "0")}`

const wordOf = (kind: string, serial: number) => `0x${addressOf(kind, serial).slice(2).padStart(64, "0")}`

/** Of ten logs, five are transfers, one is an approval, and four share an event that no other log has. */
const eventOf = (serial: number) =>
  serial % 10 < 5 ? TRANSFER_TOPIC : serial % 10 === 5 ? APPROVAL_TOPIC : wordOf("e0", Math.floor(serial / 10))

/**
 * The logs of one block, of which each names one new account. So 500 logs set about 63 % of a bloom's bits. For
 * comparison, Ethereum's block 21,306,058 has 53 %.
 */
const logsFrom = (first: number, count: number) =>
  Array.from({ length: count }, (_, i) => ({
    address: addressOf("c0", first + Math.floor(i / LOGS_PER_CONTRACT)),
    topics: [eventOf(first + i), wordOf("a0", first + i), wordOf("a0", first + i + 1)],
    data: wordOf("00", 1000),
  }))

/** Logs that concern no watched address, each in a transaction of its own. */
export class Traffic {
  readonly #blocks
  /** All addresses and topics of its logs. */
  readonly #values: ReadonlySet<string>

  constructor(logsPerBlock: number) {
    this.#blocks = Array.from({ length: PERIOD }, (_, block) => {
      const logs = logsFrom(block * logsPerBlock, logsPerBlock)
      const values = logs.flatMap(({ address, topics }) => [address, ...topics])
      const transactions = logs.map(({ address }) => ({ to: address }))
      return { logs, transactions, values, bloom: BigInt(bloomOf(values)) }
    })
    this.#values = new Set(this.#blocks.flatMap(({ values }) => values))
  }

  /** Whether one of its logs may pass a filter. */
  mayPass({ address, topics = [] }: Filter): boolean {
    return [address, ...topics].every(
      (wanted) => wanted == null || [wanted].flat().some((value) => this.#values.has(value.toLowerCase())),
    )
  }

  /** Adds the traffic of a block after that block's own contents, whose indexes therefore stay. */
  addTo(own: Pick<SimulatedBlock, "logs" | "logsBloom" | "transactions">, block: number): typeof own {
    const { logs, transactions, bloom } = this.#blocks[block % PERIOD]!
    const offset = own.transactions.length
    return {
      logs: [...own.logs, ...logs.map((log, i) => ({ ...log, transaction: offset + i }))],
      transactions: [...own.transactions, ...transactions],
      logsBloom: `0x${(BigInt(own.logsBloom) | bloom).toString(16).padStart(512, "0")}`,
    }
  }
}
