import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, parseEther } from "viem"
import type { RpcCall } from "../../../server/devnet/simulated/fault.ts"
import { DAY, HOUR, THIEF, usd, WALLET, WETH } from "../../support/constants.ts"
import incidents from "../../support/contracts/Incidents.json" with { type: "json" }
import { callData } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { startCustody } from "./custody.ts"

const MOVE = "move(address,address,uint256,uint256)"
const RUN = "run((address,uint256,bytes)[])"

const leavingA = (levels: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(levels).map(([symbol, level]) => [`${symbol} is leaving A`, level]))

it.live("only what provably stays in a watched wallet has not left", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, contracts, ledger, expectAlarms } = custody
    const pool = yield* wait(() => contracts.deploy(incidents.Puppet))
    const vault = yield* wait(() => contracts.deploy("Vault", "address", custody.token))
    const [kept, onward, back, rest, beside] = yield* Effect.forEach(
      ["KEPT", "ONWARD", "BACK", "REST", "BESIDE"],
      (one) => ledger(one),
    )
    const [through, part, masked] = yield* Effect.forEach(["THROUGH", "PART", "MASKED"], (one) => ledger(one, 100_000))
    const [deposit, forged, fee, pooled, vaulted] = yield* Effect.forEach(
      ["DEPOSIT", "FORGED", "FEE", "POOLED", "VAULTED"],
      (one) => ledger(one),
    )
    const unwatched = yield* ledger("UNWATCHED", 0)
    yield* wait(async () => {
      await contracts.transact({
        account: WALLET,
        to: onward!.token,
        data: callData("mint(address,uint256)", WALLET, usd(10)),
      })
      await pooled!.mint(pool, 10)
      await vaulted!.mint(vault, 10)
    })
    yield* custody.declare([a, b, WALLET as Address, pool, vault].map((address) => ({ address })))

    yield* custody.atOnce(async () => {
      for (const { move } of [kept!, onward!, back!, rest!, part!, masked!, unwatched]) await move(a, b, 900)
      await onward!.move(b, WALLET, 900)
      await back!.move(b, a, 500)
      const hops = [callData(MOVE, a, b, usd(900), usd(900)), callData(MOVE, b, THIEF, usd(900), usd(900))]
      await contracts.send(
        pool,
        RUN,
        hops.map((data) => [through!.token, 0n, data]),
      )
      await beside!.move(a, b, 600)
      await beside!.move(a, THIEF, 300)
      await deposit!.move(a, THIEF, 900)
      await deposit!.mint(b, 900)
      await forged!.move(a, b, 900, 0)
      await forged!.mint(b, 900)
      await fee!.move(a, b, 900, 600)
      await pooled!.move(a, pool, 900)
      await vaulted!.move(a, vault, 900)
    })
    const first = leavingA({
      THROUGH: "critical",
      BESIDE: "warning",
      DEPOSIT: "critical",
      FORGED: "critical",
      FEE: "warning",
      POOLED: "critical",
      VAULTED: "critical",
      UNWATCHED: "critical",
    })
    yield* expectAlarms(first)
    assert.match(
      custody.textOf("BESIDE is leaving A"),
      /fell 30 % .*not counting 600 BESIDE.*; 300 BESIDE went to 0x90F7…b906/,
    )

    yield* custody.atOnce(async () => {
      await rest!.move(a, THIEF, 100)
      await part!.move(b, THIEF, 400)
      await masked!.move(b, THIEF, 900)
      await masked!.mint(b, 900)
    })
    const second = { ...first, ...leavingA({ REST: "critical", PART: "warning", MASKED: "critical" }) }
    yield* expectAlarms(second)

    // After the window, the funds are B's own.
    yield* custody.pass(2 * HOUR)
    yield* custody.sampled
    yield* wait(() => kept!.move(b, THIEF, 900))
    yield* expectAlarms({ ...second, "KEPT is leaving B": "critical" })
  }),
)

