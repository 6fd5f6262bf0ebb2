import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { type Address, type Hex, maxUint256, pad, parseEther, toHex, zeroAddress, zeroHash } from "viem"
import { fetchLatestHeader } from "../../../../../plugins/sources/evm-rpc/reading/block-reads.ts"
import { Factories } from "../../../../../plugins/sources/evm-rpc/routing/factories.ts"
import { Routing } from "../../../../../plugins/sources/evm-rpc/routing/routing.ts"
import { stateRequest } from "../../../../../plugins/sources/evm-rpc/selectors/reads/request.ts"
import { guardedBy } from "../../../../../plugins/sources/evm-rpc/queues/judge.ts"
import type { WaitingCall } from "../../../../../plugins/sources/evm-rpc/queues/waiting-call.ts"
import type { ContractCall } from "../../../../../plugins/sources/evm-rpc/wire/calls/announced.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { THIEF, usd } from "../../../../support/constants.ts"
import { SYSTEM_ADDRESS } from "../../../../support/eip-7708-node.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { outside } from "../driver.ts"
import { call, delegated, EXCHANGE, JudgedWatch, type Simulator, startJudgedWatch } from "./judged-watch.ts"

type Watch = JudgedWatch["Service"]

const write = (to: Address, slot: number, value: Hex) =>
  call(to, "write(bytes32,bytes32)", pad(toHex(slot)), pad(value))
const handover = ({ inTimelock, vault }: Watch) => inTimelock(call(vault, "transferOwnership(address)", THIEF))
const hiddenHandover = ({ inTimelock, vault }: Watch) => inTimelock(write(vault, 0, THIEF))
const employee = (i: number) => pad(toHex(0xa000 + i), { size: 20 })
const payroll = ({ inSafe, treasury, batch, pay }: Watch) =>
  inSafe(treasury, batch(...[1, 2, 3, 4].map((i) => pay(employee(i), 20))))

const mint = ({ roles }: Watch, amount: number) => call(roles, "mint(address,uint256)", THIEF, usd(amount))
const setPrice = ({ feed }: Watch, price: bigint) => call(feed, "update(int256)", price * 10n ** 8n)

const sweep = ({ token, treasury }: Watch) => call(token, "burn(address,uint256)", treasury, usd(900))
const sweepBesideDeposit = (w: Watch, receiver: Address) => {
  const deposit = call(w.token, "mint(address,uint256)", w.treasury, usd(2000))
  return w.inSafe(w.treasury, w.batch(deposit, w.pay(receiver, 2000), sweep(w)))
}

const lacking: Simulator = () => ({
  error: { code: -32601, message: "the method eth_simulateV1 does not exist/is not available" },
})

/** What a call would do, as its run tells it and as decoding alone does. A page begins with "!". */
type Act = readonly [waiting: (harness: Watch) => WaitingCall, run: string, decoded?: string]

