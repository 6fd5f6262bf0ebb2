/* A program that follows the README on the named chain and plans, robs what is watched, and prints an `Outcome` for each plan. */
import { Context, Effect } from "effect"
import { Resources } from "../../../../core/index.ts"
import { call, pay } from "../../../incidents/chain.ts"
import { Anvil } from "../../../support/anvil.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import type { PlanName } from "../../../support/plans.ts"
import { type ChainName, deployContracts, USD } from "../../../support/plans/deployment.ts"
import { serve, setUp, startNode } from "../../../support/plans/newcomer.ts"
import { VirtualTime } from "../../../support/plans/virtual-time.ts"

export interface Outcome {
  readonly plan: PlanName
  /** By the commands. */
  readonly printed: string
  /** From each event, or from waking up after it, to its message; null if none came. */
  readonly delaysMs: Readonly<Record<string, number | null>>
  /** Messages while nothing happens, and what is wrong with the network before the sleep. */
  readonly noise: ReadonlyArray<string>
  readonly log: ReadonlyArray<string>
}

const THIEF = "0x000000000000000000000000000000000000dEaD"
const CALM_MS = 45_000
const INSPECTION_MS = 180_000
const PATIENCE_MS = 120_000

const [name, ...plans] = process.argv.slice(2) as [ChainName, ...Array<PlanName>]
const time = new VirtualTime()
const node = await Anvil.start()
try {
  const deployment = await deployContracts(node, name, { safes: 1, vaults: 1 })
  const { token, stage } = deployment
  const [safe, vault] = [deployment.safes[0]!, deployment.vaults[0]!]
  const bySafe = async (...made: Parameters<typeof safe.signed>) => stage(await safe.signed(...made))
  const scenes = {
    deposit: await stage(pay(safe.address, 5)),
    tokens: await bySafe(call(token, "transfer(address,uint256)", THIEF, 900_000n * USD)),
    vault: await stage(call(token, "burn(address,uint256)", vault, 900_000n * USD)),
    owner: await bySafe(call(safe.address, "addOwnerWithThreshold(address,uint256)", THIEF, 2)),
    coin: await bySafe(pay(THIEF, 90)),
    module: await bySafe(call(safe.address, "enableModule(address)", THIEF)),
  }

  const rob = Effect.fnUntraced(function* (plan: PlanName) {
    const { chain, url } = yield* startNode(time, plan, name, deployment)
    const printed = yield* setUp(url, [
      ["watch", token, safe.address, vault],
      ["add", safe.address, "--preset", "deposits"],
    ])
    const { messages, log, engine } = yield* serve(time, url)
    const delayOf = Effect.fnUntraced(function* (since: number, words: RegExp) {
      const find = () => messages.find(({ at, line }) => at >= since && words.test(line))
      while (find() === undefined && time.now() < since + PATIENCE_MS) yield* Effect.sleep(1000)
      return find() === undefined ? null : find()!.at - since
    })

    // An address is watched once the server has inspected it, which a plan's rate can draw out.
    const inspectedBy = time.now() + INSPECTION_MS
    const isInspected = Effect.map(Context.get(engine, Resources).watches, ([only]) =>
      only!.addresses.every(({ inspectedAt }) => inspectedAt !== null),
    )
    while (!(yield* isInspected) && time.now() < inspectedBy) yield* Effect.sleep(1000)
    yield* Effect.sleep(CALM_MS)
    const early = messages.map(({ line }) => line)
    const paid = yield* delayOf(chain.play(scenes.deposit), /^\[info\] Deposit to Safe.* 5 ETH/)
    const awake = yield* delayOf(chain.play(scenes.tokens), /^\[critical\] USDC is leaving Safe.*fell 90/)
    const networks = yield* Context.get(engine, Resources).networks
    const noise = [...early, ...networks.flatMap(({ error, warning }) => error ?? warning ?? [])]

    // Just after a poll, the next one is furthest away.
    chain.play(scenes.vault, 3 * HOUR_MS)
    chain.play(scenes.owner, 5 * HOUR_MS)
    time.suspend(8 * HOUR_MS)
    const wokeAt = time.now()
    const robbedAgainAt = chain.play(scenes.coin, 2000)
    const delaysMs = {
      "a deposit": paid,
      "the Safe's tokens": awake,
      "the vault, during the sleep": yield* delayOf(wokeAt, /^\[critical\] USDC is leaving Vault.*fell 90/),
      "a new owner, during the sleep": yield* delayOf(wokeAt, /^\[critical\] Safe.*changed.*0x0000…dEaD/),
      "the Safe's coin, on waking": yield* delayOf(robbedAgainAt, /^\[critical\] ETH is leaving Safe.*fell/),
      "a new module, after the gap": yield* delayOf(chain.play(scenes.module), /^\[critical\] Safe.*changed.*module/i),
    }
    const lines = messages.map(({ at, line }) => `${new Date(at).toISOString()} ${line}`)
    return { plan, printed, noise, delaysMs, log: [...log, ...lines].toSorted() } satisfies Outcome
  }, Effect.scoped)

  for (const plan of plans) console.log(JSON.stringify(await time.run(rob(plan))))
} finally {
  await node.stop()
}
