/*
 * What a day costs at a provider, with the defaults of `init --for alerts` and `watch`, beside viem's `watchEvent`.
 * Then what it adds to keep a watch current; the argument `refresh` prints only that.
 * It runs in virtual time, so the counts do not depend on the machine. Arguments choose among the plans, the chains,
 * and the rows `watch` and `viem`. The argument `cost` prints only the first table, and `start` only the cost of a start.
 * The argument `deposits` prints only the calls per block of the network in docs/guides/rpc-providers.md.
 *
 * The commands and the engine run against the models of the plans, with real contracts on anvil, a token that is
 * transferred in every block, and 60 ms for each request. Ten minutes are counted once the watch has settled, and scaled
 * to a day. They vary by a few percent with the moment of the start: on Arbitrum, it decides how many headers are read,
 * so compare two commits only with the same arguments. They include the call a minute with which a watch
 * looks for first deposits at up to about 35 addresses. The cost of a start is all that `init`, `watch` and the server
 * spend until those monitors run which the watch gets on an unlimited node.
 *
 * The monitors of `setting-changed` share the calls of the others, and add nothing measurable. A daily inspection takes
 * about 30 calls without access controllers, and a fall of a balance that is no alarm takes about six.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { mock } from "node:test"
import { isDeepStrictEqual } from "node:util"
import { Context, Effect } from "effect"
import { createPublicClient, http, parseAbiItem } from "viem"
import { arbitrum, mainnet } from "viem/chains"
import { Resources } from "../core/index.ts"
import { RECHECK_MS } from "../core/alarms/watches/refresh/pace.ts"
import { TRANSFER } from "../server/devnet/simulated/transfer.ts"
import { call } from "../test/incidents/chain.ts"
import { ACCOUNT, Anvil } from "../test/support/anvil.ts"
import { type Plan, type PlanName, PLANS } from "../test/support/plans.ts"
import { configureNetwork, provide, serve, setUp, startNode } from "../test/support/plans/newcomer.ts"
import type { Scene } from "../test/support/plans/paced-chain.ts"
import { startWatch, UNLIMITED } from "../test/support/plans/start.ts"
import { Traffic } from "../test/support/plans/traffic.ts"
import { VirtualTime } from "../test/support/plans/virtual-time.ts"
import { type ChainName, deployContracts, PACES, USD, type Deployment } from "../test/support/plans/deployment.ts"
import { temporaryFolder } from "../test/support/process.ts"

const MINUTE = 60_000
const DAY = 1440 * MINUTE
const WARM_UP_MS = 3 * MINUTE
const MEASURED_MS = 10 * MINUTE

const PRICED = ["alchemy", "infura", "quicknode", "drpc"] as const

/**
 * The logs of strangers in each block. They matter because the source reads a block with a full bloom in one call, and
 * others in one call for each filter. Both are estimates, and Arbitrum's assumes about 25 transactions a second.
 */
const LOGS_PER_BLOCK: Readonly<Record<ChainName, number>> = { Ethereum: 500, Arbitrum: 20 }

/** A row of a table. Its `firstNode` stands before the measured plan in the network's `urls`. */
type Case = readonly [
  ChainName,
  string,
  { safes: number; vaults: number; hasAbis?: true; firstNode?: PlanName } | "viem",
]

const CASES: ReadonlyArray<Case> = [
  ["Ethereum", "one vault", { safes: 0, vaults: 1 }],
  ["Ethereum", "10 Safes and 20 vaults", { safes: 10, vaults: 20 }],
  ["Ethereum", "the same, with the vaults' settings", { safes: 10, vaults: 20, hasAbis: true }],
  ["Ethereum", "viem `watchEvent`", "viem"],
  ["Arbitrum", "one vault", { safes: 0, vaults: 1 }],
  ["Arbitrum", "the same, with a public node first", { safes: 0, vaults: 1, firstNode: "arb1" }],
  ["Arbitrum", "viem `watchEvent`", "viem"],
]

/** An ABI that gives a vault both monitors of `setting-changed`. Its getter counts as a setting because of the setter. */
const VAULT_ABI = [
  "event FeeSet(uint256 fee)",
  "event CapChanged(uint256 cap)",
  "event AssetChanged(address asset)",
  "function asset() view returns (address)",
  "function setAsset(address asset)",
]

const time = new VirtualTime()

/** viem has its own timers. */
const watchWithViem = (name: ChainName, url: string, { token }: Deployment) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const real = setTimeout
      mock.method(Date, "now", time.now)
      // Its waits between polls and retries become virtual, but not the timeouts of HTTP.
      mock.method(globalThis, "setTimeout", (wake: () => void, ms: number, ...rest: ReadonlyArray<unknown>) =>
        /viem.*utils.wait/.test(new Error("who waits").stack!) ? time.after(ms, wake) : real(wake, ms, ...rest),
      )
      const client = createPublicClient({ chain: name === "Ethereum" ? mainnet : arbitrum, transport: http(url) })
      return client.watchEvent({ address: token, event: parseAbiItem(TRANSFER), onLogs: () => {} })
    }),
    (unwatch) => Effect.sync(() => [unwatch(), mock.reset()]),
  )

