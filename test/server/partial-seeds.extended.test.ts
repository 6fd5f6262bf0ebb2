import { rmSync } from "node:fs"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, FileSystem, Layer, Record } from "effect"
import { MAX_DEFINITION_BYTES } from "../../core/model/resource.ts"
import log from "../../plugins/sinks/log/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { followSeeds, readSeeds } from "../../server/seeds.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { messagesAt } from "../support/resetting-receiver.ts"
import { databaseFile, resourcesOf, startRuntime } from "../support/runtime.ts"
import { waitUntil } from "../support/wait.ts"

type Files = Readonly<Record<string, string>>

const network = (confirmations?: number) =>
  JSON.stringify({ id: "net", module: "evm-rpc", config: { chain_id: 1, url: "NODE", confirmations } })
const ledger = (confirmations?: number) => JSON.stringify({ id: "ledger", module: "log", config: {}, confirmations })
const monitor = (id: string, enabled = true) =>
  JSON.stringify({ id, network: "net", selector: { kind: "block" }, sinks: ["ledger"], enabled })
const tooLarge = (text: string) => text.padEnd(MAX_DEFINITION_BYTES + 1)

const SLIP = { "monitors/draft.yaml": "id: [" }
const AT_NETWORK = { "networks/net.json": network(12), "sinks/ledger.yaml": ledger() }
const IN_JSON = { "networks/net.json": network(12), "sinks/ledger.json": ledger() }

/** Starts with some files, and returns how a later start with others ends, with the definitions before and after that. */
const deploy = Effect.fnUntraced(function* (first: Files, second: Files, slip: Files = SLIP) {
  const directory = yield* temporaryFolder
  const { url } = yield* simulatedNode(new SimulatedChain().mine(20))
  const runtime = yield* startRuntime({ plugins: [evmRpc, log], startAfter: Effect.never })
  const startWith = Effect.fnUntraced(function* (files: Files) {
    rmSync(directory, { recursive: true })
    yield* writeFiles(
      directory,
      Record.map(files, (text) => text.replace("NODE", url)),
    )
    yield* Effect.provide(followSeeds(directory), Layer.merge(NodeServices.layer, Layer.succeedContext(runtime)))
  }, Effect.scoped)
  const { exportSeeds } = resourcesOf(runtime)
  const before = yield* Effect.andThen(startWith(first), exportSeeds)
  const refusal = yield* Effect.match(startWith({ ...second, ...slip }), {
    onFailure: ({ message }) => message,
    onSuccess: () => null,
  })
  return { refusal, before, after: yield* exportSeeds }
})

type Deployments = Readonly<Record<string, readonly [first: Files, second: Files, slip?: Files]>>

const HALVES: Deployments = {
  "a wait moves to a sink in YAML": [AT_NETWORK, { "networks/net.json": network(0), "sinks/ledger.yaml": ledger(12) }],
  "that sink's file has a slip too": [AT_NETWORK, { "networks/net.json": network(0), "sinks/ledger.yaml": "id: [" }],
  "that sink's file is new, and has a slip": [
    IN_JSON,
    { "networks/net.json": network(0), "sinks/new.yaml": "id: [ledger\nconfirmations: 12" },
  ],
  "that sink's old file is left": [
    IN_JSON,
    { ...IN_JSON, "networks/net.json": network(0), "sinks/ledger.yaml": ledger(12) },
  ],
  "a wait returns to the default of a network in YAML": [
    { "networks/net.yaml": network(0), "sinks/ledger.json": ledger(12) },
    { "networks/net.yaml": network(), "sinks/ledger.json": ledger() },
  ],
  "a new network feeds a sink that gets its wait in YAML": [
    { "sinks/ledger.yaml": ledger() },
    { "networks/net.json": network(0), "monitors/m.json": monitor("m"), "sinks/ledger.yaml": ledger(12) },
  ],
  "that sink's file cannot be read": [
    { "sinks/ledger.yaml": ledger() },
    { "networks/net.json": network(0), "monitors/m.json": monitor("m"), "sinks/ledger.yaml": tooLarge(ledger(12)) },
  ],
  "a new file that cannot be read may hold the wait": [
    IN_JSON,
    { "networks/net.json": network(0), "sinks/new.yaml": tooLarge(ledger(12)) },
  ],
  "a monitor gives way to one in YAML": [
    { ...IN_JSON, "monitors/m.json": monitor("m") },
    { ...IN_JSON, "monitors/m.json": monitor("m", false), "monitors/next.yaml": monitor("next") },
  ],
}

