import { hash } from "node:crypto"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { gzipSync } from "node:zlib"
import { base58 } from "@scure/base"

/* Serves generated Solana blocks of mainnet's size and mix, from a child process that exits with its parent. */

export const addressOf = (name: string): string => base58.encode(hash("sha256", name, "buffer"))

export const GENESIS = addressOf("genesis")
export const WATCHED = 100_000
const TRANSACTIONS = 1790

/** A quarter of the transactions call programs, as many fail to, and the rest are votes. */
const kindOf = (index: number) => (index % 4 === 0 ? "call" : index % 4 === 1 ? "failed" : "vote")
const DEPOSIT_EVERY = 180
export const DEPOSITS = Math.ceil(TRANSACTIONS / DEPOSIT_EVERY)

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i)

const transactionOf = (index: number) => {
  const kind = kindOf(index)
  const keys = numbers(kind === "vote" ? 3 : 32).map((i) => addressOf(`key ${i < 4 ? index : index % 40} ${i}`))
  const calls = numbers(kind === "vote" ? 0 : 6)
  const instruction = (i: number) => ({ programIdIndex: 2, accounts: numbers(3), data: keys[i], stackHeight: 1 })
  const tokenBalances = (moved: number) =>
    calls.slice(0, 4).map((i) => {
      const amount = 10 ** 9 + (i === 0 ? moved : i === 1 ? -moved : 0)
      return {
        accountIndex: 4 + i,
        mint: addressOf("mint"),
        owner: addressOf(i === 0 && index % DEPOSIT_EVERY === 0 ? `watched ${index}` : `owner ${index} ${i}`),
        programId: keys[2],
        uiTokenAmount: { amount: `${amount}`, decimals: 6, uiAmount: amount / 1e6, uiAmountString: `${amount / 1e6}` },
      }
    })
  const balances = (fee: number) =>
    keys.map((_, i) => 2_039_280 + [-2 * fee, kind === "call" ? fee : 0, 0][Math.min(i, 2)]!)
  return {
    meta: {
      err: kind === "failed" ? { InstructionError: [0, { Custom: 1 }] } : null,
      fee: 5000,
      innerInstructions: [{ index: 0, instructions: calls.map(instruction) }],
      loadedAddresses: { writable: keys.slice(12, 24), readonly: keys.slice(24) },
      logMessages: numbers(kind === "vote" ? 2 : 20).map((i) => `Program ${keys[i]} consumed ${i} compute units`),
      preBalances: balances(0),
      postBalances: balances(5000),
      preTokenBalances: tokenBalances(0),
      postTokenBalances: tokenBalances(1000),
    },
    transaction: {
      signatures: [base58.encode(hash("sha512", `${index}`, "buffer"))],
      message: { accountKeys: keys.slice(0, 12), instructions: numbers(3).map(instruction), recentBlockhash: GENESIS },
    },
    version: 0,
  }
}

const serve = (head: number) => {
  const transactions = `,"transactions":${JSON.stringify(numbers(TRANSACTIONS).map(transactionOf))}}}`
  const packed = gzipSync(transactions)
  const server = createServer(async (request, response) => {
    const { id, method, params } = (await json(request)) as any
    const slot = params[0]
    const header = () => ({
      blockhash: addressOf(`block ${slot}`),
      previousBlockhash: addressOf(`block ${slot - 1}`),
      parentSlot: slot - 1,
      blockHeight: slot,
      blockTime: 1_790_000_000 + slot,
    })
    const result = method === "getBlock" ? header() : method === "getSlot" ? head : GENESIS
    const answer = JSON.stringify({ jsonrpc: "2.0", id, result })
    if (params[1]?.transactionDetails !== "full") return void response.end(answer)
    // Two gzip streams in a row unpack as one text, so the transactions are packed only once.
    response.setHeader("content-encoding", "gzip").end(Buffer.concat([gzipSync(answer.slice(0, -2)), packed]))
  })
  server.listen(0, "127.0.0.1", () =>
    process.send!({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, bytes: transactions.length }),
  )
  process.on("disconnect", () => process.exit())
}

if (import.meta.main) serve(Number(process.argv[2]))