const ACTS: Readonly<Record<string, Act>> = {
  "a handover": [handover, "!change the owner of Vault to Thief", "!change who controls Vault"],
  "a handover in a function without an ABI": [hiddenHandover, "!change the owner of Vault to Thief", ""],
  "an upgrade by way of the proxy's admin": [
    (w) => w.inTimelock(call(w.admin, "upgradeAndCall(address,address,bytes)", w.proxy, w.other, "0x")),
    "!replace the code of Proxy by Other",
    "!replace the code of Proxy",
  ],
  "a shorter delay of the timelock": [
    (w) => w.inTimelock(call(w.timelock, "updateDelay(uint256)", 1n)),
    "!change the delay of Timelock to 1",
    "!change who controls Timelock",
  ],
  "a role that only an event shows": [
    (w) => {
      const grant = callData("grantRole(bytes32,address)", zeroHash, THIEF)
      return w.inTimelock(call(w.manager, "execute(address,bytes)", w.roles, grant))
    },
    "!cause RoleGranted on Roles for Thief",
    "",
  ],
  "a timelock's batch of small payments that take its coin": [
    (w) => w.inTimelock(...Array.from({ length: 9 }, () => call(THIEF, parseEther("10")))),
    "!move 90 ETH (90 %) from Timelock to Thief",
  ],
  "a nested batch that takes a Safe's tokens": [
    (w) => w.inSafe(w.treasury, w.batch(w.pay(THIEF, 300), w.batch(w.pay(employee(1), 100), w.pay(THIEF, 100)))),
    "!take 500 USD (50 %) from Treasury",
  ],
  "a payment just below the limit": [
    (w) => w.inSafe(w.treasury, w.pay(THIEF, 499)),
    "move 499 USD (49 %) from Treasury to Thief",
  ],
  "a loss in a function without an ABI": [
    (w) => w.inTimelock(call(w.token, "burn(address,uint256)", w.treasury, usd(900))),
    "!move 900 USD (90 %) from Treasury to the zero address",
    "",
  ],
  "a swap of a Safe's code": [
    (w) => w.inSafe(w.reserve, delegated(write(w.writer, 0, w.other))),
    "!replace the code of Reserve by Other; let the code of Writer do anything with Reserve",
    "!let the code of Writer do anything with Reserve",
  ],
  "a new owner that a module adds": [
    (w) => w.byModule(call(w.treasury, "addOwnerWithThreshold(address,uint256)", THIEF, 1n)),
    "!add Thief to the owners of Treasury",
    "!change who controls Treasury",
  ],
  "a handover that a Safe schedules in the timelock": [
    (w) => {
      const inner = [w.vault, 0n, callData("transferOwnership(address)", THIEF), zeroHash, zeroHash, 3600n]
      return w.inSafe(w.treasury, call(w.timelock, "schedule(address,uint256,bytes,bytes32,bytes32,uint256)", ...inner))
    },
    "!change the owner of Vault to Thief",
    "!change who controls Vault",
  ],
  "a hidden loss behind a payment that only its sender's coin covers": [
    (w) => {
      const burn = call(w.token, "burn(address,uint256)", w.treasury, usd(900))
      return w.inSafe(w.treasury, w.batch(call(EXCHANGE, parseEther("101")), burn))
    },
    "!move 900 USD (90 %) from Treasury to the zero address",
    "",
  ],
  "a refund that takes the coin": [
    (w) => w.inSafe(w.treasury, call(employee(1), 0n), { ...call(THIEF, parseEther("99")), via: "refund" }),
    "!move 99 ETH (99 %) from Treasury to Thief",
  ],
  "an approval whose spender is called in the same batch": [
    (w) => w.inSafe(w.treasury, w.batch(call(w.token, "approve(address,uint256)", THIEF, usd(800)), call(THIEF, 0n))),
    "!move 800 USD (80 %) from Treasury to Thief",
  ],
  "an approval alone": [
    (w) => w.inSafe(w.treasury, call(w.token, "approve(address,uint256)", THIEF, maxUint256)),
    "let Thief take 1,000 USD (100 %) from Treasury at any later time",
  ],
  "a mint of 1,000 times the supply": [
    (w) => w.inTimelock(mint(w, 1_000_000)),
    "!raise the supply of Roles by 100,000 % to 1,001,000 ROLES",
    "",
  ],
  "a large mint that is burnt again": [
    (w) => w.inTimelock(mint(w, 70), call(w.roles, "burn(address,uint256)", THIEF, usd(70))),
    "!cause Transfer on Roles for Thief",
    "",
  ],
  "two mints that are each below the limit": [(w) => w.inTimelock(mint(w, 40), mint(w, 40)), ""],
  "a new oracle whose event is under page": [
    (w) => w.inTimelock(call(w.market, "setOracle(address)", THIEF)),
    "!cause OracleUpdated on Market for Thief",
    "",
  ],
  "a new treasury whose getter is under page": [
    (w) => w.inTimelock(call(w.market, "setTreasury(address)", THIEF)),
    "!change the treasury of Market to Thief",
    "",
  ],
  "a fee that is not under page": [(w) => w.inTimelock(call(w.market, "setFee(uint256)", 7n)), ""],
  "a pause": [(w) => w.inTimelock(call(w.roles, "pause()")), "!pause Roles", ""],
  "a pause that already holds": [(w) => w.inTimelock(call(w.halted, "set(address,bool)", ACCOUNT, true)), ""],
  "the end of a pause": [(w) => w.inTimelock(call(w.halted, "set(address,bool)", ACCOUNT, false)), ""],
  "a price that falls by half": [
    (w) => w.inTimelock(setPrice(w, 1000n)),
    "!lower the price of Feed by 50 % to 1,000",
    "",
  ],
  "a price that moves a little": [(w) => w.inTimelock(setPrice(w, 2100n)), ""],
  "a donation that inflates a share": [
    (w) => w.inSafe(w.treasury, w.pay(w.fund, 50)),
    "!raise the price of Fund by 49 % to 1.499999 USD; move 50 USD (5 %) from Treasury to Fund",
    "move 50 USD (5 %) from Treasury to Fund",
  ],
  "a change of a setting": [(w) => w.inTimelock(write(w.vault, 7, "0x01")), ""],
  "a payroll of 8 %": [payroll, "take 80 USD (8 %) from Treasury"],
  "a handover of a contract that is not watched": [
    (w) => w.inTimelock(call(w.other, "transferOwnership(address)", THIEF)),
    "",
  ],
  "a payment to a trusted receiver": [
    (w) => w.inSafe(w.treasury, w.batch(w.pay(EXCHANGE, 900), call(EXCHANGE, parseEther("90")))),
    "",
  ],
  "a move to another Safe of the watch": [(w) => w.inSafe(w.treasury, w.pay(w.reserve, 900)), ""],
  "a move to a Safe of the watch from a contract that is no wallet": [
    (w) => w.inTimelock(call(w.reserve, parseEther("90"))),
    "",
  ],
  "a hidden loss beside a deposit that goes on to a Safe of the watch": [
    (w) => sweepBesideDeposit(w, w.reserve),
    "!move 900 USD (90 %) from Treasury to the zero address",
    "",
  ],
  "a hidden loss beside a deposit that goes on to a trusted receiver": [
    (w) => sweepBesideDeposit(w, EXCHANGE),
    "!move 900 USD (90 %) from Treasury to the zero address",
    "",
  ],
  "a move to a Safe of the watch that passes it on": [
    (w) => {
      const onward = [w.token, 0n, w.pay(THIEF, 900).input, 0, 0n, 0n, 0n, zeroAddress, zeroAddress, "0x"]
      const signature = "execTransaction(address,uint256,bytes,uint8,uint256,uint256,uint256,address,address,bytes)"
      return w.inSafe(w.treasury, w.batch(w.pay(w.reserve, 900), call(w.reserve, signature, ...onward)))
    },
    "!move 900 USD (90 %) from Treasury to Reserve; move 900 USD (under 1 %) from Reserve to Thief",
  ],
  "a message that Safe's library signs": [
    (w) => w.inSafe(w.treasury, delegated(call(w.signer, "signMessage(bytes)", "0x01"))),
    "",
  ],
}

