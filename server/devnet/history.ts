import { Clock, Effect } from "effect"
import { backgroundJob } from "../../core/plugin/for-server.ts"
import type { Address } from "viem"
import { CYCLE, deployProtocol } from "./protocol.ts"
import { callOf, movesOf } from "./traffic.ts"
import type { Wallet } from "./wallet.ts"

/**
 * The time between the protocol's steps in the made-up past. It is so long that the feed stays without an update for
 * more than a day.
 */
const PAST_STEP_SECONDS = 2 * 3600
const LIVE_STEP = "5 seconds"

/** How long before now the chain must begin. */
export const HISTORY_SECONDS = (CYCLE + 1) * PAST_STEP_SECONDS

/** Calls one of the node's own methods, which have no types in this client. */
const control = (wallet: Wallet, method: string, ...params: ReadonlyArray<unknown>) =>
  wallet.attempt((client) => client.request<{ Parameters: typeof params; ReturnType: unknown }>({ method, params }))

/**
 * Deploys the protocol and mines its past, with token traffic, so that backtests find something at once. Then lets the
 * protocol go on until the scope ends; the caller must mine those blocks. Returns the last block of the past too.
 */
export const startProtocol = Effect.fnUntraced(function* (
  wallet: Wallet,
  [first, second]: readonly [Address, Address],
  holders: ReadonlyArray<Address>,
) {
  const now = Math.floor((yield* Clock.currentTimeMillis) / 1000)
  const mine = (stepsAgo: number) => control(wallet, "evm_mine", now - stepsAgo * PAST_STEP_SECONDS)
  yield* control(wallet, "evm_setAutomine", false)
  const { protocol, act } = yield* deployProtocol(wallet, first, second)
  yield* mine(CYCLE)
  for (let step = 0; step < CYCLE; step++) {
    yield* act(step)
    for (const move of yield* movesOf(step, holders))
      yield* control(wallet, "eth_sendTransaction", { ...callOf(move), gas: "0x20000" })
    yield* mine(CYCLE - 1 - step)
  }
  const last = yield* wallet.attempt((client) => client.getBlockNumber({ cacheTime: 0 }))
  yield* control(wallet, "anvil_setTime", yield* Clock.currentTimeMillis)

  let step = CYCLE
  // The token traffic reports an outage of the node.
  const next = Effect.ignore(Effect.suspend(() => act(step++)))
  yield* Effect.forkScoped(backgroundJob("play the devnet's protocol", next, { before: LIVE_STEP }))
  return { protocol, last }
})
