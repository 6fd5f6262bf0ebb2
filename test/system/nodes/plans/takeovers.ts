/* A program that starts a watch of upgradeable vaults on each plan, takes each ProxyAdmin, and prints an `Outcome` for each plan. */
import { Effect } from "effect"
import { type Address, sliceHex } from "viem"
import { faults } from "../../../../core/index.ts"
import { ADMIN_SLOTS } from "../../../../plugins/sources/evm-rpc/inspection/proxies.ts"
import { call } from "../../../incidents/chain.ts"
import { Anvil } from "../../../support/anvil.ts"
import { type Plan, PLANS } from "../../../support/plans.ts"
import { deployContracts } from "../../../support/plans/deployment.ts"
import type { Scene } from "../../../support/plans/paced-chain.ts"
import { startWatch, UNLIMITED } from "../../../support/plans/start.ts"
import { VirtualTime } from "../../../support/plans/virtual-time.ts"

export interface Outcome {
  readonly plan: string
  /** What the commands have printed. */
  readonly printed: string
  /** The ids of the monitors that run on an unlimited node and not here, or the reverse. */
  readonly differing: ReadonlyArray<string>
  /** How long it took until all monitors ran. */
  readonly startupMs: number
  readonly faults: ReadonlyArray<string>
  /** How many takeovers have paged, and within how many minutes. */
  readonly paged: number
  readonly minutes: number
}

const THIEF = "0x000000000000000000000000000000000000dEaD"
const PAGE = /^\[critical\] Owner of ProxyAdmin (\S+) changed.*0x0000…dEaD/

const ALL_PLANS: Readonly<Record<string, Plan>> = {
  ...PLANS,
  "a quarter of infura": { ...PLANS.infura, rate: { ...PLANS.infura.rate, perSecond: 125 } },
}

const time = new VirtualTime()
const node = await Anvil.start()
try {
  const deployment = await deployContracts(node, "Ethereum", { safes: 2, vaults: 6 })
  const takeovers: Array<Scene> = []
  for (const address of deployment.vaults) {
    const admin: Address = sliceHex((await node.client.getStorageAt({ address, slot: ADMIN_SLOTS["eip-1967"] }))!, 12)
    takeovers.push(await deployment.stage(call(admin, "transferOwnership(address)", THIEF)))
  }
  const { running: expected } = await time.run(Effect.scoped(startWatch(time, UNLIMITED, "Ethereum", deployment)))

  const takeOver = Effect.fnUntraced(function* (plan: string) {
    const started = yield* startWatch(time, ALL_PLANS[plan]!, "Ethereum", deployment, expected)
    const found = yield* Effect.provideContext(faults, started.engine)
    for (const scene of takeovers) started.chain.play(scene)
    // If a limited node serves the logs too late, the monitor of values pages too, as the manual says.
    const paged = () => new Set(started.messages.flatMap(({ line }) => PAGE.exec(line)?.[1] ?? [])).size
    let minutes = 0
    for (; paged() < takeovers.length && minutes < 30; minutes++) yield* Effect.sleep("1 minute")
    return {
      plan,
      printed: started.printed,
      differing: [...new Set(expected).symmetricDifference(new Set(started.running))],
      startupMs: started.inAll.ms,
      faults: found.flatMap(({ kind, text }) => (kind === "watch" ? text : [])),
      paged: paged(),
      minutes,
    } satisfies Outcome
  }, Effect.scoped)

  for (const plan of process.argv.slice(2)) console.log(JSON.stringify(await time.run(takeOver(plan))))
} finally {
  await node.stop()
}
