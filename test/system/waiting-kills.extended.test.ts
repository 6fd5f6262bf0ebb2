import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, type Hex, toHex, zeroAddress, zeroHash } from "viem"
import { DELAY, deployTimelock } from "../plugins/sources/evm-rpc/queues/queues.ts"
import { BOB, KEY, proposalsIn, THIEF } from "../plugins/sources/evm-rpc/queues/safe/safe-watch.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import control from "../support/contracts/Control.json" with { type: "json" }
import governance from "../support/contracts/Governance.json" with { type: "json" }
import { startPagerDuty } from "../support/destinations/pagerduty.ts"
import { type Failpoint, news } from "../support/failpoints.ts"
import { graphqlData } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { temporaryFolder } from "../support/process.ts"
import { type Receiver, startReceiver } from "../support/receiver.ts"
import { startSafeService } from "../support/safe-service.ts"
import { callData, openZeppelin, StandardContracts } from "../support/standard-contracts.ts"
import { wait, waitFor, waitUntil } from "../support/wait.ts"
import { networkOf, QUIET } from "../support/watch-harness.ts"
import { arm, launchWithFailpoint } from "./failpoint-launch.ts"

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"

const STATE = "{ watches { addresses { summary } } monitors { id effectiveFrom { primary } } faults { text } }"

/**
 * What a receiver that deduplicates by delivery id has been told about a call, such as `critical retracted critical`. A
 * repeat must have the same bytes.
 */
const storyIn = ({ requests }: Receiver, id: string): string => {
  const kept = new Map<string, string>()
  for (const { headers, body } of requests) {
    assert.strictEqual(String(body), kept.get(headers["webhook-id"]!) ?? String(body))
    kept.set(headers["webhook-id"]!, String(body))
  }
  const bodies = Array.from(kept.values(), (body) => JSON.parse(body))
  const matches = new Set(bodies.flatMap((one) => (one.alert?.key === id ? one.id : [])))
  return bodies
    .filter((one) => matches.has(one.id ?? one.match_id))
    .map(({ type, alert }) =>
      type === "retracted" ? type : alert.status === "resolved" ? alert.status : (alert.severity ?? "warning"),
    )
    .join(" ")
}