/**
 * Waits until the first inspections of a watch and their repeats have ended.
 */
const settle = Effect.fnUntraced(function* (resources: Resources["Service"]) {
  const deadline = time.now() + DAY / 4
  while (time.now() < deadline) {
    const before = yield* resources.watches
    yield* Effect.sleep(RECHECK_MS + MINUTE)
    const times = before.flatMap(({ addresses }) => addresses.map(({ inspectedAt }) => inspectedAt))
    if (times.every((at) => at !== null) && isDeepStrictEqual(before, yield* resources.watches)) return
  }
  throw new Error("the watch has not settled in six hours")
})

const measure = Effect.fnUntraced(function* ([name, , watched]: Case, deployment: Deployment, plan: PlanName) {
  const { chain, url, meter } = yield* startNode(time, plan, name, deployment)
  if (watched === "viem") yield* watchWithViem(name, url, deployment)
  else {
    if (watched.firstNode)
      configureNetwork({ url: undefined, urls: [(yield* provide(time, watched.firstNode, chain)).url, url] })
    yield* settle(Context.get((yield* serve(time, url)).engine, Resources))
  }
  yield* Effect.sleep(WARM_UP_MS)
  meter.reset()
  meter.spent = 0
  yield* Effect.sleep(MEASURED_MS)
  return meter
}, Effect.scoped)

const perDay = (count: number) => (count * DAY) / MEASURED_MS
const rounded = (count: number) => Number(count.toPrecision(3)).toLocaleString("en")

const howLong = ({ max, days }: NonNullable<Plan["quota"]>, daily: number) => {
  const lasted = max / daily
  if (lasted >= days) return "all"
  return lasted < 2 ? `${Math.floor(lasted * 24)} h` : `${Math.floor(lasted)} days`
}

const chosen = <Name extends string>(all: ReadonlyArray<Name>) =>
  all.some((name) => process.argv.includes(name)) ? all.filter((name) => process.argv.includes(name)) : all
const [plans, chains, kinds] = [chosen(PRICED), chosen(Object.keys(PACES)), chosen(["watch", "viem"])]
const tables = chosen(["cost", "start", "refresh", "deposits"])
const row = (cells: ReadonlyArray<string>) => console.log(`| ${cells.join(" | ")} |`)

const report = Effect.fnUntraced(function* ([name, what, watched]: Case, deployment: Deployment) {
  const abi = join(yield* temporaryFolder, "Vault.json")
  writeFileSync(abi, JSON.stringify(VAULT_ABI))
  const options = watched !== "viem" && watched.hasAbis ? ["--abi", abi] : []
  const calls = [["watch", ...deployment.safes.map(({ address }) => address), ...deployment.vaults, ...options]]
  if (watched !== "viem") yield* setUp((yield* startNode(time, "alchemy", name, deployment)).url, calls)
  const results = yield* Effect.forEach(plans, (plan) => measure([name, what, watched], deployment, plan))
  const costs = results.map((meter, i) => {
    const daily = perDay(meter.spent)
    return `${rounded(daily / 1e6)} M: ${howLong(PLANS[plans[i]!].quota, daily)}`
  })
  const first = results[0]!
  const methods = [...first.counts].map(([method, count]) => `${method} ${rounded(perDay(count))}`)
  row([`${name}, ${what}`, ...costs, rounded(perDay(first.calls())), methods.join(", ")])
}, Effect.scoped)

const timeAndUnits = ({ ms, units }: Record<"ms" | "units", number>) => `${Math.round(ms / 1000)} s, ${rounded(units)}`

const reportStart = Effect.fnUntraced(function* ([name, what]: Case, deployment: Deployment) {
  const { running: expected } = yield* Effect.scoped(startWatch(time, UNLIMITED, name, deployment))
  for (const plan of plans) {
    const { running, ofCommand, inAll } = yield* Effect.scoped(
      startWatch(time, PLANS[plan], name, deployment, expected),
    )
    const methods = Array.from(inAll.calls, (count) => count.join(" ")).join(", ")
    const monitors = `${running.length} of ${expected.length}`
    row([`${name}, ${what}`, plan, timeAndUnits(inAll), timeAndUnits(ofCommand), monitors, methods])
  }
})

