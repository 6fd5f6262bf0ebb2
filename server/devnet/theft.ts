import { Console, Effect, Schedule } from "effect"
import { type Address, encodeFunctionData, erc20Abi, type Hex } from "viem"
import { CHAIN_ID } from "./address.ts"
import { DevnetError } from "./error.ts"
import { DEPTH } from "./reorgs.ts"
import { RESERVE_ABI, RESERVE_ADDRESS } from "./reserve.ts"
import { TOKEN_ADDRESS } from "./token.ts"
import { makeWallet, type Wallet } from "./wallet.ts"

/** The node's eighth account, which sends nothing else. */
export const THIEF: Address = "0x14dC79964da2C08b23698B3D3cc7Ca32193d9955"

const PERCENT = 93

/** The presets read balances every 30 seconds, and the demo has a block each second. */
const SAMPLE_BLOCKS = 30

const ADVICE = "start the demo with npm start, and use the command that it prints"

/** Anvil refuses a call that arrives in the middle of one of the demo's reorgs, so reads are tried again. */
const PAST_A_REORGANISATION = { times: 3, schedule: Schedule.spaced("300 millis") }

/** Fails unless the node serves the demo's chain. Many local chains have the demo's id, but none has its reserve. */
const requireDemo = Effect.fnUntraced(function* (wallet: Wallet, url: string) {
  const chainId = yield* wallet
    .attempt((client) => client.getChainId())
    .pipe(Effect.mapError((cause) => new DevnetError({ reason: `no node answers at ${url}; ${ADVICE}`, cause })))
  const name = yield* wallet
    .attempt((client) => client.readContract({ address: RESERVE_ADDRESS, abi: erc20Abi, functionName: "name" }))
    .pipe(
      Effect.retry(PAST_A_REORGANISATION),
      Effect.orElseSucceed(() => null),
    )
  if (chainId !== CHAIN_ID || name !== "Devnet Reserve")
    return yield* new DevnetError({ reason: `${url} is not the demo's chain, so nothing was sent; ${ADVICE}` })
})

const waitBlocks = Effect.fnUntraced(function* (wallet: Wallet, count: number) {
  const head = wallet.attempt((client) => client.getBlockNumber({ cacheTime: 0 }))
  const last = (yield* head) + BigInt(count)
  const reached = yield* Effect.repeat(head, {
    until: (now) => now >= last,
    schedule: Schedule.spaced("500 millis"),
    times: 10 * count,
  })
  if (reached < last) return yield* new DevnetError({ reason: "the chain has stopped; restart the demo" })
})

const lootOf = (wallet: Wallet) =>
  wallet
    .attempt((client) =>
      client.readContract({ address: TOKEN_ADDRESS, abi: erc20Abi, functionName: "balanceOf", args: [THIEF] }),
    )
    .pipe(Effect.retry(PAST_A_REORGANISATION))

/** Sends the thief's call, and again if a reorg drops it. Returns what the thief then has. */
const sendForGood = Effect.fnUntraced(function* (wallet: Wallet, to: Address, data: Hex) {
  const before = yield* lootOf(wallet)
  for (let attempt = 0; attempt < 3; attempt++) {
    yield* wallet.attempt((client) => client.sendTransaction({ account: THIEF, to, data, gas: 200_000n }))
    yield* waitBlocks(wallet, DEPTH + 2)
    const loot = yield* lootOf(wallet)
    if (loot !== before) return loot
  }
  return yield* new DevnetError({ reason: "the thief's transaction has no effect; restart the demo" })
})

/** Takes most of the reserve on the demo's chain, whose node is at this port of 127.0.0.1. */
export const stageTheft = Effect.fnUntraced(function* (port: number) {
  const url = `http://127.0.0.1:${port}`
  const wallet = makeWallet(url)
  yield* requireDemo(wallet, url)
  const earlier = yield* lootOf(wallet)
  if (earlier > 0n) {
    yield* Console.log("The thief first returns the last loot, and waits half a minute for that alarm to end.")
    const refund = encodeFunctionData({ abi: erc20Abi, functionName: "transfer", args: [RESERVE_ADDRESS, earlier] })
    yield* sendForGood(wallet, TOKEN_ADDRESS, refund)
    yield* waitBlocks(wallet, SAMPLE_BLOCKS)
  }
  const withdrawal = encodeFunctionData({ abi: RESERVE_ABI, functionName: "withdraw", args: [PERCENT] })
  const loot = yield* sendForGood(wallet, RESERVE_ADDRESS, withdrawal)
  yield* Console.log(`${THIEF} took ${(loot / 10n ** 6n).toLocaleString("en-US")} DEVD, ${PERCENT}% of the reserve.`)
  yield* Console.log("The alarm comes within 30 seconds, in the demo's terminal and in the console.")
  yield* Console.log(`If the demo runs on seeds of your own, they must watch ${RESERVE_ADDRESS}.`)
})