describe.each([undefined, "alchemy"] as const)("the coin, on the plan %s", (plan) => {
  it.live("stays when it is moved, wrapped and unwrapped, and leaves when it is passed on", () =>
    Effect.gen(function* () {
      const custody = yield* startCustody(plan)
      const { a, b, chain, contracts, expectAlarms } = custody
      yield* custody.installWeth
      yield* wait(() => chain.client.setBalance({ address: a, value: parseEther("100") }))
      yield* wait(() => chain.client.setBalance({ address: b, value: parseEther("10000") }))
      yield* custody.declare([{ address: a, presets: { "funds-leaving": { tokens: WETH } } }, { address: b }])

      yield* wait(() => contracts.execute(a, WETH, callData("deposit()"), parseEther("90")))
      yield* expectAlarms({})
      yield* wait(() => contracts.execute(a, WETH, callData("withdraw(uint256)", parseEther("90"))))
      yield* expectAlarms({})
      yield* wait(() => contracts.execute(a, b, "0x", parseEther("90")))
      yield* expectAlarms({})

      yield* wait(() => contracts.execute(b, THIEF, "0x", parseEther("90")))
      yield* expectAlarms({ "ETH is leaving A": "critical", "WETH is leaving A": "critical" })
    }),
  )

  it.live("has left if a contract pays B as much in the block of the theft", () =>
    Effect.gen(function* () {
      const custody = yield* startCustody(plan)
      const { b, chain, contracts } = custody
      const [pool, other] = yield* Effect.forEach([0, 1], () => wait(() => contracts.deploy(incidents.Puppet)))
      for (const address of [pool!, other!])
        yield* wait(() => chain.client.setBalance({ address, value: parseEther("100") }))
      custody.names[pool!] = "Pool"
      yield* custody.declare([{ address: pool! }, { address: b }])
      const pay = (to: string) => callData(RUN, [[to, parseEther("90"), "0x"]])
      yield* wait(() =>
        contracts.send(other!, RUN, [
          [pool, 0n, pay(THIEF)],
          [other, 0n, pay(b)],
        ]),
      )
      yield* custody.expectAlarms({ "ETH is leaving Pool": "critical" })
    }),
  )
})

it.live("a wallet cannot keep the same coins for two senders", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, chain, contracts } = custody
    for (const address of [a, b]) yield* wait(() => chain.client.setBalance({ address, value: parseEther("100") }))
    yield* custody.declare([{ address: a }, { address: b }, { address: WALLET }])
    yield* custody.atOnce(async () => {
      await contracts.execute(a, WALLET, "0x", parseEther("90"))
      await chain.mine(4)
      await contracts.execute(b, WALLET, "0x", parseEther("90"))
      await contracts.transact({ account: WALLET, to: THIEF, value: parseEther("90") })
    })
    yield* custody.expectAlarms({ "ETH is leaving A": "critical", "ETH is leaving B": "critical" })
  }),
)

it.live("a receiver keeps nothing unless its monitor runs, and a change of the watch closes no alert", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, ledger, node, expectAlarms, declare } = custody
    const [off, removed, unread, failing, slow] = yield* Effect.forEach(
      ["OFF", "REMOVED", "UNREAD", "FAILING", "SLOW"],
      (one) => ledger(one),
    )
    yield* declare([{ address: a }, { address: b, presets: { "funds-leaving": false } }])
    yield* wait(() => off!.move(a, b, 900))
    yield* wait(() => slow!.move(a, THIEF, 150))
    const alarms = leavingA({ OFF: "critical" })
    yield* expectAlarms(alarms)

    yield* declare([{ address: a }, { address: b }])
    yield* waitFor("B is watched", custody.monitorsOf(b), (all) => all.some(({ id }) => id.includes("funds-leaving")))
    yield* custody.sampled
    yield* wait(() => removed!.move(a, b, 900))
    yield* expectAlarms(alarms)

    // A filter with the receiver too asks for one known log, with which the reads of other tokens test the node.
    const asksWhatWasSent = ({ method, params }: RpcCall) =>
      method === "eth_getLogs" &&
      params[0].address?.[0] === unread!.token.toLowerCase() &&
      params[0].topics.length === 2
    node.fateOf = (request) => ([JSON.parse(request)].flat().some(asksWhatWasSent) ? "fail" : "answer")
    yield* wait(() => unread!.move(a, b, 900))
    yield* custody.told(/^critical: UNREAD is leaving A/)
    node.fateOf = () => "answer"

    yield* wait(() => custody.contracts.send(failing!.token, "freeze(address)", b))
    yield* wait(() => failing!.move(a, b, 900))
    Object.assign(alarms, leavingA({ UNREAD: "critical", FAILING: "critical" }))
    yield* expectAlarms(alarms)

    yield* declare([{ address: a }])
    yield* wait(() => slow!.move(a, THIEF, 150))
    yield* expectAlarms({ ...alarms, ...leavingA({ REMOVED: "critical", SLOW: "warning" }) })
    assert.deepStrictEqual(custody.levelsOf("OFF is leaving A"), ["critical"])
  }),
)