const [A, B, C] = ["1", "2", "3"].map((digit) => `0x${digit.repeat(40)}`)
const tokens = (address: unknown, more: object = {}): Files => ({
  ...IN_JSON,
  "monitors/first.json": JSON.stringify({
    id: "first",
    network: "net",
    selector: {
      kind: "event",
      address,
      event: "event Transfer(address indexed from, address indexed to, uint256 value)",
    },
    sinks: ["ledger"],
    ...more,
  }),
})
const BOTH = tokens([A, B])
const listed = (...values: Array<unknown>): Files => ({
  ...tokens({ list: "tokens" }),
  "lists/tokens.json": JSON.stringify({ id: "tokens", values }),
})
const watched = (...all: Array<unknown>): Files => ({
  ...IN_JSON,
  "watches/w.json": JSON.stringify({ id: "w", addresses: all.map((address) => ({ network: "net", address })) }),
})
const routed = (match: object, labels = { team: "a" }): Files => ({
  ...tokens(A, { sinks: [], labels }),
  "routes/r.json": JSON.stringify({ id: "r", match, sinks: ["ledger"] }),
})
const TEAM = { labels: { team: "a" } }
const SINK_SLIP = { "sinks/draft.yaml": "id: [" }

const NARROWED: Deployments = {
  "a monitor loses a token": [BOTH, tokens(A)],
  "the broken file has none of our keys": [BOTH, tokens(A), { "monitors/draft.yaml": "[" }],
  "a monitor of every token names some": [tokens(undefined), BOTH],
  "a monitor gets a predicate": [BOTH, tokens([A, B], { predicate: "args.value > 5" })],
  "a monitor loses its sink": [BOTH, tokens([A, B], { sinks: [] })],
  "a monitor is disabled": [BOTH, tokens([A, B], { enabled: false })],
  "a monitor leaves its route": [routed(TEAM), routed(TEAM, { team: "b" })],
  "a route leaves its monitor": [routed(TEAM), routed({ severity: ["critical"] })],
  "a list loses a token": [listed(A, B), listed(A)],
  "a token moves to another list": [
    listed(A, B),
    { ...listed(A), "lists/next.yaml": `id: next\nvalues: [${B}]` },
    SINK_SLIP,
  ],
  "a token moves to a valid monitor": [BOTH, { ...tokens(A), "monitors/next.yaml": monitor("next") }, SINK_SLIP],
  "an address moves to a broken watch": [watched(A, B), watched(A), { "watches/draft.yaml": "id: next\naddresses: [" }],
}

const HARMLESS: Deployments = {
  "a monitor gains a token": [BOTH, tokens([C, B, A])],
  "a monitor gains a second token": [tokens(A), BOTH],
  "a monitor loses its predicate": [tokens(A, { predicate: "args.value > 5" }), tokens(A)],
  "a monitor gets a title and a severity": [BOTH, tokens([A, B], { title: "Paid", severity: "info" })],
  "a list gains a token beside a new monitor": [listed(A), { ...listed(A, B), "monitors/m.json": monitor("m") }],
  "a watch gains an address": [watched(A), watched(A, B)],
  "a monitor loses a token beside the draft of a sink": [BOTH, { ...tokens(A), "monitors/empty.yaml": "" }, SINK_SLIP],
}

it.live("seeds that are replaced while they are read are not mixed", () =>
  Effect.gen(function* () {
    const directory = yield* temporaryFolder
    yield* writeFiles(directory, { "networks/net.json": network(0), "sinks/ledger.json": ledger(12) })
    const real = yield* FileSystem.FileSystem
    const replaceOnce = yield* Effect.cached(writeFiles(directory, IN_JSON))
    const readFile = (path: string) => Effect.tap(real.readFile(path), replaceOnce)
    const files = yield* readSeeds(directory).pipe(
      Effect.provideService(FileSystem.FileSystem, { ...real, readFile }),
      Effect.provideContext(yield* startRuntime({ plugins: [] })),
    )
    assert.deepStrictEqual(Object.fromEntries(files.map(({ path, text }) => [path, text])), IN_JSON)
  }).pipe(Effect.provide(NodeServices.layer)),
)

