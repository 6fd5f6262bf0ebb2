import { expect, it, onTestFinished } from "vitest"
import { pad, toEventSelector, toHex } from "viem"
import { Action, Blockwatcher, functionSink, layerSqlite, type SinkEvent } from "blockwatcher"
import { evmEvent, evmNativeTransfer } from "blockwatcher/plugins/evm-rpc"
import httpJson from "blockwatcher/plugins/http-json"
import { startTest } from "blockwatcher/testing"
import payments from "../../../examples/chain-source/payments.ts"
import { Anvil } from "../../support/anvil.ts"
import { waitUntilAsync } from "../../support/wait.ts"
import { ALICE, BOB, deposits, holder, network, programWith, TOKEN, TRANSFERS } from "./support.ts"

it("an event reaches each monitor that selects it, and no other", async () => {
  const renamed = "event Transfer(address indexed src, address indexed dst, uint256 wad)"
  const approval = "event Approval(address indexed from, address indexed to, uint256 value)"
  const own = holder(deposits)
  const same = holder(evmEvent({ ...TRANSFERS, id: "renamed", event: [approval, renamed] }))
  const others = [
    evmEvent({ ...TRANSFERS, id: "to-bob", event: renamed, args: { dst: BOB } }),
    evmEvent({ ...TRANSFERS, id: "listed", args: { to: { list: "empty" } } }),
    evmEvent({ ...TRANSFERS, id: "large", predicate: "args.value > 5" }),
    evmEvent({ ...TRANSFERS, id: "other-token", address: BOB }),
    evmEvent({ ...TRANSFERS, id: "approvals", event: approval }),
    evmEvent({
      ...TRANSFERS,
      id: "nfts",
      event: "event Transfer(address indexed from, address indexed to, uint256 indexed id)",
    }),
    evmNativeTransfer({ id: "coins", depth: "any", network: "eth", to: ALICE }),
  ].map((monitor) => holder<unknown>(monitor))
  const sinks = [own, same, ...others].map(({ sink }) => sink)
  await using app = await startTest(programWith({ sinks, lists: [{ id: "empty", values: [] }] }))
  await app.chain.emit(deposits, { args: { value: 5n } }, { args: { to: TOKEN, value: 1n } })
  expect(own.events()).toMatchObject([{ args: { to: ALICE, value: 5n } }])
  const { transaction, block } = own.events()[0]!
  expect(same.events()).toMatchObject([{ args: { dst: ALICE, wad: 5n }, transaction, block }, { args: { dst: TOKEN } }])
  expect(others.flatMap(({ events }) => events())).toEqual([])
})

it("a sample reaches no monitor that reads other values", async () => {
  const monitors = ["price", "supply"].map((id) => ({
    id,
    network: "api",
    selector: { fields: { [id]: { path: id, type: "int" } } },
    sinks: [],
  }))
  const networks = [{ id: "api", module: "http-json", config: { url: "env:NOT_SET" } }]
  await using app = await startTest({ plugins: [httpJson], resources: { networks, monitors } })
  await app.chain.emit("price", { fields: { price: 3 } })
  expect((await app.feed.matches({ first: 10 })).items).toHaveLength(1)
})

it("a dropped event is mined again as the same transaction in another block", async () => {
  const { sink, events } = holder(deposits)
  await using app = await startTest(programWith({ sinks: [sink] }))
  await app.chain.emit(deposits, { args: { value: 1n } })
  await app.chain.emit(deposits, { args: { value: 5n } })
  const [kept, first] = events()
  const dropped = await app.chain.reorganise()
  expect(events()).toEqual([kept])
  await app.chain.include(dropped)
  expect(events()).toMatchObject([kept, { args: first!.args, transaction: first!.transaction, block: { number: 3 } }])
  expect(new Set([first!, ...events()].map(({ block }) => block.hash)).size).toBe(3)
  expect(first!.transaction!.hash).not.toBe(kept!.transaction!.hash)
})