/** Each figure is the cost of ten minutes with its cause, less those of ten calm ones. */
const reportRefresh = Effect.fnUntraced(function* ([name, what]: Case, deployment: Deployment, fall: Scene) {
  let skipped = 0
  const ofChain = { now: () => time.now() - skipped, delayRequest: (ms: number) => time.delayRequest(ms) }
  const { chain, url, meter } = yield* startNode(ofChain, plans[0]!, name, deployment)
  yield* setUp(url, [])
  const { engine } = yield* serve(time, url)
  const resources = Context.get(engine, Resources)
  const network = (yield* resources.networks)[0]!.id
  const addresses = [...deployment.safes.map(({ address }) => address), ...deployment.vaults]
  yield* resources.putWatch({ id: "ours", addresses: addresses.map((address) => ({ network, address })) })
  yield* Effect.andThen(settle(resources), Effect.sleep(WARM_UP_MS))
  const costWith = Effect.fnUntraced(function* (cause: Effect.Effect<unknown>) {
    meter.reset()
    meter.spent = 0
    yield* Effect.andThen(cause, Effect.sleep(MEASURED_MS))
    return { calls: meter.calls(), units: meter.spent }
  })
  const calm = yield* costWith(Effect.void)
  const withFall = yield* costWith(Effect.sync(() => chain.play(fall)))
  // Only the server's clock skips a day, so there is nothing to catch up. A day's logs would take no more calls.
  time.suspend((skipped = DAY))
  const dueAt = time.now()
  const withDaily = yield* costWith(Effect.void)
  const inspected = (yield* resources.watches)[0]!.addresses.filter(({ inspectedAt }) => Number(inspectedAt) >= dueAt)
  if (inspected.length < addresses.length) throw new Error("not all addresses were inspected again")
  row([
    `${name}, ${what}`,
    `${rounded(perDay(calm.calls))} calls, ${rounded(perDay(calm.units))} units`,
    ...[withDaily, withFall].map(({ calls, units }) => `${calls - calm.calls} calls, ${units - calm.units} units`),
  ])
}, Effect.scoped)

/** A plan that refuses nothing, not even traces. */
const WITH_TRACES: Plan = { ...UNLIMITED, lacks: { ...UNLIMITED.lacks, methods: /^$/ } }

/** Counts the calls for deposits of one token and of ETH, with finalized blocks and the audit. */
const reportDeposits = Effect.fnUntraced(function* (deployment: Deployment) {
  const { url, meter } = yield* startNode(time, WITH_TRACES, "Ethereum", deployment)
  yield* setUp(url, [])
  const withoutSavings = { trust_logs: undefined, head_first: undefined, poll_interval_ms: undefined }
  configureNetwork({ ...withoutSavings, confirmations: "finalized", audit: "receipts" })
  const customer = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
  const selectors = {
    token: { kind: "event", address: [deployment.token], event: TRANSFER, args: { to: customer } },
    eth: { kind: "native_transfer", depth: "any", to: [customer] },
  }
  const monitors = Object.entries(selectors).map(([id, selector]) => ({ id, network: "ethereum", selector }))
  mkdirSync("my-seeds/monitors", { recursive: true })
  writeFileSync("my-seeds/monitors/deposits.json", JSON.stringify(monitors))
  yield* serve(time, url)
  // The network starts at the head, and its first block takes 13 minutes to be finalized.
  yield* Effect.sleep(20 * MINUTE)
  meter.reset()
  yield* Effect.sleep(MEASURED_MS)
  const blocks = MEASURED_MS / PACES.Ethereum.blockMs
  for (const [method, count] of meter.counts) row([method, (count / blocks).toFixed(1)])
}, Effect.scoped)

const inDeployment = async ([name, , watched]: Case, use: (deployment: Deployment) => Promise<unknown>) => {
  const node = await Anvil.start()
  try {
    const deployment = await deployContracts(node, name, watched === "viem" ? { safes: 0, vaults: 0 } : watched)
    await use({ ...deployment, traffic: new Traffic(LOGS_PER_BLOCK[name]) })
  } finally {
    await node.stop()
  }
}

const table = (title: string, columns: ReadonlyArray<string>) => {
  console.log(`\n${title}\n`)
  row(columns)
  row(columns.map(() => "---"))
}

const cases = CASES.filter(
  ([name, , watched]) => chains.includes(name) && kinds.includes(watched === "viem" ? "viem" : "watch"),
)
if (tables.includes("cost")) {
  table("cost: units a day, and how much of its period a free quota lasts", [
    "",
    ...plans,
    `calls a day at ${plans[0]}`,
    "by method",
  ])
  for (const one of cases) await inDeployment(one, (deployment) => time.run(report(one, deployment)))
}

if (tables.includes("start")) {
  table("start: time and units until all monitors run", ["", "plan", "in all", "the commands", "monitors", "calls"])
  for (const one of cases.filter(([, , watched]) => watched !== "viem" && !watched.hasAbis && !watched.firstNode))
    await inDeployment(one, (deployment) => time.run(reportStart(one, deployment)))
}

if (tables.includes("refresh")) {
  table(`refresh: the cost of a watch at ${plans[0]}`, [
    "",
    "a calm day",
    "the daily inspections",
    "a fall that is no alarm",
  ])
  for (const one of cases.filter(([name, , watched]) => name === "Ethereum" && watched !== "viem" && !watched.hasAbis))
    await inDeployment(one, async (deployment) => {
      const fall = await deployment.stage(
        call(deployment.vaults[0]!, "withdraw(uint256,address,address)", 100_000n * USD, ACCOUNT, ACCOUNT),
      )
      await time.run(reportRefresh(one, deployment, fall))
    })
}

if (tables.includes("deposits")) {
  table("deposits: one token and ETH on Ethereum", ["method", "calls per block"])
  await inDeployment(["Ethereum", "deposits", { safes: 0, vaults: 0 }], (deployment) =>
    time.run(reportDeposits(deployment)),
  )
}
