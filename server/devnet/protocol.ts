import { Effect, Random } from "effect"
import {
  type Abi,
  type Address,
  encodeDeployData,
  encodeFunctionData,
  getContractAddress,
  type Hex,
  maxUint256,
  parseEther,
  toHex,
} from "viem"
import artifacts from "./contract/Protocol.json" with { type: "json" }
import type { Wallet } from "./wallet.ts"

/** The addresses of a small protocol on which something happens now and then. */
export interface Protocol {
  /** The token that has an owner and a pause switch, behind a proxy. */
  readonly gold: Address
  readonly vault: Address
  readonly feed: Address
}

type Contract = keyof typeof artifacts

/** The number of steps after which the events repeat. */
export const CYCLE = 24

/** The feed gets no update in these steps. */
const STALE = { from: 6, to: 20 }

const SHARES = parseEther("1000000")
const PRICE = 2_400n * 10n ** 8n

/**
 * Sends the transactions that deploy the protocol, which the caller must mine. `first` must have sent none before, and
 * takes turns as the token's owner with `second`. It also controls the vault, through a timelock. `act` sends those of one step.
 */
export const deployProtocol = Effect.fnUntraced(function* (wallet: Wallet, first: Address, second: Address) {
  // With a fixed gas limit, a transaction that will revert is mined too.
  const send = (from: Address, data: Hex, to?: Address) =>
    wallet.attempt((client) =>
      client.request({
        method: "eth_sendTransaction",
        params: [{ from, data, ...(to && { to }), gas: toHex(to ? 200_000 : 2_000_000) }],
      }),
    )
  let nonce = 0n
  const deploy = (contract: Contract, ...args: ReadonlyArray<unknown>) => {
    const { abi, bytecode } = artifacts[contract]
    const address = getContractAddress({ from: first, nonce: nonce++ })
    return Effect.as(send(first, encodeDeployData({ abi: abi as Abi, bytecode: bytecode as Hex, args })), address)
  }
  const caller =
    (contract: Contract, to: Address) =>
    (from: Address, functionName: string, ...args: ReadonlyArray<unknown>) =>
      send(from, encodeFunctionData({ abi: artifacts[contract].abi as Abi, functionName, args }), to)

  const versions = [yield* deploy("Gold"), yield* deploy("Gold")]
  const gold = yield* deploy("Proxy", versions[0])
  const vault = yield* deploy("Vault", gold, SHARES)
  const feed = yield* deploy("Feed", PRICE)
  const timelock = yield* deploy("Timelock")
  const onGold = caller("Gold", gold)
  const onVault = caller("Vault", vault)
  const onFeed = caller("Feed", feed)
  yield* onGold(first, "transferOwnership", first)
  yield* onGold(first, "mint", vault, SHARES)
  yield* onVault(first, "transferOwnership", timelock)

  const act = Effect.fnUntraced(function* (step: number) {
    // A reorg may have undone the last change.
    const owner = (yield* wallet.attempt((client) =>
      client.readContract({ address: gold, abi: artifacts.Gold.abi as Abi, functionName: "owner" }),
    )) as Address
    const other = owner.toLowerCase() === first.toLowerCase() ? second : first
    const phase = step % CYCLE
    const events: Readonly<Record<number, ReturnType<typeof send>>> = {
      1: onGold(owner, "mint", other, parseEther("5000000")),
      3: onGold(owner, "transferOwnership", other),
      5: onVault(first, "lose", 2n),
      7: onGold(owner, "upgradeTo", versions[(Math.floor(step / CYCLE) + 1) % 2]),
      9: onGold(owner, "setPaused", true),
      10: onGold(other, "transfer", owner, parseEther("10")),
      12: onGold(owner, "setPaused", false),
      15: onGold(other, "approve", vault, maxUint256),
      // Somebody who waits for a first message would otherwise see none for a minute.
      19: onGold(owner, "approve", vault, maxUint256),
      22: onGold(other, "approve", vault, maxUint256),
    }
    yield* events[phase] ?? onGold(owner, "mint", vault, parseEther("1250"))
    if (phase >= STALE.from && phase <= STALE.to) return
    yield* onFeed(first, "report", PRICE + BigInt(yield* Random.nextIntBetween(-2e9, 2e9)))
  })
  return { protocol: { gold, vault, feed } satisfies Protocol, act }
})
