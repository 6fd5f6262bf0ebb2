import { encodeFunctionData, parseAbi, toEventSelector } from "viem"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { addressOf, TRANSFER, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import type { Choices } from "../../../support/seed.ts"

const PAY = "function pay(uint256 value)"
const CREATED = "event Created(address indexed child)"
const FACTORY = 9

const word = (value: number) => `0x${value.toString(16).padStart(64, "0")}`

/** Blocks with uneven times, quiet stretches, and something for every selector. */
export const randomChain = ({ between, chance }: Choices, blocks: number) => {
  let time = 1_700_000_000
  const values = Array.from({ length: blocks + 1 }, () => between(0, 9))
  const chain = new SimulatedChain({
    timestampOf: () => (time += chance(0.05) ? between(60, 200) : between(1, 20)),
    state: ({ address }, { number }) => BigInt((values[number]! + Number(address)) % 10),
  })
  const some = <A>(block: number, make: () => A) => (block % 40 > 28 ? [] : Array.from({ length: between(0, 2) }, make))
  return chain.mine(
    blocks,
    (block) => [
      ...(block % 25 === 0
        ? [{ address: addressOf(FACTORY), topics: [toEventSelector(CREATED), word(10 + block / 25)], data: "0x" }]
        : []),
      ...some(block, () => transfer(1, between(1, 3), between(1, 3), between(0, 9))),
      ...some(block, () => transfer(between(11, 13), between(1, 3), between(1, 3), between(0, 9))),
    ],
    (block) =>
      some(block, () => {
        const input = encodeFunctionData({ abi: parseAbi([PAY]), args: [BigInt(between(0, 9))] })
        const calls = [{ to: addressOf(between(0x5005, 0x5006)), value: between(1, 9), input }]
        return { from: addressOf(between(1, 3)), to: addressOf(4), value: between(0, 9), input, calls }
      }),
  )
}

const event = { kind: "event", address: addressOf(1), event: TRANSFER }
const call = { kind: "call", function: PAY }
const balance = { balance: addressOf(1) }

/** Each with an amount from 0 to 9, and a key. */
export const SELECTORS: Readonly<Record<string, readonly [selector: object, amount: string, key: string | null]>> = {
  event: [event, "args.value", "args.from"],
  listed: [{ ...event, args: { to: { list: "wallets" } } }, "args.value", "args.to"],
  reads: [{ ...event, reads: { x: balance } }, "reads.x", "args.from"],
  factory: [
    { ...event, address: { factory: { address: addressOf(FACTORY), event: CREATED, param: "child", start: 1 } } },
    "args.value",
    "address",
  ],
  call: [{ ...call, address: addressOf(4) }, "args.value", "from"],
  inner: [{ ...call, address: addressOf(0x5005), depth: "any" }, "args.value", "from"],
  transaction: [{ kind: "transaction", to: addressOf(4) }, "value", "from"],
  native: [{ kind: "native_transfer", to: addressOf(0x5006), depth: "any" }, "value", "from"],
  codes: [{ kind: "transaction", reads: { x: { code: "$from" } } }, "reads.x", "from"],
  nonces: [{ kind: "native_transfer", depth: "any", reads: { x: { nonce: "$to" } } }, "reads.x", "to"],
  block: [{ kind: "block" }, "block.timestamp % 10", null],
  state: [{ kind: "state", every: 3, reads: { x: balance } }, "reads.x", null],
  timed: [{ kind: "state", every: "1m", reads: { x: balance } }, "reads.x", null],
}

export const gatesOf = ({ between, chance }: Choices, amount: string, key: string | null) => {
  const by = () => (chance(0.5) ? key : null)
  return {
    none: null,
    threshold: { type: "threshold", count: between(2, 3), windowMs: between(200, 400) * 1000, by: by() },
    max_once: { type: "max_once", windowMs: between(30, 200) * 1000, by: by() },
    sum: { type: "sum", of: amount, above: between(8, 14), window: `${between(200, 400)}s`, by: by() },
    edge: { type: "edge", by: by() },
    absence: { type: "absence", window: `${between(30, 70)}s`, by: by() },
  }
}
