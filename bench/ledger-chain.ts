/* Generates EVM blocks of a real chain's size, with their receipts, logs and traces. All blocks of a chain are alike. */
import { hash } from "node:crypto"
import { TOKEN, TRANSFER } from "./generated-chain.ts"

/** `bytes` is the size of all answers for one block. Those of Base and BNB Chain are guesses. */
export const CHAINS = {
  ethereum: { id: 1, transactions: 280, bytes: 3.7e6, blockMs: 12_000 },
  base: { id: 8453, transactions: 24, bytes: 0.45e6, blockMs: 200 },
  bnb: { id: 56, transactions: 90, bytes: 1.4e6, blockMs: 450 },
} as const
export type ChainName = keyof typeof CHAINS

/** Each block pays a customer in a token, in the coin, and in the coin through a contract. */
export const DEPOSITS = 3

/** Stands for the digits of a block's number. Numbers near `FIRST_BLOCK` have as many. */
const NUMBER = "NNNNNNN"
const TIME = "TTTTTTTT"
const PARENT = "PPPPPPP"
export const FIRST_BLOCK = 0x200_0000

export const hex = (number: number): string => `0x${number.toString(16)}`
export const addressOf = (name: string): string => `0x${hash("sha1", name)}`
const word = (value: string) => `0x${value.slice(2).padStart(64, "0")}`
const data = (name: string, words: number) => `0x${hash("sha256", name).repeat(words)}`
const hashOf = (name: string, number = NUMBER) => data(name, 1).slice(0, -number.length) + number
const stemOf = (value: string) => value.slice(0, -NUMBER.length)
export const numberInHash = (value: string): number => Number.parseInt(value.slice(-NUMBER.length), 16)

const BLOOM = `0x${"f".repeat(512)}`

const partsOf = (i: number, innerCalls: number) => {
  const receiver = (paidBy: number) => addressOf(i === paidBy ? `watched ${i}` : `stranger ${i} ${paidBy}`)
  const place = { blockHash: hashOf("block"), blockNumber: `0x${NUMBER}`, transactionIndex: hex(i) }
  const transactionHash = hashOf(`transaction ${i}`)
  const parties = { from: addressOf(`sender ${i}`), to: receiver(1) }
  const call = { ...parties, value: hex(i % 4 === 1 ? 1e15 : 0), gas: "0x493e0", input: data(`input ${i}`, 12) }
  const logs = [0, 1, 2].map((j) => ({
    ...place,
    address: j === 0 && i % 2 === 0 ? TOKEN : addressOf(`token ${j}`),
    topics: [TRANSFER, word(parties.from), word(receiver(0))],
    data: word(hex(1e6 + i)),
    transactionHash,
    blockTimestamp: `0x${TIME}`,
    logIndex: hex(3 * i + j),
    removed: false,
  }))
  const calls = Array.from({ length: innerCalls }, (_, j) => ({
    type: "CALL",
    from: parties.to,
    to: j === 0 ? receiver(2) : addressOf(`contract ${j}`),
    value: hex(j === 0 && i % 4 === 2 ? 1e15 : 0),
    gas: "0x186a0",
    gasUsed: "0x5208",
    input: data(`input ${i} ${j}`, 4),
    output: word("0x1"),
  }))
  const signed = { type: "0x0", nonce: hex(i), gasPrice: "0x3b9aca00", v: "0x1b", r: data("r", 1), s: data("s", 1) }
  return {
    transaction: { ...place, ...call, ...signed, hash: transactionHash },
    receipt: { ...place, ...parties, transactionHash, status: "0x1", gasUsed: "0x5208", logsBloom: BLOOM, logs },
    trace: { txHash: transactionHash, result: { type: "CALL", ...call, calls } },
  }
}

const answersOf = (transactions: number, innerCalls: number) => {
  const parts = Array.from({ length: transactions }, (_, i) => partsOf(i, Math.floor(innerCalls + i / transactions)))
  const header = {
    number: `0x${NUMBER}`,
    hash: hashOf("block"),
    parentHash: hashOf("block", PARENT),
    timestamp: `0x${TIME}`,
    logsBloom: BLOOM,
    gasLimit: "0x1c9c380",
    gasUsed: "0xe4e1c0",
    miner: addressOf("miner"),
    transactions: parts.map(({ transaction }) => transaction.hash),
  }
  const receipts = parts.map(({ receipt }) => receipt)
  const read = {
    block: { ...header, transactions: parts.map(({ transaction }) => transaction) },
    receipts,
    logs: receipts.flatMap(({ logs }) => logs).filter(({ address }) => address === TOKEN),
    traces: parts.map(({ trace }) => trace),
  }
  return { header, read, bytes: JSON.stringify(read).length }
}

/** Makes the functions that give the JSON of a block's answers. The chain ends at `endMs`. */
export const makeLedgerChain = (name: ChainName, endMs: number) => {
  const { transactions, bytes, blockMs } = CHAINS[name]
  const head = FIRST_BLOCK + 20_000
  // Inner calls fill what the other answers leave of the size.
  const bare = answersOf(transactions, 0).bytes
  const { header, read } = answersOf(transactions, (bytes - bare) / (answersOf(transactions, 1).bytes - bare))
  const template = (answer: unknown) => {
    const text = JSON.stringify(answer)
    const blank = Buffer.from(text)
    const gaps = [NUMBER, PARENT, TIME].map((gap) => Array.from(text.matchAll(RegExp(gap, "g")), ({ index }) => index))
    return (number: number): Buffer => {
      const filled = Buffer.from(blank)
      for (const [i, value] of [number, number - 1, Math.floor((endMs - (head - number) * blockMs) / 1000)].entries()) {
        const digits = Buffer.from(value.toString(16))
        for (const at of gaps[i]!) filled.set(digits, at)
      }
      return filled
    }
  }
  const byHash = new Map(read.receipts.map((one) => [stemOf(one.transactionHash), template(one)]))
  return {
    head,
    header: template(header),
    emptyHeader: template({ ...header, transactions: [] }),
    block: template(read.block),
    receipts: template(read.receipts),
    logs: template(read.logs),
    traces: template(read.traces),
    receipt: (transaction: string) => byHash.get(stemOf(transaction))!(numberInHash(transaction)),
  }
}
