/* A planned change on its way from a Safe's queue through a timelock, as a chat and a pager see it. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, type Hex, pad, zeroAddress, zeroHash } from "viem"
import pagerduty from "../../../../../plugins/sinks/pagerduty/index.ts"
import { usd } from "../../../../support/constants.ts"
import control from "../../../../support/contracts/Control.json" with { type: "json" }
import published from "../../../../support/contracts/published.json" with { type: "json" }
import { startChat } from "../../../../support/destinations/chat.ts"
import { startPagerDuty } from "../../../../support/destinations/pagerduty.ts"
import { slackApp } from "../../../../support/destinations/slack.ts"
import { startSafeService } from "../../../../support/safe-service.ts"
import { callData, openZeppelin } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startQueueWatch } from "./queue-watch.ts"
import { DELAY } from "./queues.ts"
import { ALICE, batchOf, BOB, CAROL, KEY, OWNERS, proposalsIn, safeArtifact, THIEF } from "./safe/safe-watch.ts"

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"
const OPERATION = "address,uint256,bytes,bytes32,bytes32"

/** Watches a proxy and a treasury behind a timelock. A Safe schedules there, and in OpenZeppelin's so can a stolen key. */
const startPlan = Effect.fnUntraced(function* (kind: "OpenZeppelin" | "Compound" = "OpenZeppelin") {
  const service = yield* startSafeService(KEY)
  const pager = yield* startPagerDuty()
  const slack = yield* startChat(slackApp)
  const networkConfig = { safe_service: { url: service.url, api_key: KEY } }
  const harness = yield* startQueueWatch({ networkConfig, sinks: [pagerduty, slackApp.plugin] })
  const { chain, contracts, token, resources } = harness
  const { deploySafe, propose, execute } = proposalsIn(chain, service)
  const safe = yield* deploySafe(OWNERS, 2)
  const { timelock, proxy, admin, next } = yield* wait(async () => {
    const roles = [[safe, THIEF.address], [zeroAddress], zeroAddress]
    const types = "uint256, address[], address[], address"
    const owner = await (kind === "Compound"
      ? contracts.deploy(published.CompoundTimelock, "address, uint256", safe, BigInt(DELAY))
      : contracts.deploy(openZeppelin("TimelockController"), types, BigInt(DELAY), ...roles))
    const transparent = openZeppelin("TransparentUpgradeableProxy")
    const setUp = callData("write(bytes32,bytes32)", zeroHash, zeroHash)
    const first = await contracts.deploy(control.Writer)
    const address = await contracts.deploy(transparent, "address, address, bytes", first, owner, setUp)
    const proxyAdmin = await contracts.addressIn(address, ADMIN_SLOT)
    return { timelock: owner, proxy: address, admin: proxyAdmin, next: await contracts.deploy(control.Writer) }
  })
  yield* harness.mint(timelock, 1000)
  yield* resources().putSink({ id: "pager", module: "pagerduty", config: pager.config })
  yield* resources().putSink({ id: "slack", module: "slack", config: slack.config })
  yield* resources().putRoute({ id: "page", match: { severity: ["critical"] }, sinks: ["pager", "slack"] })
  const treasury = { address: timelock, presets: { "funds-leaving": { tokens: token } } }
  const watch = (presets: object = {}) =>
    harness.watchAddresses([{ address: proxy, name: "Vault" }, treasury], {
      "large-transfer": false,
      "large-mint": false,
      ...presets,
    })
  yield* watch()

  const eta = (yield* wait(() => chain.client.getBlock())).timestamp + BigInt(DELAY + 86_400)
  /** The inputs with which the timelock schedules and runs a call. */
  const stepsOf = (to: Address, data: Hex, salt: Hex = zeroHash) =>
    kind === "Compound"
      ? {
          schedule: callData("queueTransaction(address,uint256,string,bytes,uint256)", to, 0n, "", data, eta),
          run: callData("executeTransaction(address,uint256,string,bytes,uint256)", to, 0n, "", data, eta),
        }
      : {
          schedule: callData(`schedule(${OPERATION},uint256)`, to, 0n, data, zeroHash, salt, BigInt(DELAY)),
          run: callData(`execute(${OPERATION})`, to, 0n, data, zeroHash, salt),
        }
  return {
    ...harness,
    pager,
    slack,
    watch,
    execute,
    upgrade: (salt?: Hex) => stepsOf(admin, callData("upgradeAndCall(address,address,bytes)", proxy, next, "0x"), salt),
    pay: (to: Address, amount: number) => stepsOf(token, callData("transfer(address,uint256)", to, usd(amount))),
    ask: (data: Hex, nonce = 0n) =>
      Effect.map(propose(safe, { to: timelock, data, nonce }, [ALICE, BOB]), (proposal) =>
        Object.assign(proposal, { id: proposal.safeTxHash }),
      ),
    askAll: Effect.fnUntraced(function* (inputs: ReadonlyArray<Hex>, nonce: bigint) {
      const multiSend = yield* wait(() => contracts.deploy(safeArtifact("libraries/MultiSend")))
      const batch = batchOf(multiSend, ...inputs.map((data) => ({ to: timelock, data })))
      const proposal = yield* propose(safe, { ...batch, nonce }, [ALICE, BOB])
      return Object.assign(proposal, { id: proposal.safeTxHash })
    }),
    sendAs: (account: Address, data: Hex) => wait(() => contracts.transact({ account, to: timelock, data })),
    ofTimelock: () => harness.messages.filter(({ title }) => title.includes("Call scheduled in")),
    /** Waits until the pager has got this many incidents in all, of which `open` are open. */
    incidents: Effect.fnUntraced(function* (opened: number, open: number) {
      const triggered = () => pager.events.filter(({ event_action: action }) => action === "trigger")
      const count = () => new Set(triggered().map(({ dedup_key: key }) => key)).size
      yield* harness.sampled
      yield* harness.untilStill(
        "the pager has it",
        () => count() > opened || (count() === opened && pager.open.size === open),
      )
      assert.strictEqual(count(), opened, JSON.stringify(triggered()))
    }),
  }
})