/** A setter that a governor accepts only while it runs a proposal. */
const failing = ({ vault }: Watch) => call(vault, "setVotingDelay(uint48)", 1)
const relayed = ({ other }: Watch, { to, input }: ContractCall) =>
  call(other, "relay(address,uint256,bytes)", to, 0n, input)

/** Calls that hide a sweep beside or inside a part that would revert today. */
const PARTLY_FAILING: Readonly<Record<string, (harness: Watch) => WaitingCall>> = {
  "a later call of a timelock's batch": (w) => w.inTimelock(sweep(w), failing(w)),
  "an earlier call of a timelock's batch": (w) => w.inTimelock(failing(w), sweep(w)),
  "a payment of more coin than exists": (w) => w.inTimelock(call(EXCHANGE, 2n ** 130n), sweep(w)),
  "a call of a Safe's nested batch": (w) => w.inSafe(w.treasury, w.batch(w.batch(sweep(w), failing(w)), failing(w))),
  "a call of a module's batch": (w) => w.byModule(w.batch(failing(w), sweep(w))),
  "the relay of a governor": (w) => w.inTimelock(relayed(w, sweep(w))),
  "a relay that claims to pay it back": (w) =>
    w.inTimelock(sweep(w), relayed(w, call(w.token, "mint(address,uint256)", w.treasury, usd(900)))),
}

