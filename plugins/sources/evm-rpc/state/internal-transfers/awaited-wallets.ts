/*
 * The addresses of a watch are inspected one after another, and only an inspection shows that an address is a wallet. A
 * monitor that judged its past before then would page for a move to such an address, which a live monitor would not.
 */
import { BigInt as BigInts, Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import { readState } from "../../reading/state/reader.ts"
import { BALANCE_OF } from "../../selectors/reads/read.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { addressTopic } from "../../wire/token-transfer.ts"
import type { Series } from "../causes/trusted.ts"
import type { WalletStep } from "./carried-losses.ts"
import { walletStepsOf } from "./follow.ts"

/** How long a fall waits for the monitors of its receivers. After that it counts as a loss. */
const TIMEOUT = "5 minutes"

/** Returns the awaited addresses that have gained a step's asset, if together they have gained at least half of its fall. */
const awaitedReceiversOf = Effect.fnUntraced(function* ({ nodes }: Chain, { route, own, step }: WalletStep) {
  const awaited = step.fall > 0n ? (route.custody?.()?.awaited() ?? []) : []
  const requests = awaited.map((holder) =>
    own.request.kind === "balance"
      ? stateRequest("balance", holder, "")
      : stateRequest("view", own.asset, BALANCE_OF + addressTopic(holder).slice(2)),
  )
  const before = yield* readState(nodes, step.before.block, requests)
  const after = yield* readState(nodes, step.after.block, requests)
  const gains = requests.map(({ key }) => {
    const [then, now] = [before, after].map(({ answers }) => (answers.get(key) ?? "0x").slice(0, 66))
    return then === "0x" || now === "0x" ? 0n : BigInts.max(0n, BigInt(now!) - BigInt(then!))
  })
  return 2n * BigInts.sumAll(gains) >= step.fall ? awaited.filter((_, i) => gains[i]! > 0n) : []
})

/** Waits until the addresses that may have got a monitor's funds have their own monitors. Returns false if it gives up. */
export const awaitReceivers = Effect.fnUntraced(function* (chain: Chain, series: Series) {
  for (const one of walletStepsOf(series)) {
    const receivers = yield* awaitedReceiversOf(chain, one)
    if (receivers.length === 0) continue
    const isAwaited = () => (one.route.custody?.()?.awaited() ?? []).some((address) => receivers.includes(address))
    const waiting = Effect.repeat(Effect.sleep("1 second"), { while: isAwaited })
    if (!(yield* Effect.isSuccess(Effect.timeout(waiting, TIMEOUT)))) return false
  }
  return true
})