it.live("a planned upgrade is one thread and one incident until it runs, also across a restart and a fork", () =>
  Effect.gen(function* () {
    const { ask, execute, upgrade, story, incidents, chain, slack, ...plan } = yield* startPlan()
    const proposal = yield* ask(upgrade().schedule)
    assert.match(yield* story(proposal, "critical"), /has not happened yet.*It would first wait in/)
    assert.match(plan.storyOf(proposal)[0]!.title, /^Would replace the code of Vault by 0x\S+: Proposal to /)
    yield* incidents(1, 1)

    const head = () => chain.client.getBlockNumber({ cacheTime: 0 })
    const shared = yield* wait(head)
    yield* execute(proposal)
    yield* plan.pass(30)
    yield* plan.untilStill("it is scheduled", () => plan.storyOf(proposal).length === 2)
    yield* wait(async () => chain.reorg(Number((await head()) - shared)))
    proposal.executed = false
    yield* story(proposal, "critical", "critical", "retracted")
    yield* incidents(1, 1)

    yield* plan.stop
    yield* execute(proposal)
    for (let sample = 0; sample < 6; sample++) yield* plan.pass(30)
    yield* plan.restart
    assert.match(
      yield* story(proposal, "critical", "critical", "retracted", "critical"),
      /now waits in Timelock \S+\. It would replace the code of Vault by \S+ It can run in 47 h.*Its id is 0x\w{64}, and it can be cancelled by Safe/,
    )
    yield* incidents(1, 1)

    yield* plan.pass(DELAY)
    const { transactionHash } = yield* plan.sendAs(CAROL.address, upgrade().run)
    yield* plan.expectPage(/Proxy of Vault changed/)
    const end = yield* story(proposal, "critical", "critical", "retracted", "critical", "resolved")
    assert.match(end, new RegExp(`was run\\..*in transaction ${transactionHash.slice(0, 6)}\\S+ were announced here`))
    yield* incidents(2, 1)
    assert.isEmpty(plan.ofTimelock())
    const steps = () => slack.messages.filter((message) => JSON.stringify(message).includes("New since the alert"))
    yield* plan.untilStill("Slack has the steps", () => steps().length >= 2)
    for (const { parent } of steps()) assert.strictEqual(parent, slack.messages[0]!.id)
  }),
)