/** A chain, Safe's service, and a `serve` process. A webhook gets all that its queues tell, and a pager what is critical. */
const startServedWatch = Effect.gen(function* () {
  const chain = yield* anvil()
  const [receiver, pager, service] = [yield* startReceiver(), yield* startPagerDuty(), yield* startSafeService(KEY)]
  const folder = yield* temporaryFolder
  const setting = { folder, variables: { DATABASE_URL: `sqlite:${join(folder, "rows.db")}` } }
  let server = yield* launchWithFailpoint(setting, null)

  const ask = (query: string, variables?: { input: object }) =>
    Effect.flatMap(
      Effect.suspend(() => server.url),
      (url) => wait(() => graphqlData(url, query, variables)),
    )
  const put = (kind: string, input: object) =>
    ask(`mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`, { input })

  /** Mines a block at which the queues are sampled. */
  const pass = wait(async () => {
    await chain.client.increaseTime({ seconds: 30 })
    await chain.mine(1)
    return Number(await chain.client.getBlockNumber())
  })
  const sample = Effect.gen(function* () {
    yield* waitForCheckpoint(yield* server.url, "n", yield* pass)
  })
  /** Lets the queues be sampled until a value passes the check. */
  const sampleUntil = <A>(what: string, look: Effect.Effect<A>, isRight: (value: A) => boolean) =>
    waitFor(what, Effect.andThen(Effect.delay(sample, 200), look), isRight)

  const storyOf = (id: string) => storyIn(receiver, id)

  /** Sets a failpoint, acts, and waits until the server has been killed there. */
  const killAt = Effect.fnUntraced(function* <A>(
    point: string,
    act: Effect.Effect<A>,
    meanwhile: Effect.Effect<unknown>,
  ) {
    const failpoint: Failpoint = { point, passing: 1, fate: "kill" }
    yield* arm(setting, server, failpoint)
    const result = yield* act
    const isReached = Effect.sync(() => server.output.stderr.includes(news.reached(failpoint)))
    yield* waitUntil(`the server comes to ${point}`, Effect.andThen(meanwhile, isReached))
    assert.strictEqual(yield* server.ended, "SIGKILL")
    return result
  })

  return {
    chain,
    contracts: new StandardContracts(chain),
    service,
    put,
    pass,
    sample,
    sampleUntil,
    storyOf,
    killAt,
    faults: Effect.map(ask(STATE), ({ faults }) => JSON.stringify(faults)),
    kill: Effect.suspend(() => server.kill),
    restart: Effect.gen(function* () {
      server = yield* launchWithFailpoint(setting, null)
      yield* server.url
    }),

    watch: Effect.fnUntraced(function* (address: Address, queues = 1) {
      const network = networkOf(chain.url)
      const config = { ...network.config, safe_service: { url: service.url, api_key: KEY } }
      yield* put("Network", { ...network, config })
      yield* put("Sink", { id: "hook", module: "webhook", config: { url: receiver.origin } })
      yield* put("Sink", { id: "pager", module: "pagerduty", config: pager.config })
      yield* put("Watch", { id: "w", addresses: [{ network: "n", address }], presets: QUIET })
      yield* waitFor("it is inspected", ask(STATE), ({ watches }) => watches[0].addresses[0].summary !== null)
      const ofQueues = ({ monitors }: any): Array<string> =>
        monitors.map(({ id }: any) => id).filter((id: string) => /(timelock-scheduled|safe-queued)$/.test(id))
      const shown = yield* sampleUntil(
        "all are in effect",
        ask(STATE),
        (state) => ofQueues(state).length >= queues && state.monitors.every((one: any) => one.effectiveFrom !== null),
      )
      const monitors = ofQueues(shown)
      yield* put("Route", { id: "all", match: { monitors }, sinks: ["hook"] })
      yield* put("Route", { id: "pages", match: { monitors, severity: ["CRITICAL"] }, sinks: ["pager"] })
      yield* sample
    }),

    /** Waits until a call has as many messages as its story has steps, and checks them. No block is mined meanwhile. */
    told: Effect.fnUntraced(function* (id: string, story: string) {
      const isLongEnough = (told: string) => told !== "" && told.split(" ").length >= story.split(" ").length
      const look = Effect.sync(() => storyOf(id))
      assert.strictEqual(yield* waitFor(`${id} has the story ${story}`, look, isLongEnough), story)
    }),

    /** Waits until the pager has had so many incidents, of which so many are still open. */
    incidents: (all: number, open: number) =>
      waitFor(
        `the pager has had ${all} incidents, and ${open} are open`,
        Effect.sync(() => [new Set(pager.events.map(({ dedup_key }) => dedup_key)).size, pager.open.size]),
        (counts) => counts[0] === all && counts[1] === open,
      ),
  }
})

/** The same with a watched exchange that a timelock owns. */
const startTimelockWatch = Effect.gen(function* () {
  const harness = yield* startServedWatch
  const queue = yield* wait(() => deployTimelock(harness.chain))
  const exchange = yield* wait(() => harness.contracts.deploy(governance.Exchange, "address", queue.address))
  yield* harness.watch(exchange)
  const schedule = (data: Hex) => wait(() => queue.schedule({ to: exchange, data }))
  /** Does something on the chain, and lets the queue be sampled after it. */
  const sampled = <A>(act: Effect.Effect<A>) => Effect.tap(act, harness.pass)
  // Decoding alone judges both calls, so a run ahead that is too slow on a busy machine changes no level.
  const [handover, fee] = [callData("transferOwnership(address)", THIEF.address), callData("setFee(uint256)", 1n)]
  return {
    ...harness,
    sampled,
    handover: schedule(handover),
    fee: schedule(fee),
    /** A monitor's messages are in order, so nothing is still due about earlier calls once a later one has been told. */
    settle: Effect.flatMap(sampled(schedule(fee)), ({ id }) => harness.told(id, "warning")),
  }
})