it.live("neither a gap nor small steps hide what is passed on", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, ledger } = custody
    const [gap, drain, saved] = yield* Effect.forEach(["GAP", "DRAIN", "SAVED"], (one) => ledger(one, 100_000))
    yield* custody.declare([{ address: a }, { address: b }])
    yield* wait(() => gap!.move(a, b, 900))
    yield* custody.expectAlarms({})
    yield* custody.stop
    yield* custody.pass(3 * HOUR)
    yield* custody.pass(3 * HOUR)
    yield* custody.restart
    yield* custody.sampled
    for (const amount of [180, 140, 120, 100]) {
      yield* wait(() => drain!.move(a, b, amount))
      yield* wait(() => saved!.move(a, b, amount))
      yield* custody.sampled
      yield* wait(() => drain!.move(b, THIEF, amount))
      yield* custody.sampled
      yield* custody.pass(HOUR + 60)
      yield* custody.sampled
    }
    yield* custody.expectAlarms(leavingA({ DRAIN: "critical" }))

    yield* wait(() => gap!.move(a, b, 90))
    yield* custody.sampled
    yield* custody.stop
    // No sample lies between the theft and the end of the gap.
    yield* wait(async () => {
      await custody.chain.client.increaseTime({ seconds: 3 * HOUR })
      await gap!.move(b, THIEF, 90)
    })
    yield* custody.restart
    yield* custody.expectAlarms(leavingA({ DRAIN: "critical", GAP: "critical" }))
  }),
)

it.live("a message says what came back, and a forged token does not pass for a genuine one", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, chain, contracts, ledger } = custody
    yield* custody.installWeth
    const [sold, stolen, cashed] = yield* Effect.forEach(["SOLD", "STOLEN", "CASHED"], (one) => ledger(one))
    const pool = yield* wait(() => contracts.deploy(incidents.Puppet))
    const forged = yield* wait(() => contracts.deploy(incidents.Asset, "string, uint8", "WETH", 18))
    yield* wait(() => chain.client.setBalance({ address: pool, value: parseEther("2") }))
    yield* custody.declare([{ address: a }, { address: b }])
    const mint = callData("mint(address,uint256)", a, parseEther("2"))
    const swap = ({ token }: { readonly token: Address }, back: ReadonlyArray<unknown>) =>
      wait(() => contracts.send(pool, RUN, [[token, 0n, callData(MOVE, a, pool, usd(900), usd(900))], back]))
    yield* swap(sold!, [WETH, 0n, mint])
    yield* swap(stolen!, [forged, 0n, mint])
    yield* swap(cashed!, [a, parseEther("2"), "0x"])
    yield* custody.expectAlarms(leavingA({ SOLD: "critical", STOLEN: "critical", CASHED: "critical" }))
    assert.include(custody.textOf("SOLD is leaving A"), "In that transaction, 2 WETH came back.")
    assert.include(custody.textOf("CASHED is leaving A"), "In that transaction, 2 ETH came back.")
    assert.match(
      custody.textOf("STOLEN is leaving A"),
      /logs that 2 unverified WETH \(token 0x\S+\) came back, which may be worthless/,
    )
  }),
)

it.live("neither a wallet of another watch nor a contract that has become a Safe keeps funds", () =>
  Effect.gen(function* () {
    const custody = yield* startCustody()
    const { a, b, contracts, ledger } = custody
    const pool = yield* wait(() => contracts.deploy(incidents.Puppet))
    const [other, posing] = yield* Effect.forEach(["OTHER", "POSING"], (one) => ledger(one))
    yield* wait(() => posing!.mint(pool, 10))
    yield* custody.declare([{ address: a }, { address: pool }])
    yield* custody.resources().putWatch({ id: "x", addresses: [{ network: "n", address: b }] })
    yield* wait(() => contracts.safeAt(pool))
    yield* custody.pass(2 * DAY)
    yield* custody.until("both are known as Safes", () =>
      Effect.map(custody.resources().watches, (all) =>
        all.every(({ addresses }) => addresses.every(({ summary }) => summary?.includes("is a Safe"))),
      ),
    )
    yield* custody.sampled
    yield* wait(() => other!.move(a, b, 900))
    yield* wait(() => posing!.move(a, pool, 900))
    yield* custody.expectAlarms(leavingA({ OTHER: "critical", POSING: "critical" }))
  }),
)