it.live.each(["OpenZeppelin", "Compound"] as const)(
  "a Safe that also runs its upgrade in %s's timelock opens no further incident",
  (kind) =>
    Effect.gen(function* () {
      const { ask, execute, upgrade, story, incidents, ...plan } = yield* startPlan(kind)
      const proposal = yield* ask(upgrade().schedule)
      const run = yield* ask(upgrade().run, 1n)
      yield* story(proposal, "critical")
      assert.include(yield* story(run, "warning"), "only runs a call that was announced")
      yield* execute(proposal)
      assert.match(yield* story(proposal, "critical", "critical"), /can be cancelled by Safe/)
      yield* plan.pass(DELAY + 86_400)
      yield* incidents(1, 1)
      yield* execute(run)
      assert.include(yield* story(proposal, "critical", "critical", "resolved"), "were announced here")
      yield* incidents(2, 1)
      assert.isEmpty(plan.ofTimelock())
    }),
)

it.live("a proposal that runs two announced operations only warns, and their story ends as run", () =>
  Effect.gen(function* () {
    const { askAll, execute, upgrade, pay, story, incidents, sendAs, ...plan } = yield* startPlan()
    const payroll = pay(CAROL.address, 10)
    const proposal = yield* askAll([upgrade().schedule, payroll.schedule], 0n)
    yield* story(proposal, "critical")
    yield* execute(proposal)
    assert.include(yield* story(proposal, "critical", "critical"), "Its ids are")
    yield* story(yield* askAll([payroll.run, upgrade().run], 1n), "warning")

    yield* plan.pass(DELAY)
    yield* sendAs(CAROL.address, upgrade().run)
    yield* story(proposal, "critical", "critical", "critical")
    const id = plan.storyOf(proposal)[2]!.fields.find(({ name }) => name === "Id")!.value
    yield* sendAs(THIEF.address, callData("cancel(bytes32)", id))
    assert.match(yield* story(proposal, "critical", "critical", "critical", "resolved"), /was run\..*announced here/)
    yield* incidents(2, 1)
  }),
)

it.live("a thief's copy of a planned upgrade is a story of its own, and the timelock takes over from the Safe", () =>
  Effect.gen(function* () {
    const { ask, execute, upgrade, story, incidents, sendAs, ...plan } = yield* startPlan()
    const proposal = yield* ask(upgrade().schedule)
    yield* story(proposal, "critical")
    yield* execute(proposal)
    const { logs } = yield* sendAs(THIEF.address, upgrade(pad("0x1")).schedule)
    const copy = { id: logs[0]!.topics[1]! }
    assert.match(yield* story(copy, "critical"), /Sent by 0x90F7…b906/)
    yield* story(proposal, "critical", "critical")
    yield* incidents(2, 2)

    yield* plan.watch({ "safe-queued": false })
    yield* incidents(3, 2)
    assert.lengthOf(plan.ofTimelock(), 2)
  }),
)

it.live("payroll only warns on its way, but pages together with a payment that somebody else schedules", () =>
  Effect.gen(function* () {
    const { ask, execute, pay, story, incidents, sendAs, ...plan } = yield* startPlan()
    const proposal = yield* ask(pay(CAROL.address, 400).schedule)
    yield* story(proposal, "warning")
    yield* execute(proposal)
    yield* story(proposal, "warning", "warning")
    assert.match(plan.storyOf(proposal)[1]!.title, /^Would move 400 .*\(40 %\) from/)
    yield* incidents(0, 0)

    yield* sendAs(THIEF.address, pay(THIEF.address, 300).schedule)
    yield* plan.expectPage(/together with other calls that wait/)
    yield* incidents(1, 1)
  }),
)