it.live("a timelock's calls are told once, wherever the server is killed between their block and their message", () =>
  Effect.gen(function* () {
    const { handover, fee, sampled, killAt, told, ...harness } = yield* startTimelockWatch
    const stories = new Map<string, string>()
    const expect = (id: string, story: string) => told(id, stories.set(id, story).get(id)!)

    yield* harness.kill
    const [harmful, harmless, gone] = [yield* handover, yield* fee, yield* fee]
    yield* sampled(wait(gone.cancel))
    yield* harness.restart
    yield* expect(harmful.id, "critical")
    yield* expect(harmless.id, "warning")
    yield* harness.settle
    yield* expect(gone.id, "warning resolved")

    // The block is committed first. The call is then judged in the background, and its match is committed late.
    const points = ["commitBatch:after", "commitLate:before", "commitLate:after", "deliver:before", "deliver:after"]
    for (const [i, point] of points.entries()) {
      yield* harness.incidents(1 + i, 1 + i)
      const call = yield* killAt(point, sampled(handover), Effect.void)
      yield* harness.restart
      yield* expect(call.id, "critical")
    }

    yield* killAt("deliver:before", sampled(wait(harmful.cancel)), Effect.void)
    yield* harness.restart
    yield* expect(harmful.id, "critical resolved")

    yield* harness.settle
    assert.deepStrictEqual(new Map(stories.keys().map((id) => [id, harness.storyOf(id)])), stories)
    yield* harness.incidents(1 + points.length, points.length)
  }),
)

it.live("a call that a fork takes away and brings back has one message that stands, despite kills", () =>
  Effect.gen(function* () {
    const { chain, handover, sampled, killAt, told, ...harness } = yield* startTimelockWatch
    const kept = yield* sampled(handover)
    yield* told(kept.id, "critical")
    const shared = Number(yield* wait(() => chain.client.getBlockNumber()))
    const call = yield* sampled(handover)
    yield* told(call.id, "critical")
    yield* harness.incidents(2, 2)
    const { transactions } = yield* wait(() =>
      chain.client.getBlock({ blockNumber: BigInt(shared + 1), includeTransactions: true }),
    )
    const { to, input } = transactions[0]!
    const bringBack = sampled(wait(() => harness.contracts.transact({ to: to!, data: input })))
    const takeAway = wait(async () => chain.reorg(Number(await chain.client.getBlockNumber()) - shared))

    yield* killAt("retract:before", takeAway, Effect.void)
    yield* harness.restart
    yield* told(call.id, "critical retracted")
    yield* harness.incidents(2, 1)
    yield* killAt("deliver:after", bringBack, Effect.void)
    yield* harness.restart
    yield* told(call.id, "critical retracted critical")
    yield* harness.incidents(3, 2)

    // Both happen while no server runs.
    yield* harness.kill
    yield* Effect.andThen(takeAway, bringBack)
    yield* harness.restart
    const story = "critical retracted critical retracted critical"
    yield* told(call.id, story)
    yield* harness.settle
    assert.deepStrictEqual([harness.storyOf(kept.id), harness.storyOf(call.id)], ["critical", story])
    yield* harness.incidents(4, 2)
  }),
)

it.live("a Safe's proposals are told once, despite kills and a service that fails meanwhile", () =>
  Effect.gen(function* () {
    const { chain, service, killAt, storyOf, ...harness } = yield* startServedWatch
    const { deploySafe, propose, execute } = proposalsIn(chain, service)
    const safe = yield* deploySafe([ACCOUNT, BOB.address], 1)
    yield* harness.watch(safe)
    let nonce = 0n
    const addOwner = Effect.suspend(() => {
      const data = callData("addOwnerWithThreshold(address,uint256)", toHex(100n + nonce, { size: 20 }), 1n)
      return propose(safe, { to: safe, data, nonce: nonce++ })
    })
    const told = ({ safeTxHash: id }: { readonly safeTxHash: string }, story: string) =>
      harness.sampleUntil(
        `${id} has the story ${story}`,
        Effect.sync(() => storyOf(id)),
        (one) => one === story,
      )
    const unavailable: typeof service.state.failure = (response) => response.writeHead(503).end()
    const sampling = Effect.delay(harness.pass, 500)

    // The message of a proposal that was seen needs the service no more.
    const first = yield* killAt("deliver:before", addOwner, sampling)
    service.state.failure = unavailable
    yield* harness.restart
    yield* told(first, "critical")

    service.state.failure = null
    const second = yield* killAt("deliver:after", addOwner, sampling)
    yield* harness.restart
    yield* told(second, "critical")

    yield* harness.kill
    service.state.failure = unavailable
    const third = yield* addOwner
    yield* harness.restart
    yield* harness.sampleUntil("the failure is a fault", harness.faults, (text) => text.includes("HTTP 503"))

    // The chain ends a proposal while neither the server nor the service runs.
    yield* harness.kill
    yield* execute(first)
    yield* harness.restart
    yield* told(first, "critical resolved")
    assert.strictEqual(storyOf(third.safeTxHash), "")

    service.state.failure = null
    yield* told(third, "critical")
    yield* harness.kill
    yield* harness.restart
    // A monitor's messages are in order, so nothing is still due about the others once this one has been told.
    const payment = yield* propose(safe, { to: BOB.address, nonce })
    yield* told(payment, "warning")
    const stories = [first, second, third].map(({ safeTxHash }) => storyOf(safeTxHash))
    assert.deepStrictEqual(stories, ["critical resolved", "critical", "critical"])
    yield* harness.incidents(3, 2)
  }),
)