it("networks, sinks and actions each wait for their own confirmations, on their own chain", async () => {
  const onBase = evmEvent({ ...TRANSFERS, id: "base-deposits", network: "base" })
  const [deep, base] = [holder(deposits, { confirmations: 2000 }), holder(onBase)]
  let applied = 0
  const credit = Action.whileStanding({
    on: deposits,
    confirmations: "finalized",
    apply: () => applied++,
    revert: () => {},
  })
  const networks = [network(), network({ chain_id: 8453, confirmations: "safe" }, "base"), network({}, "idle")]
  await using app = await startTest({ ...programWith({ networks, sinks: [deep.sink, base.sink] }), actions: [credit] })
  const counts = () => [deep.events().length, base.events().length, applied]
  await app.chain.emit(deposits)
  await app.chainOf("base").emit(onBase)
  await app.chain.mine(1999)
  await app.chainOf("eth").markSafe()
  expect(counts()).toEqual([0, 0, 0])
  await app.chain.mine()
  await app.chainOf("base").markSafe()
  expect(counts()).toEqual([1, 1, 0])
  await app.chainOf("eth").finalize()
  await app.chainOf("base").reorganise(2001)
  expect(counts()).toEqual([1, 0, 1])
  await expect(app.chain.reorganise()).rejects.toThrow("network eth cannot lose 1 block")
})

it("a change of a list counts from the next block, or with `since` for the past", async () => {
  const listed = evmEvent({ ...TRANSFERS, id: "listed", args: { to: { list: "customers" } } })
  const { sink, events } = holder(listed, { aggregate: { windowMs: 3_600_000 }, buffer: "DURABLE" })
  const since = new Date(Date.now() - 60_000)
  await using app = await startTest(programWith({ sinks: [sink], lists: [{ id: "customers", values: [] }] }))
  await expect(app.chain.emit(listed)).rejects.toThrow('must be in the list "customers", which is empty')
  await app.chain.emit(listed, { args: { to: ALICE, value: 1n } }, { args: { to: BOB, value: 2n } })
  await app.resources.changeList("customers", { add: [ALICE] })
  await app.chain.emit(listed, { args: { value: 3n } })
  expect(events().map(({ args }) => args.value)).toEqual([3n])
  await app.resources.changeList("customers", { add: [BOB], since })
  await app.settled()
  expect(events().map(({ args }) => args.value)).toEqual([3n, 2n])
})

it("a network that is added or resumed during a test reads its chain", async () => {
  await using app = await startTest(programWith({ networks: [] }))
  await app.resources.putNetwork(network())
  await app.resources.putMonitor({ ...deposits, sinks: [] })
  await app.chain.emit(deposits)
  await app.resources.pauseNetwork("eth")
  await app.chain.emit(deposits)
  expect((await app.feed.matches({ first: 10 })).items).toHaveLength(1)
  await app.resources.resumeNetwork("eth")
  await app.settled()
  expect((await app.feed.matches({ first: 10 })).items).toHaveLength(2)
})

it("a user's own source is driven through its testEvents", async () => {
  const plugin: typeof payments = {
    ...payments,
    testEvents: {
      defaults: ({ interest }) => ({ fields: { to: interest.selector.to } }),
      miss: ({ to }, { interest }) => (to === interest.selector.to ? null : "it pays somebody else"),
    },
  }
  const got: Array<SinkEvent> = []
  await using app = await startTest({
    plugins: [plugin],
    resources: {
      networks: [{ id: "own", module: "payments", config: { chain: "main", urls: ["env:NOT_SET"] } }],
      monitors: ["alice", "bob"].map((to) => ({ id: to, network: "own", selector: { to }, sinks: ["all"] })),
      sinks: [{ id: "all", deliver: async (event: SinkEvent) => got.push(event) }],
    },
  })
  await app.chain.emit("alice", { amount: 5n })
  await app.chain.reorganise()
  expect(got).toMatchObject([
    { type: "match", monitor: "alice", event: { to: "alice", amount: "5" } },
    { type: "retracted" },
  ])
})

