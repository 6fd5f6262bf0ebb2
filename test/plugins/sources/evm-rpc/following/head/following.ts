import { Clock, Duration, Effect } from "effect"
import type { InterestSet } from "../../../../../../core/plugin/contract/source.ts"
import { Egress } from "../../../../../../core/plugin/egress.ts"
import type { Selector } from "../../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault, RpcCall } from "../../../../../../server/devnet/simulated/fault.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../../../../server/devnet/simulated/view.ts"
import { enforce, type PlanName } from "../../../../../support/plans.ts"
import { turns } from "../../../../../support/test-clock.ts"
import { drive, makeSource } from "../../driver.ts"
import { assetsOf } from "../../sampling/watch.ts"

const START_MS = 1_800_000_000_000

/** Alchemy's prices. */
const unitsOf = ({ method }: RpcCall): number => (method === "eth_getLogs" ? 60 : method === "eth_call" ? 26 : 20)

export const EVENTS = { id: "events", selector: { kind: "event", event: TRANSFER, address: addressOf(1) } } as const
export const SAMPLES = {
  id: "samples",
  selector: { kind: "state", every: "30s", reads: { x: assetsOf(addressOf(1)) } },
} as const

/** A clock that jumps from one timer to the next. */
const jumpingClock = () => {
  let now = START_MS
  const timers = new Set<{ readonly at: number; readonly wake: () => void }>()
  const nanos = () => BigInt(now) * 1_000_000n
  const clock: Clock.Clock = {
    currentTimeMillisUnsafe: () => now,
    currentTimeMillis: Effect.sync(() => now),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep: (duration) =>
      Effect.callback((resume) => {
        const timer = { at: now + Math.ceil(Duration.toMillis(duration)), wake: () => resume(Effect.void) }
        timers.add(timer)
        return Effect.sync(() => timers.delete(timer))
      }),
  }
  const jump = (limit: number) => {
    now = Math.min(limit, ...Array.from(timers, ({ at }) => at))
    for (const timer of Array.from(timers)) if (timer.at <= now && timers.delete(timer)) timer.wake()
  }
  return { clock, jump }
}

export interface Following {
  readonly blockMs: number
  readonly config?: object
  readonly faults?: ReadonlyArray<NodeFault>
  readonly interests?: InterestSet<Selector>["interests"]
  readonly plan?: PlanName
  /** By default, each block has a log that is not watched. */
  readonly logs?: (block: number) => ReadonlyArray<LogSpec>
}

/** Follows a chain with regular blocks from its head, in simulated time. Each request takes 30 ms of it. */
export const following = Effect.fnUntraced(function* (options: Following) {
  const { blockMs, interests = [EVENTS], logs = () => [transfer(99, 2, 3, 4)] } = options
  const { clock, jump } = jumpingClock()
  const first = 100
  const timeOf = (block: number) => START_MS + (block - first) * blockMs
  const chain = new SimulatedChain({ timestampOf: (block) => Math.floor(timeOf(block) / 1000), state: () => 1n })
  const mine = () => {
    while (timeOf(chain.head.number + 1) <= clock.currentTimeMillisUnsafe()) chain.mine(1, logs)
  }
  mine()
  const node = yield* simulatedNode(chain)
  const calls: Array<RpcCall> = []
  node.misbehave(...(options.faults ?? []))
  if (options.plan !== undefined) enforce(options.plan, node, clock.currentTimeMillisUnsafe)
  node.fault = (method, params) => void calls.push({ method, params })
  const egress = yield* Egress
  let [open, sent] = [0, 0]
  const request: typeof egress.request = (one) =>
    Effect.acquireUseRelease(
      Effect.sync(() => {
        mine()
        open++
        sent++
      }),
      () => egress.request(one),
      () => Effect.sync(() => open--),
    ).pipe(Effect.delay(30))
  const config = { chain_id: 1, confirmations: 0, url: node.url, ...options.config }
  const start = { primary: first, secondary: 0 }
  const { driven, stop } = yield* makeSource(config).pipe(
    Effect.flatMap((source) => drive(source, { cursor: start, start, interests: { version: 1, interests } })),
    Effect.provideService(Egress, { ...egress, request }),
    Effect.provideService(Clock.Clock, clock),
  )
  const isBusy = (sentBefore: number) => sent !== sentBefore || open > 0
  /** The longest time that a block has waited to be emitted. */
  let longestMs = 0
  const pass = Effect.fnUntraced(function* (ms: number) {
    const end = clock.currentTimeMillisUnsafe() + ms
    while (clock.currentTimeMillisUnsafe() < end) {
      for (let before = -1; isBusy(before);) {
        before = sent
        yield* turns(4)
      }
      jump(end)
      longestMs = Math.max(longestMs, clock.currentTimeMillisUnsafe() - timeOf(Math.max(first, driven.upTo + 1)))
    }
  })
  /** What following costs during this time. */
  const measure = Effect.fnUntraced(function* (ms: number) {
    const [from, before] = [calls.length, driven.upTo]
    longestMs = 0
    yield* pass(ms)
    const made = calls.slice(from)
    const blocks = driven.upTo - before
    const perBlock = (amount: number) => amount / blocks
    const units = perBlock(made.reduce((sum, call) => sum + unitsOf(call), 0))
    return {
      calls: made,
      longestMs,
      units,
      unitsPerDay: (units * 86_400_000) / blockMs,
      headers: perBlock(made.filter(({ method }) => method === "eth_getBlockByNumber").length),
      logs: perBlock(made.filter(({ method }) => method === "eth_getLogs").length),
    }
  })
  return { chain, node, driven, stop, pass, measure, now: clock.currentTimeMillisUnsafe }
})