it.live(
  "a planned upgrade from a Safe's queue through a timelock opens two incidents, despite a kill at each stage",
  () =>
    Effect.gen(function* () {
      const { chain, contracts, service, killAt, restart, told, incidents, ...harness } = yield* startServedWatch
      const { deploySafe, propose, execute } = proposalsIn(chain, service)
      const safe = yield* deploySafe([ACCOUNT, BOB.address], 1)
      const { timelock, proxy, operation } = yield* wait(async () => {
        const types = "uint256, address[], address[], address"
        const roles = [[safe], [zeroAddress], zeroAddress]
        const owner = await contracts.deploy(openZeppelin("TimelockController"), types, BigInt(DELAY), ...roles)
        const [first, next] = [await contracts.deploy(control.Writer), await contracts.deploy(control.Writer)]
        const transparent = openZeppelin("TransparentUpgradeableProxy")
        const setUp = callData("write(bytes32,bytes32)", zeroHash, zeroHash)
        const address = await contracts.deploy(transparent, "address, address, bytes", first, owner, setUp)
        const admin = await contracts.addressIn(address, ADMIN_SLOT)
        const upgrade = callData("upgradeAndCall(address,address,bytes)", address, next, "0x")
        return { timelock: owner, proxy: address, operation: [admin, 0n, upgrade, zeroHash, zeroHash] }
      })
      yield* harness.watch(proxy, 2)
      yield* harness.put("Route", { id: "pages", match: { severity: ["CRITICAL"] }, sinks: ["pager"] })
      const schedule = callData("schedule(address,uint256,bytes,bytes32,bytes32,uint256)", ...operation, BigInt(DELAY))
      const run = callData("execute(address,uint256,bytes,bytes32,bytes32)", ...operation)
      /** Makes a proposal, and waits until it has warned. */
      const ask = Effect.fnUntraced(function* (to: Address, data: Hex, nonce: bigint) {
        const asked = yield* propose(safe, { to, data, nonce })
        const story = Effect.sync(() => harness.storyOf(asked.safeTxHash))
        assert.strictEqual(yield* harness.sampleUntil("the proposal is told", story, Boolean), "warning")
        return asked
      })

      const sampling = Effect.delay(harness.pass, 500)
      const proposal = yield* killAt("deliver:after", propose(safe, { to: timelock, data: schedule }), sampling)
      yield* restart
      yield* told(proposal.safeTxHash, "critical")
      yield* incidents(1, 1)

      yield* killAt("commitLate:before", Effect.andThen(execute(proposal), harness.pass), Effect.void)
      yield* restart
      yield* told(proposal.safeTxHash, "critical critical")
      const running = yield* ask(timelock, run, 1n)
      yield* incidents(1, 1)

      yield* harness.kill
      yield* wait(() => chain.client.increaseTime({ seconds: DELAY }))
      yield* execute(running)
      yield* restart
      yield* ask(BOB.address, "0x", 2n)
      yield* told(proposal.safeTxHash, "critical critical resolved")
      yield* incidents(2, 1)

      yield* harness.kill
      yield* restart
      yield* ask(BOB.address, "0x", 3n)
      yield* incidents(2, 1)
    }),
)