it("a wrong step says what is wrong, and mines nothing", async () => {
  const { sink, events } = holder(deposits)
  await using app = await startTest(programWith({ sinks: [sink] }))
  // @ts-expect-error The field is misspelt.
  await expect(app.chain.emit(deposits, {}, { args: { valeu: 5n } })).rejects.toThrow("args.valeu: is not a field")
  await expect(app.chain.emit("deposit")).rejects.toThrow('no monitor "deposit" runs on eth')
  await expect(app.chainOf("btc").mine()).rejects.toThrow('no network "btc"; it has eth')
  await expect(app.chain.mine(1.5)).rejects.toThrow("not 1.5")
  await expect(app.chain.reorganise(0)).rejects.toThrow("not 0")
  await expect(app.chain.reorganise(1)).rejects.toThrow("only 0 blocks are mined")
  expect(events()).toEqual([])
})

it("one story gives the same deliveries in the kit and on anvil", async () => {
  const anvil = await Anvil.start()
  onTestFinished(() => anvil.stop())
  const token = await anvil.deployEmitter()
  const on = evmEvent({ ...TRANSFERS, id: "deposits", address: token, args: { to: ALICE } })
  const optionsFor = (log: Array<string>) => {
    const texts = new Map<string, string>()
    const sink = functionSink({
      id: "seen",
      on,
      deliver: async (event) => {
        if (event.type === "digest") throw new Error("the sink asked for no digests")
        if (event.type === "match") {
          const { args, block, log: place, address } = event.event
          texts.set(event.id, `${args.value} of ${address} from ${args.from} at ${block.number}:${place.index}`)
        }
        log.push(`${event.type} ${texts.get(event.type === "match" ? event.id : event.match_id)}`)
      },
    })
    const credit = Action.whileStanding({
      on,
      confirmations: 3,
      apply: ({ event }) => log.push(`apply ${event.payload.args.value}`),
      revert: ({ event }) => log.push(`revert ${event.payload.args.value}`),
    })
    const config = { chain_id: 31337, urls: [anvil.url], start: 0, confirmations: 1, poll_interval_ms: 50 }
    return {
      ...programWith({ networks: [network(config)], sinks: [sink] }),
      actions: [credit],
      storage: layerSqlite({ path: ":memory:" }),
    }
  }
  const [inKit, onAnvil]: [Array<string>, Array<string>] = [[], []]
  await using app = await startTest(optionsFor(inKit))
  onTestFinished((await Blockwatcher.start(optionsFor(onAnvil))).stop)
  // On anvil, the first block has deployed the token.
  await app.chain.mine()

  const onBoth = async (...steps: ReadonlyArray<Promise<unknown>>) => {
    await Promise.all(steps)
    await waitUntilAsync("anvil's deliveries have come", () => onAnvil.length >= inKit.length)
    expect(onAnvil.toSorted()).toEqual(inKit.toSorted())
  }
  const topic = toEventSelector(TRANSFERS.event)
  const pay = (value: bigint) =>
    onBoth(
      app.chain.emit(on, ...[TOKEN, ALICE].map((to) => ({ args: { from: BOB, to, value } }))),
      anvil.emit(
        token,
        ([TOKEN, ALICE] as const).map((to) => ({ topics: [topic, pad(BOB), pad(to)], data: pad(toHex(value)) })),
      ),
    )
  const mine = (count: number) => onBoth(app.chain.mine(count), anvil.mine(count))
  const reorganise = (depth: number) => onBoth(app.chain.reorganise(depth), anvil.reorg(depth))
  await pay(1n)
  await pay(2n)
  await mine(2)
  await pay(3n)
  await reorganise(4)
  await pay(4n)
  await mine(1)
  await reorganise(2)
  await pay(5n)
  await mine(3)
  expect(
    inKit
      .map((line) => line.split(" of ")[0])
      .toSorted()
      .join(),
  ).toBe("apply 1,apply 2,apply 5,match 1,match 2,match 4,match 5,retracted 2,retracted 4,revert 2")
})
