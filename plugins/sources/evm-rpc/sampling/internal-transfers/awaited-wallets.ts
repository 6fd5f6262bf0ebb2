/*
 * The addresses of a watch are inspected one after another, and only an inspection shows that an address is a wallet. A
 * monitor that judged a move to such an address before then would page for it, so it waits.
 */
import { BigInt as BigInts, Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import { readState } from "../../reading/state/reader.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { BALANCE_OF } from "../../selectors/reads/read.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { addressTopic } from "../../wire/token-transfer.ts"
import type { Series } from "../causes/trusted.ts"
import type { WalletStep } from "./carried-losses.ts"
import { walletStepsOf } from "./follow.ts"

/** How long a fall waits for the monitors of its receivers. After that it counts as a loss. */
const TIMEOUT = "5 minutes"

/** Returns the other addresses of a monitor's watch that may still get monitors, without those that it has given up on. */
const awaitedBy = ({ custody }: StateRoute, givenUp: ReadonlyArray<string> = []): ReadonlyArray<string> =>
  (custody?.()?.awaited() ?? []).filter((address) => !givenUp.includes(address))

/** Returns the awaited addresses that have gained a step's asset, if together they have gained at least half of its fall. */
const awaitedReceiversOf = Effect.fnUntraced(function* (
  { nodes }: Chain,
  { route, own, step }: WalletStep,
  givenUp?: ReadonlyArray<string>,
) {
  const awaited = step.fall > 0n ? awaitedBy(route, givenUp) : []
  if (awaited.length === 0) return []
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

/** Whether a monitor's new samples must wait for the monitors of an address that may have got its funds. */
export const hasAwaitedReceivers = Effect.fnUntraced(function* (
  chain: Chain,
  series: Series,
  givenUp?: ReadonlyArray<string>,
) {
  for (const one of walletStepsOf(series)) if ((yield* awaitedReceiversOf(chain, one, givenUp)).length > 0) return true
  return false
})

/**
 * Waits until the addresses that may have got a monitor's funds have their own monitors, and returns null. If it gives up,
 * it returns all addresses that are awaited at that time.
 */
export const awaitReceivers = Effect.fnUntraced(function* (
  chain: Chain,
  series: Series,
  givenUp?: ReadonlyArray<string>,
) {
  for (const one of walletStepsOf(series)) {
    const receivers = yield* awaitedReceiversOf(chain, one, givenUp)
    if (receivers.length === 0) continue
    const isAwaited = () => awaitedBy(one.route).some((address) => receivers.includes(address))
    const waiting = Effect.repeat(Effect.sleep("1 second"), { while: isAwaited })
    if (!(yield* Effect.isSuccess(Effect.timeout(waiting, TIMEOUT)))) return awaitedBy(one.route)
  }
  return null
})