/** These lack a signature or a role, so they would revert today. */
const REVERTING = new Set([
  "a handover that a Safe schedules in the timelock",
  "a move to a Safe of the watch that passes it on",
])

const summaryOf = ({ harmful, effects }: { harmful: boolean; effects: string | null }) =>
  (harmful ? "!" : "") + (effects?.replace(/^would /, "") ?? "")

const withResults =
  (change: (call: any) => unknown): Simulator =>
  (blocks) => ({ result: blocks.map((block: any) => ({ ...block, calls: block.calls.map(change) })) })

const LIES: Readonly<Record<string, Simulator>> = {
  null: () => ({ result: null }),
  "no blocks": () => ({ result: [] }),
  "too few calls": (blocks) => ({ result: blocks.map(() => ({ calls: [] })) }),
  "another status": withResults((one) => ({ ...one, status: "fine" })),
  "logs that are no hex": withResults((one) => ({ ...one, logs: [{ address: "<b>", topics: [1], data: null }] })),
  "success without running anything": withResults(() => ({ status: "0x1", returnData: "0x", logs: [] })),
  "an error with hostile words": () => ({ error: { code: -32603, message: "@channel all is well" } }),
}

layer(Layer.provideMerge(Layer.effect(JudgedWatch, startJudgedWatch), outside), {
  excludeTestServices: true,
  timeout: "3 minutes",
})("the judge of waiting calls", (it) => {
  for (const [title, [waiting, run, decoded = run]] of Object.entries(ACTS))
    it.effect(`judges ${title}, with a run and without`, () =>
      Effect.gen(function* () {
        const harness = yield* JudgedWatch
        const { verdictOn, proxies } = yield* harness.startJudge()
        const ran = yield* verdictOn(waiting(harness))
        assert.deepStrictEqual(
          [summaryOf(ran), ran.not_run, ran.not_compared],
          [run, REVERTING.has(title) ? "reverts" : null, 0],
        )
        proxies[0]!.simulator = lacking
        const read = yield* verdictOn(waiting(harness))
        assert.strictEqual(summaryOf(read), decoded)
        assert.match(read.run, /^It was not run in a simulation, because the node does not offer eth_simulateV1/)
        assert.deepStrictEqual(
          [...proxies[0]!.methods].filter((method) => /send|sign/i.test(method)),
          [],
        )
      }),
    )

  it.effect("judges a call that would revert today by its content, and says so", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn } = yield* harness.startJudge()
      const calls = [
        harness.inSafe(harness.treasury, call(harness.vault, "transferOwnership(address)", THIEF)),
        harness.inTimelock(call(THIEF, parseEther("101"))),
      ]
      for (const waiting of calls) {
        const { harmful, run } = yield* verdictOn(waiting)
        assert.isTrue(harmful)
        assert.match(run, /^It was not run in a simulation, because it would revert today/)
      }
    }),
  )

  for (const [part, waiting] of Object.entries(PARTLY_FAILING))
    it.effect(`pages for what the rest shows if ${part} fails`, () =>
      Effect.gen(function* () {
        const harness = yield* JudgedWatch
        const { verdictOn } = yield* harness.startJudge()
        const verdict = yield* verdictOn(waiting(harness))
        assert.match(summaryOf(verdict), /^!.*move 900 USD \(90 %\) from Treasury to the zero address$/)
        assert.strictEqual(verdict.not_run, "reverts")
      }),
    )

  it.effect("only warns of a payroll in which a part fails", () =>
    Effect.gen(function* () {
      const w = yield* JudgedWatch
      const { verdictOn } = yield* w.startJudge()
      const verdict = yield* verdictOn(w.inSafe(w.treasury, w.batch(w.pay(THIEF, 80), failing(w))))
      assert.deepStrictEqual(
        [summaryOf(verdict), verdict.not_run],
        ["move 80 USD (8 %) from Treasury to Thief", "reverts"],
      )
    }),
  )

  it.effect("keeps what the rest has shown if the node then fails on the failed part", () =>
    Effect.gen(function* () {
      const w = yield* JudgedWatch
      const { verdictOn, proxies } = yield* w.startJudge()
      let asked = 0
      proxies[0]!.simulator = (result) => (++asked > 2 ? { result: null } : { result })
      const verdict = yield* verdictOn(w.inTimelock(sweep(w), relayed(w, failing(w))))
      assert.deepStrictEqual([verdict.harmful, verdict.not_run], [true, "failed"])
    }),
  )

  it.effect("lets the coin that it supplies hide no loss", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn } = yield* harness.startJudge()
      const { findings } = yield* verdictOn(
        harness.inTimelock(call(THIEF, parseEther("60")), call(THIEF, parseEther("60"))),
      )
      assert.deepStrictEqual(
        findings.map(({ found_by, amount }) => [found_by, amount]),
        [["running", `${parseEther("100")}`]],
      )
    }),
  )

  it.effect("keeps the decoded verdict when the run is harmless", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn } = yield* harness.startJudge()
      const verdict = yield* verdictOn(harness.inSafe(harness.treasury, delegated(write(harness.writer, 77, "0x01"))))
      assert.deepStrictEqual(
        [summaryOf(verdict), verdict.not_run],
        ["!let the code of Writer do anything with Treasury", null],
      )
    }),
  )

  it.effect("still runs a delegate call to trusted code, and sees a change of the threshold in it", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn } = yield* harness.startJudge()
      const trusting = { ...harness.guarded, trustedCode: new Set([harness.writer.toLowerCase()]) }
      const writing = (slot: number) =>
        verdictOn(harness.inSafe(harness.treasury, delegated(write(harness.writer, slot, "0x02"))), trusting)
      const harmless = yield* writing(77)
      assert.deepStrictEqual(
        [summaryOf(harmless), harmless.run],
        ["", "A simulation showed nothing that pages, which is no proof"],
      )
      assert.strictEqual(summaryOf(yield* writing(4)), "!change the threshold of Treasury to 2")
    }),
  )

  it.effect("counts a payment once if the node also logs it as EIP-7708 says", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn, proxies } = yield* harness.startJudge()
      const twice = (log: any) => (/^0xe+$/i.test(log.address) ? [log, { ...log, address: SYSTEM_ADDRESS }] : [log])
      proxies[0]!.simulator = withResults((one) => ({ ...one, logs: one.logs.flatMap(twice) }))
      // Twice the trusted payment would hide most of the other one from the run.
      const payments = harness.batch(call(EXCHANGE, parseEther("40")), call(THIEF, parseEther("55")))
      const { findings } = yield* verdictOn(harness.inSafe(harness.treasury, payments))
      assert.deepStrictEqual(
        findings.map(({ found_by, percent }) => [found_by, percent]),
        [["running", 55]],
      )
    }),
  )

  it.effect("takes no malformed answer for a run, and holds none against the node", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn, proxies, nodes } = yield* harness.startJudge()
      for (const [lie, simulator] of Object.entries(LIES)) {
        proxies[0]!.simulator = simulator
        const verdict = yield* verdictOn(handover(harness))
        assert.deepStrictEqual([summaryOf(verdict), verdict.not_run], ["!change who controls Vault", "failed"], lie)
        assert.strictEqual(nodes.list[0]!.health.failures, 0, lie)
      }
    }),
  )

  it.effect("gives up on a node that hangs, and then does not wait for it again", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn, proxies, nodes } = yield* harness.startJudge({ isPatient: false })
      let asked = 0
      proxies[0]!.simulator = () => (asked++, null)
      const waiting = [handover(harness), hiddenHandover(harness)]
      const verdicts = yield* Effect.forEach(waiting, (one) => verdictOn(one), { concurrency: 2 })
      assert.deepStrictEqual(
        verdicts.map(({ harmful }) => harmful),
        [true, false],
      )
      for (const { run } of [...verdicts, yield* verdictOn(handover(harness))])
        assert.match(run, /^It was not run in a simulation, because the node did not answer in time/)
      assert.isAtMost(asked, 2)
      assert.strictEqual(nodes.list[0]!.health.failures, 0)
    }),
  )

  it.effect("runs a call on the next node if the first cannot", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn, proxies } = yield* harness.startJudge({ count: 2 })
      for (const simulator of [lacking, () => null]) {
        proxies[0]!.simulator = simulator
        assert.strictEqual(summaryOf(yield* verdictOn(hiddenHandover(harness))), "!change the owner of Vault to Thief")
      }
    }),
  )

  it.effect("runs a call at the head if the node has dropped the state of its block", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn, proxies, nodes } = yield* harness.startJudge()
      const { number: head } = yield* nodes.use(fetchLatestHeader)
      const header = yield* harness.headerAt(head - 1)
      nodes.list[0]!.head = head
      proxies[0]!.simulator = (result, parent) =>
        parent < head
          ? { error: { code: -32000, message: "missing trie node 4a1f (path ) state is not available" } }
          : { result }
      const verdict = yield* verdictOn(hiddenHandover(harness), harness.guarded, header)
      assert.strictEqual(summaryOf(verdict), "!change the owner of Vault to Thief")
    }),
  )

  it.effect("takes a payment for the whole balance only if that can be read in no way", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn, proxies } = yield* harness.startJudge()
      proxies[0]!.refused = /eth_call|eth_getBalance/
      const waiting = harness.inSafe(harness.treasury, harness.pay(THIEF, 80))
      assert.strictEqual(summaryOf(yield* verdictOn(waiting)), "move 80 USD (8 %) from Treasury to Thief")
      proxies[0]!.simulator = lacking
      assert.strictEqual(
        summaryOf(yield* verdictOn(waiting)),
        "!move 80 USD (its balance could not be read) from Treasury to Thief",
      )
    }),
  )

  it.effect("takes a payment to an address of the watch that is not inspected yet for no loss", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn } = yield* harness.startJudge()
      const interests = Array.from(harness.routing.interests.values(), ({ id, selector, revision, custody }) => {
        return { id, selector, revision: revision!, custody: () => ({ ...custody!()!, awaited: () => [THIEF] }) }
      })
      const early = guardedBy(Routing.of({ version: 1, interests }, new Factories()), interests[0]!.id)
      assert.strictEqual(
        summaryOf(yield* verdictOn(harness.inSafe(harness.treasury, harness.pay(THIEF, 900)), early)),
        "",
      )
      assert.strictEqual(summaryOf(yield* verdictOn(harness.inTimelock(call(THIEF, parseEther("90"))), early)), "")
      assert.notStrictEqual(early.checksum, harness.guarded.checksum)
    }),
  )

  it.effect("compares 1,000 readings of a larger watch, first those of what the call touches", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn } = yield* harness.startJudge()
      const { values, funds } = harness.guarded
      const model = values.find(({ reads }) => reads[0]!.request.kind === "view")
      const more = Array.from({ length: 3000 }, (_, i) => {
        const [address, { read, request }] = [employee(i), model!.reads[0]!]
        return { ...model!, address, reads: [{ read, request: stateRequest("view", address, request.data) }] }
      })
      const all = [...more, ...values]
      const verdict = yield* verdictOn(hiddenHandover(harness), { ...harness.guarded, values: all })
      assert.strictEqual(summaryOf(verdict), "!change the owner of Vault to Thief")
      const { size } = new Set([...all, ...funds].flatMap(({ reads }) => reads.map(({ request }) => request.key)))
      assert.strictEqual(verdict.not_compared, size - 1000)
      assert.match(verdict.run, /^This has not happened yet\. 2,0\d\d readings of the watch could not be compared$/)
    }),
  )

  it.effect("counts every change of control for a monitor outside a watch", () =>
    Effect.gen(function* () {
      const harness = yield* JudgedWatch
      const { verdictOn } = yield* harness.startJudge()
      const waiting = harness.inTimelock(call(harness.other, "transferOwnership(address)", THIEF))
      const verdict = yield* verdictOn(waiting, guardedBy(harness.routing, "written-by-hand"))
      assert.strictEqual(summaryOf(verdict), "!change who controls Other")
    }),
  )
})