it.live("every payment arrives if a token moves to a broken file, which is mended after a restart", () =>
  Effect.gen(function* () {
    const [directory, path, receiver] = [yield* temporaryFolder, yield* databaseFile, yield* startReceiver()]
    const chain = new SimulatedChain()
    const { url } = yield* simulatedNode(chain)
    const pay = (blocks: number) => chain.mine(blocks, (block) => [1, 2].map((token) => transfer(token, 3, 4, block)))
    const paid = () => messagesAt(receiver.requests, "/ledger").filter(({ type }) => type === "match").length
    const monitorOf = (id: string, ...held: Array<number>) => {
      const selector = { kind: "event", address: held.map((token) => addressOf(token)), event: TRANSFER }
      return JSON.stringify({ id, network: "net", selector, sinks: ["ledger"] })
    }
    const runWith = Effect.fnUntraced(function* (files: Files, payments: number) {
      yield* writeFiles(directory, files)
      const seeded = yield* Deferred.make<void>()
      const runtime = yield* startRuntime({ path, plugins: [evmRpc, webhook], startAfter: Deferred.await(seeded) })
      yield* Effect.provide(followSeeds(directory), Layer.merge(NodeServices.layer, Layer.succeedContext(runtime)))
      yield* Deferred.succeed(seeded, undefined)
      yield* waitForCheckpoint(runtime, "net", chain.head.number)
      yield* waitUntil(`${payments} payments have arrived`, () => paid() >= payments)
    }, Effect.scoped)

    yield* writeFiles(directory, {
      "networks/net.json": { id: "net", module: "evm-rpc", config: { chain_id: 1, url, confirmations: 0, start: 1 } },
      "sinks/ledger.json": { id: "ledger", module: "webhook", config: { url: `${receiver.origin}/ledger` } },
    })
    pay(20)
    yield* runWith({ "monitors/first.json": monitorOf("first", 1, 2) }, 40)
    pay(12)
    const second = monitorOf("second", 2)
    yield* Effect.ignore(
      runWith({ "monitors/first.json": monitorOf("first", 1), "monitors/second.yaml": `[${second}` }, 40),
    )
    pay(12)
    yield* runWith({ "monitors/second.yaml": second }, 88)
    assert.strictEqual(paid(), 88)
  }),
)

describe("a start with only the .json seeds", () => {
  it.live.each(Object.entries(HARMLESS))("succeeds if %s", ([, files]) =>
    Effect.gen(function* () {
      const { refusal, before, after } = yield* deploy(...files)
      assert.isNull(refusal)
      assert.notDeepEqual(after, before)
    }),
  )

  it.live.each(Object.entries({ ...HALVES, ...NARROWED }))("is refused if %s", ([, files]) =>
    Effect.gen(function* () {
      const { refusal, before, after } = yield* deploy(...files)
      assert.deepStrictEqual(after, before)
      assert.match(refusal!, /draft\.yaml: invalid YAML[^]*not applied alone, because .*\.yaml/)
    }),
  )

  it.live("changes a wait beside unrelated drafts", () =>
    Effect.gen(function* () {
      const drafts = { "sinks/draft.yaml": "id: other\nmodule: log\nconfirmations: 3", "sinks/empty.yaml": "" }
      const { refusal, before, after } = yield* deploy(AT_NETWORK, {
        ...AT_NETWORK,
        ...drafts,
        "networks/net.json": network(6),
      })
      assert.isNull(refusal)
      assert.notDeepEqual(after, before)
    }),
  )

  it.live("goes on as before if only the YAML has changed", () =>
    Effect.gen(function* () {
      const { refusal, before, after } = yield* deploy(AT_NETWORK, { ...AT_NETWORK, "sinks/ledger.yaml": ledger(12) })
      assert.deepStrictEqual([refusal, after], [null, before])
    }),
  )
})
