import { Clock, Effect, type Scope } from "effect"
import type { Address } from "viem"
import { CHAIN_ID } from "./address.ts"
import { type Anvil, startAnvil } from "./anvil.ts"
import { DevnetError } from "./error.ts"
import { HISTORY_SECONDS, startProtocol } from "./history.ts"
import { keepMining } from "./mining.ts"
import { onChainPort } from "./port.ts"
import type { Protocol } from "./protocol.ts"
import { keepReorganising, type ReorgPeriod } from "./reorgs.ts"
import { deployReserve } from "./reserve.ts"
import { deployToken, TOKEN_ADDRESS } from "./token.ts"
import { keepMoving } from "./traffic.ts"
import { makeWallet } from "./wallet.ts"

/** A local chain with continuous token transfers. */
export interface Devnet extends Anvil {
  readonly chainId: 31337
  readonly token: Address
  readonly protocol: Protocol
  /** When it was started, in ms since 1970. Only the blocks of its made-up past are older. */
  readonly startedAt: number
  /** The last block of its made-up past. */
  readonly lastOfPast: number
  /** Adds deposits to the traffic. There are none before, so a ledger that already reads the chain gets them all. */
  readonly startDeposits: Effect.Effect<void>
}

const HOLDERS = 5

const BLOCK_MS = 1000

// States are pruned so that a devnet that runs for days neither grows nor leaves files behind.
const ARGS = ["--chain-id", String(CHAIN_ID), "--prune-history", "1000"]

/**
 * The time between the demo's reorgs. It is long enough to inspect a match first, and short enough to see a
 * retraction within 30 seconds.
 */
export const REORG_PERIOD: ReorgPeriod = { least: 18_000, most: 22_000 }

/** Starts the devnet as `startDevnet` does, with a custom time between reorgs, or on a chosen port. */
export const startDevnetThatReorganises: (
  period: ReorgPeriod,
  chainPort?: number,
) => Effect.Effect<Devnet, DevnetError, Scope.Scope> = Effect.fn("devnet.start")(function* (period, chainPort) {
  const nowSeconds = Math.floor((yield* Clock.currentTimeMillis) / 1000)
  const args = [...ARGS, "--timestamp", String(nowSeconds - HISTORY_SECONDS)]
  const anvil = yield* onChainPort(chainPort, (port) => startAnvil({ port, args }))
  const wallet = makeWallet(anvil.url)
  const [deployer, ...others] = yield* wallet.accounts
  const [first, second] = others.slice(-2)
  if (deployer === undefined || first === undefined || second === undefined)
    return yield* new DevnetError({ reason: "the node has too few accounts" })
  const holders = others.slice(0, HOLDERS)
  yield* deployToken(wallet, deployer, holders)
  yield* deployReserve(wallet, holders[0]!)
  const { protocol, last } = yield* startProtocol(wallet, [first, second], holders)
  yield* Effect.forkScoped(keepMining(wallet, BLOCK_MS))
  let hasDeposits = false
  yield* Effect.forkScoped(keepMoving(wallet, holders, () => hasDeposits))
  yield* Effect.forkScoped(keepReorganising(wallet, holders, last, period))
  return {
    ...anvil,
    chainId: CHAIN_ID,
    token: TOKEN_ADDRESS,
    protocol,
    startedAt: nowSeconds * 1000,
    lastOfPast: Number(last),
    startDeposits: Effect.sync(() => void (hasDeposits = true)),
  } satisfies Devnet
})

/**
 * Starts a local devnet that stops with the scope. It has one block per second, a token at a fixed address, transfers
 * and approvals between five accounts, a small protocol, two days of history and occasional reorgs. It listens
 * on 127.0.0.1:8545, or on a free port if that one is in use.
 */
export const startDevnet: Effect.Effect<Devnet, DevnetError, Scope.Scope> = startDevnetThatReorganises(REORG_PERIOD)
