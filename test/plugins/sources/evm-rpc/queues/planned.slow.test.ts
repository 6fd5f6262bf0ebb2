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
import {
  ALICE,
  batchOf,
  BOB,
  byApproval,
  byKey,
  CAROL,
  KEY,
  OWNERS,
  proposalsIn,
  safeArtifact,
  THIEF,
} from "./safe/safe-watch.ts"

const ADMIN_SLOT = "0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103"
const OPERATION = "address,uint256,bytes,bytes32,bytes32"
const BATCH = "address[],uint256[],bytes[],bytes32,bytes32"

/**
 * Watches two proxies and a treasury behind a timelock. A Safe schedules there, and in OpenZeppelin's so can a stolen key.
 * Another Safe is among the owners of the first.
 */
const startPlan = Effect.fnUntraced(function* (kind: "OpenZeppelin" | "Compound" = "OpenZeppelin") {
  const service = yield* startSafeService(KEY)
  const pager = yield* startPagerDuty()
  const slack = yield* startChat(slackApp)
  const networkConfig = { safe_service: { url: service.url, api_key: KEY } }
  const harness = yield* startQueueWatch({ networkConfig, sinks: [pagerduty, slackApp.plugin] })
  const { chain, contracts, token, resources } = harness
  const { deploySafe, propose, execute } = proposalsIn(chain, service)
  const council = yield* deploySafe(OWNERS, 2)
  const safe = yield* deploySafe([...OWNERS, council], 2)
  const { timelock, vault, pool, next } = yield* wait(async () => {
    const roles = [[safe, THIEF.address], [zeroAddress], zeroAddress]
    const types = "uint256, address[], address[], address"
    const owner = await (kind === "Compound"
      ? contracts.deploy(published.CompoundTimelock, "address, uint256", safe, BigInt(DELAY))
      : contracts.deploy(openZeppelin("TimelockController"), types, BigInt(DELAY), ...roles))
    const transparent = openZeppelin("TransparentUpgradeableProxy")
    const setUp = callData("write(bytes32,bytes32)", zeroHash, zeroHash)
    const first = await contracts.deploy(control.Writer)
    const deployProxy = async () => {
      const address = await contracts.deploy(transparent, "address, address, bytes", first, owner, setUp)
      return { address, admin: await contracts.addressIn(address, ADMIN_SLOT) }
    }
    const proxies = { vault: await deployProxy(), pool: await deployProxy() }
    return { timelock: owner, ...proxies, next: await contracts.deploy(control.Writer) }
  })
  yield* harness.mint(timelock, 1000)
  yield* resources().putSink({ id: "pager", module: "pagerduty", config: pager.config })
  yield* resources().putSink({ id: "slack", module: "slack", config: slack.config })
  yield* resources().putRoute({ id: "page", match: { severity: ["critical"] }, sinks: ["pager", "slack"] })
  const treasury = { address: timelock, presets: { "funds-leaving": { tokens: token } } }
  const addresses = [{ address: vault.address, name: "Vault" }, { address: pool.address, name: "Pool" }, treasury]
  const watch = (presets: object = {}) =>
    harness.watchAddresses([...addresses, { address: council, name: "Council" }], {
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
  const upgradeOf = ({ address, admin }: typeof vault) =>
    [admin, callData("upgradeAndCall(address,address,bytes)", address, next, "0x")] as const
  const paymentOf = (to: Address, amount: number) =>
    [token, callData("transfer(address,uint256)", to, usd(amount))] as const
  return {
    ...harness,
    pager,
    slack,
    watch,
    execute,
    upgrade: (salt?: Hex) => stepsOf(...upgradeOf(vault), salt),
    pay: (to: Address, amount: number) => stepsOf(...paymentOf(to, amount)),
    stepsOf,
    council,
    upgrades: [upgradeOf(vault), upgradeOf(pool)],
    paymentOf,
    /** The inputs with which OpenZeppelin's timelock schedules and runs several calls as one operation. */
    batch: (calls: ReadonlyArray<readonly [Address, Hex]>) => {
      const operation = [
        calls.map(([to]) => to),
        calls.map(() => 0n),
        calls.map(([, data]) => data),
        zeroHash,
        zeroHash,
      ]
      return {
        schedule: callData(`scheduleBatch(${BATCH},uint256)`, ...operation, BigInt(DELAY)),
        run: callData(`executeBatch(${BATCH})`, ...operation),
      }
    },
    ask: (data: Hex, nonce = 0n, signers = [ALICE, BOB]) =>
      Effect.map(propose(safe, { to: timelock, data, nonce }, signers), (proposal) =>
        Object.assign(proposal, { id: proposal.safeTxHash }),
      ),
    askCouncil: (hash: Hex, signers = [ALICE, BOB]) =>
      Effect.map(propose(council, { to: safe, data: callData("approveHash(bytes32)", hash) }, signers), (proposal) =>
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
      // Time must go on, because Safe's service is read apart from the samples, and its news need a later one.
      yield* harness.until(`the pager has ${opened} incidents, of which ${open} are open`, () =>
        Effect.sync(() => count() > opened || (count() === opened && pager.open.size === open)),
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

it.live.each(["scheduled", "proposed"])("a harmful run of %s calls that each only warn pages", (stage) =>
  Effect.gen(function* () {
    const { ask, askAll, stepsOf, token, story, incidents, sendAs, ...plan } = yield* startPlan()
    const steps = [
      stepsOf(token, callData("approve(address,uint256)", THIEF.address, usd(900))),
      stepsOf(THIEF.address, callData("pull()")),
    ]
    for (const [i, { schedule }] of steps.entries())
      if (stage === "proposed") yield* ask(schedule, BigInt(i))
      else yield* story({ id: (yield* sendAs(THIEF.address, schedule)).logs[0]!.topics[1]! }, "warning")
    const proposal = yield* askAll(
      steps.map(({ run }) => run),
      2n,
    )
    if (stage === "scheduled") yield* story(proposal, "critical")
    yield* plan.expectPage(/would move 900 /)
    assert.notInclude(plan.storyOf(proposal).at(-1)!.text, "has its own alert")
    yield* incidents(1, 1)
  }),
)

it.live("the run of an announced payment does not count it twice, even after somebody else has run it", () =>
  Effect.gen(function* () {
    const { ask, execute, pay, story, incidents, ...plan } = yield* startPlan()
    const payment = pay(CAROL.address, 400)
    const proposal = yield* ask(payment.schedule)
    yield* story(proposal, "warning")
    const run = yield* ask(payment.run, 1n)
    assert.include(yield* story(run, "warning"), "only runs a call that was announced")
    yield* execute(proposal)
    yield* story(proposal, "warning", "warning")
    // No block lies between, so the run is judged again at the sample that first sees the lower balance.
    yield* wait(() => plan.chain.client.increaseTime({ seconds: DELAY }))
    yield* plan.sendAs(CAROL.address, payment.run)
    yield* story(proposal, "warning", "warning", "resolved")
    yield* plan.pass(300)
    yield* story(yield* ask(pay(BOB.address, 1).schedule, 2n), "warning")
    yield* story(run, "warning")
    yield* incidents(0, 0)
  }),
)

it.live("the run of a payment that a key has scheduled does not count it twice either", () =>
  Effect.gen(function* () {
    const { ask, pay, story, incidents, sendAs, ...plan } = yield* startPlan()
    const payment = pay(CAROL.address, 400)
    const { logs } = yield* sendAs(THIEF.address, payment.schedule)
    const operation = { id: logs[0]!.topics[1]! }
    yield* story(operation, "warning")
    const run = yield* ask(payment.run)
    assert.include(yield* story(run, "warning"), "only runs a call that was announced")
    // The Safe is listed before the timelock, whose last listing still has the payment.
    yield* wait(() => plan.chain.client.increaseTime({ seconds: DELAY }))
    yield* sendAs(CAROL.address, payment.run)
    yield* story(operation, "warning", "resolved")
    yield* incidents(0, 0)
    yield* story(run, "warning")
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

it.live("an owning Safe that signs first opens the incident of the proposal, and no other", () =>
  Effect.gen(function* () {
    const { ask, askCouncil, execute, upgrade, story, incidents, council, ...plan } = yield* startPlan()
    const proposal = yield* ask(upgrade().schedule, 0n, [])
    // An approval that is read before its proposal warns twice: of an unknown hash, and then of its content.
    yield* story(proposal, "warning")
    const approval = yield* askCouncil(proposal.safeTxHash, [])
    yield* story(approval, "warning")
    yield* incidents(0, 0)

    approval.confirmations.push(yield* byKey(ALICE, approval.safeTxHash))
    yield* incidents(1, 1)
    assert.match(
      yield* story(proposal, "warning", "critical"),
      /would replace the code of Vault.*no valid signature.*a signed proposal to Council approves it/,
    )
    yield* plan.stop
    yield* plan.restart

    approval.confirmations.push(yield* byKey(BOB, approval.safeTxHash))
    yield* story(approval, "warning", "warning")
    yield* execute(approval)
    yield* story(approval, "warning", "warning", "resolved")
    yield* incidents(1, 1)
    proposal.confirmations.push(byApproval(council), yield* byKey(ALICE, proposal.safeTxHash))
    yield* story(proposal, "warning", "critical", "critical")
    yield* execute(proposal)
    yield* story(proposal, "warning", "critical", "critical", "critical")
    yield* plan.pass(DELAY)
    yield* plan.sendAs(CAROL.address, upgrade().run)
    yield* incidents(2, 1)
  }),
)

it.live("a batch of upgrades tells each once, ends as no good news, and pages for each contract when it runs", () =>
  Effect.gen(function* () {
    const { ask, execute, batch, upgrades, paymentOf, story, storyOf, incidents, ...plan } = yield* startPlan()
    const steps = batch([...upgrades, paymentOf(CAROL.address, 6), paymentOf(BOB.address, 4)])
    const proposal = yield* ask(steps.schedule, 0n, [ALICE])
    const proposed = yield* story(proposal, "critical")
    proposal.confirmations.push(yield* byKey(BOB, proposal.safeTxHash))
    yield* story(proposal, "critical", "critical")
    yield* execute(proposal)
    const scheduled = yield* story(proposal, "critical", "critical", "critical")
    yield* plan.pass(DELAY)
    yield* plan.sendAs(CAROL.address, steps.run)
    const ended = yield* story(proposal, "critical", "critical", "critical", "resolved")
    const last = storyOf(proposal).at(-1)!

    assert.include(proposed, "once it has all signatures")
    assert.include(proposed, "It would first wait in Timelock")
    for (const text of [proposed, scheduled, ended]) {
      assert.match(text, /replace the code of Vault by/)
      assert.match(text, /replace the code of Pool by/)
      assert.match(text, /transfers 6 .*transfers 4 /)
      assert.notMatch(text, /upgrades|scheduleBatch/)
    }
    for (const { fields } of storyOf(proposal))
      assert.lengthOf(
        fields.filter(({ name }) => name === "New code"),
        1,
      )
    assert.isTrue(last.lapsed)
    assert.match(last.title, /^Was run to replace the code of /)
    assert.match(ended, /^Ended after .* was run\. Its expected effect was to replace the code of /)
    yield* incidents(3, 2)
    assert.notInclude(JSON.stringify(plan.slack.messages), "✅")
  }),
)

it.live("the title of a payroll has its count and total, and its run is good news", () =>
  Effect.gen(function* () {
    const { ask, batch, paymentOf, story, storyOf, sendAs, ...plan } = yield* startPlan()
    const payroll = (...amounts: ReadonlyArray<number>) =>
      batch(amounts.map((amount, i) => paymentOf(OWNERS[i]!, amount)))
    const small = yield* ask(payroll(1, 2, 3).schedule)
    const large = { id: (yield* sendAs(THIEF.address, payroll(50, 30).schedule)).logs[0]!.topics[1]! }
    yield* story(small, "warning")
    yield* story(large, "warning")
    assert.match(storyOf(small)[0]!.title, /^Makes 3 payments of 6 "unverified USD" in all: /)
    assert.match(storyOf(large)[0]!.title, /^Would take 80 .*\(8 %\) from .* in 2 payments: /)

    yield* plan.pass(DELAY)
    yield* sendAs(CAROL.address, payroll(50, 30).run)
    assert.match(yield* story(large, "warning", "resolved"), /^Resolved after /)
    assert.notProperty(storyOf(large)[1], "lapsed")
  }),
)
