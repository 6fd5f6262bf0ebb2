/* Half of a change of the seed files never takes effect, whether its other half is broken or late. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Layer, Logger, Struct } from "effect"
import { stringify } from "yaml"
import { faults, Seeds } from "../../core/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { followSeeds } from "../../server/seeds.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { temporaryFolder } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { messagesAt } from "../support/resetting-receiver.ts"
import { resourcesOf, startRuntime } from "../support/runtime.ts"
import { type Choices, choices } from "../support/seed.ts"
import { waitUntil } from "../support/wait.ts"

/** The definitions of a folder, by path. */
type Folder = Readonly<Record<string, any>>

const network = (confirmations: number) => ({
  id: "net",
  module: "evm-rpc",
  config: { chain_id: 1, url: "http://node", confirmations, start: 1, poll_interval_ms: 100 },
})
const sink = (id: string, confirmations: number) => ({
  id,
  module: "webhook",
  config: { url: `http://receiver/${id}` },
  confirmations,
})
const addresses = (tokens: ReadonlyArray<number>) => tokens.map((token) => addressOf(token))
const monitor = (id: string, tokens: ReadonlyArray<number>, sinks = ["a"]) => ({
  id,
  network: "net",
  selector: { kind: "event", address: addresses(tokens), event: TRANSFER },
  sinks,
})
const byList = (id: string, sinks = ["a"]) => ({
  ...monitor(`by-${id}`, [], sinks),
  selector: { kind: "event", address: { list: id }, event: TRANSFER },
})
const list = (id: string, ...values: Array<number>) => ({ id, values: addresses(values) })

/** A runtime with a seeds folder. The folder's follower polls without a pause, and its time passes only by `pass`. */
const setUp = Effect.fnUntraced(function* ({ readsChain = false } = {}) {
  const [directory, receiver, live] = [yield* temporaryFolder, yield* startReceiver(), yield* Clock.Clock]
  const chain = new SimulatedChain().mine(20)
  const { url } = yield* simulatedNode(chain)
  const runtime = yield* startRuntime({
    plugins: [evmRpc, webhook],
    startAfter: readsChain ? Effect.void : Effect.never,
  })
  let now = Date.now()
  let lastRead = now
  const sleep = (duration: Duration.Duration) => {
    const [ms, began] = [Duration.toMillis(duration), lastRead]
    return Effect.repeat(live.sleep(Duration.millis(2)), { until: () => ms <= 500 || now >= began + ms })
  }
  const clock = Object.create(live, {
    currentTimeMillis: { value: Effect.sync(() => (lastRead = now)) },
    sleep: { value: sleep },
  })
  const log: Array<string> = []
  // A network would inherit the clock of the change that starts it.
  const seeds = Context.get(runtime, Seeds)
  const apply: typeof seeds.apply = (...args) => Effect.provideService(seeds.apply(...args), Clock.Clock, live)
  const services = Layer.mergeAll(
    NodeServices.layer,
    Layer.succeedContext(Context.add(runtime, Seeds, { ...seeds, apply })),
    Layer.succeed(Clock.Clock, clock),
    Logger.layer([Logger.make(({ message }) => void log.push(String(message)))]),
  )
  const textOf = (content: unknown, path: string) =>
    (typeof content === "string" ? content : path.endsWith("ml") ? stringify(content) : JSON.stringify(content))
      .replace("http://node", url)
      .replace("http://receiver", receiver.origin)
  /** Writes files without a pause in which the follower could see only some. */
  const write = (folder: Folder) =>
    Effect.sync(() => {
      for (const [path, content] of Object.entries(folder)) {
        mkdirSync(join(directory, path, ".."), { recursive: true })
        writeFileSync(join(directory, path), textOf(content, path))
      }
    })
  const follow = Effect.provide(followSeeds(directory), services)
  /** Takes a step, and returns whether the follower has then applied the folder, or waits. */
  const outcomeOf = Effect.fnUntraced(function* (step: Effect.Effect<unknown>) {
    log.length = 0
    const outcome = () => /^(applied) \d+ seed|^the changed seed files (wait)|(refused)/m.exec(log.join("\n"))
    yield* Effect.andThen(
      step,
      waitUntil("the folder is read", () => outcome() !== null),
    )
    return outcome()!.slice(1).join("")
  })
  const resources = resourcesOf(runtime)
  return {
    directory,
    chain,
    runtime,
    write,
    follow,
    outcomeOf,
    pass: (ms: number) => Effect.sync(() => (now += ms)),
    /** Starts and stops a follower. Returns its refusal, or null. */
    restart: Effect.match(Effect.scoped(follow), { onFailure: ({ message }) => message, onSuccess: () => null }),
    stored: Effect.gen(function* () {
      const definitions: Array<any> = (yield* resources.exportSeeds).map(({ definition }) => definition)
      for (const { id, values } of yield* resources.lists) definitions.push({ id, values: values()!.toSorted() })
      return definitions
    }),
    credits: () => messagesAt(receiver.requests, "/a").filter(({ type }) => type === "match").length,
  }
})

const pick = <A>({ between }: Choices, all: ReadonlyArray<A>): A => all[between(0, all.length - 1)]!

const TOKENS = [1, 2, 3, 4]

/** Two valid folders with the same files, in mixed formats. Each token has one monitor. */
const twoFolders = (random: Choices): readonly [Folder, Folder] => {
  const formats = Array.from({ length: 6 }, () => pick(random, ["json", "json", "json", "yaml", "yml", "jsonc"]))
  const wait = () => pick(random, [0, 0, 3, 12])
  const draw = (): Folder => {
    const split = random.between(1, 3)
    const files = {
      "networks/net": network(wait()),
      "sinks/a": sink("a", wait()),
      "sinks/b": sink("b", wait()),
      "monitors/first": monitor("first", TOKENS.slice(0, split), [pick(random, ["a", "b"])]),
      "monitors/second": monitor("second", TOKENS.slice(split), [pick(random, ["a", "b"])]),
      "lists/customers": list("customers", 7, random.between(8, 9)),
    }
    return Object.fromEntries(Object.entries(files).map(([name, file], i) => [`${name}.${formats[i]}`, file]))
  }
  return [draw(), draw()]
}

/** After how many confirmations a token's payment is first credited. */
const waitOf = (definitions: ReadonlyArray<any>, token: number): number => {
  const byId = (id: string) => definitions.find((one) => one.id === id)
  const sinks = definitions.flatMap((one) => (one.selector?.address.includes(addressOf(token)) ? one.sinks : []))
  return Math.max(byId("net").config.confirmations, Math.min(...sinks.map((id) => byId(id).confirmations ?? 0)))
}

const BREAKAGES: Readonly<Record<string, (definition: object) => unknown>> = {
  "has a stray bracket": (definition) => `[${JSON.stringify(definition)}`,
  "has an unknown key": (definition) => ({ ...definition, colour: "red" }),
  "is empty": () => "",
  "is cut off before its first colon": () => "i",
}

const SEEDS = Array.from({ length: 40 }, (_, i) => i)
const BASE = { "networks/net.json": network(12), "sinks/a.json": sink("a", 0) }
const BEFORE_MOVE = { "monitors/first.json": monitor("first", [1]), "monitors/second.yaml": monitor("second", [2, 3]) }

describe("a restart", () => {
  const move = Effect.fnUntraced(function* (second: Folder, prepare?: (location: string) => void) {
    const { directory, write, restart, stored } = yield* setUp()
    yield* Effect.andThen(write({ ...BASE, ...BEFORE_MOVE }), restart)
    const before = yield* stored
    rmSync(join(directory, "monitors/second.yaml"))
    prepare?.(join(directory, "monitors/second.yaml"))
    yield* write({ "monitors/first.json": monitor("first", [1, 2]), ...second })
    assert.match((yield* restart) ?? "it started", /monitors\/second\.ya?ml/)
    assert.deepStrictEqual(yield* stored, before)
  })
  const narrowed = monitor("second", [3])

  it.live.each(Object.keys(BREAKAGES))("gives a token no second monitor if the file of its first %s", (name) =>
    move({ "monitors/second.yaml": BREAKAGES[name]!(narrowed) }),
  )
  it.live("nor if that file is unreadable", () => move({}, (location) => symlinkSync("nothing", location)))
  it.live("nor if that file is renamed and broken", () => move({ "monitors/second.yml": "id: second\nsinks: [" }))
  it.live("nor if that file is ignored beside a new .json file of its name", () =>
    move({ "monitors/second.yaml": narrowed, "monitors/second.json": [] }),
  )

  it.live("without another change goes on, with a critical fault until an ignored file is read again", () =>
    Effect.gen(function* () {
      const { directory, write, restart, runtime } = yield* setUp()
      const faultsAfter = Effect.fnUntraced(function* (folder: Folder) {
        assert.isNull(yield* Effect.andThen(write(folder), restart))
        return (yield* Effect.provideContext(faults, runtime)).filter(({ cause }) => cause === "seed_file_left_out")
      })
      assert.isEmpty(yield* faultsAfter({ ...BASE, ...BEFORE_MOVE }))
      const [fault] = yield* faultsAfter({ "monitors/second.json": [] })
      assert.strictEqual(fault?.severity, "critical")
      assert.include(fault!.text, "monitors/second.yaml")
      rmSync(join(directory, "monitors/second.json"))
      assert.isEmpty(yield* faultsAfter({}))
    }),
  )

  it.live.each(SEEDS)("leaves the definitions of one whole folder, seed %d", (seed) =>
    Effect.gen(function* () {
      const random = choices(seed)
      const [first, second] = twoFolders(random)
      const { directory, write, restart, stored } = yield* setUp()
      const storedAfter = (folder: Folder) => write(folder).pipe(Effect.andThen(restart), Effect.andThen(stored))
      const path = pick(random, Object.keys(second))
      const draft = path.replace(/\/.*/, "/draft.yaml")
      const slip = random.chance(0.3)
        ? { [draft]: "id: [" }
        : { [path]: pick(random, Object.values(BREAKAGES))(second[path]) }
      const [ofFirst, found] = [yield* storedAfter(first), yield* storedAfter({ ...second, ...slip })]
      rmSync(join(directory, draft), { force: true })
      const ofSecond = yield* storedAfter(second)
      assert.notDeepEqual(ofSecond, ofFirst)
      assert.deepInclude([ofFirst, ofSecond], found, JSON.stringify(slip))
    }),
  )
})

describe("a live folder", () => {
  it.live("credits nothing early if a wait moves to a sink whose file comes two seconds later", () =>
    Effect.gen(function* () {
      const { chain, runtime, write, follow, outcomeOf, pass, credits } = yield* setUp({ readsChain: true })
      chain.mine(13, (block) => [transfer(1, 3, 4, block)])
      yield* Effect.andThen(write({ ...BASE, ...BEFORE_MOVE }), follow)
      yield* waitUntil("one is credited", () => credits() === 1)
      assert.strictEqual(yield* outcomeOf(write({ "networks/net.json": network(0) })), "wait")
      yield* pass(2_000)
      assert.strictEqual(yield* outcomeOf(write({ "sinks/a.json": sink("a", 12) })), "wait")
      // The sink's change has started the 30 seconds again, which a monitor's change does not.
      yield* pass(29_000)
      assert.strictEqual(yield* outcomeOf(write({ "monitors/first.json": monitor("first", [1, 9]) })), "wait")
      assert.strictEqual(yield* outcomeOf(pass(1_000)), "applied")
      yield* waitForCheckpoint(runtime, "net", chain.head.number)
      assert.strictEqual(credits(), 1)
      chain.mine(12)
      yield* waitUntil("all are credited", () => credits() === 13)
    }),
  )

  it.live("adds new values to its lists meanwhile, but moves none, and can take them back", () =>
    Effect.gen(function* () {
      const { write, follow, outcomeOf, stored } = yield* setUp()
      const first = {
        ...BASE,
        ...BEFORE_MOVE,
        "monitors/lists.json": [byList("x"), byList("y")],
        "lists/all.yaml": [list("x", 5), list("y", 6, 7), list("z-unused", 9)],
      }
      yield* Effect.andThen(write(first), follow)
      const values = Effect.map(stored, (all) => all.flatMap((one) => (one.values ? [one.values] : [])))
      const second = {
        "networks/net.json": network(6),
        "monitors/second.yaml": monitor("second", [3]),
        "monitors/first.json": { ...monitor("first", [1]), enabled: false },
        "lists/all.yaml": [list("x", 1, 2, 5, 6, 8, 9), list("y", 7), list("z-unused")],
      }
      assert.strictEqual(yield* outcomeOf(write(second)), "wait")
      assert.deepStrictEqual(yield* values, [[5, 8, 9], [6, 7], [9]].map(addresses))
      assert.strictEqual(yield* outcomeOf(write(first)), "applied")
      assert.deepStrictEqual(yield* values, [[5], [6, 7], [9]].map(addresses))
    }),
  )

  it.live("holds a value that moves to the list of a sink that waits less, but not a new one", () =>
    Effect.gen(function* () {
      const { write, follow, outcomeOf } = yield* setUp()
      yield* write({ "networks/net.json": network(0), "sinks/all.json": [sink("a", 12), sink("b", 0)] })
      yield* write({ "monitors/all.json": [byList("x"), byList("y", ["b"])] })
      yield* Effect.andThen(write({ "lists/all.json": [list("x", 1, 2), list("y", 3)] }), follow)
      assert.strictEqual(yield* outcomeOf(write({ "lists/all.json": [list("x", 1, 2), list("y", 3, 4)] })), "applied")
      assert.strictEqual(yield* outcomeOf(write({ "lists/all.json": [list("x", 1), list("y", 2, 3, 4)] })), "wait")
    }),
  )

  const longerList = { "lists/x.json": list("x", 1, 2) }
  const otherChain = { ...network(0), config: { ...network(0).config, chain_id: 2 } }
  it.live.each<readonly [string, Folder]>([
    ["a broken draft", { "monitors/draft.yaml": "id: [", ...longerList }],
    ["a conflict", { "networks/net.json": otherChain, ...longerList }],
    ["an unreadable file", longerList],
    ["a mistake in its own file", { "lists/x.json": "{" }],
  ])("has a critical fault while %s keeps new values out of a list", ([reason, change]) =>
    Effect.gen(function* () {
      const { directory, write, follow, outcomeOf, runtime } = yield* setUp({ readsChain: true })
      yield* Effect.andThen(write({ ...BASE, ...BEFORE_MOVE, "lists/x.json": list("x", 1) }), follow)
      yield* waitForCheckpoint(runtime, "net", 1)
      if (reason === "an unreadable file") symlinkSync("nothing", join(directory, "lists/link.yaml"))
      assert.strictEqual(yield* outcomeOf(write(change)), "refused")
      const fault = (yield* Effect.provideContext(faults, runtime)).find(({ cause }) => cause === "seed_file_left_out")
      assert.include(fault?.text, "lists/x.json")
    }),
  )

  const route = (to: string) => ({ "routes/r.json": { id: "r", match: {}, sinks: [to] } })
  it.live.each([
    ["applied", "a longer wait", { "networks/net.json": network(20) }],
    ["applied", "a new monitor", { "monitors/new.json": monitor("new", [9], ["b"]) }],
    ["applied", "a narrower monitor", { "monitors/m.json": monitor("m", [1], []) }],
    ["wait", "a route to a sink that waits less", route("b")],
  ] as const)('says "%s" to %s', ([outcome, , change]) =>
    Effect.gen(function* () {
      const { write, follow, outcomeOf } = yield* setUp()
      yield* write({ "networks/net.json": network(0), "sinks/all.json": [sink("a", 12), sink("b", 0)] })
      yield* Effect.andThen(write({ "monitors/m.json": monitor("m", [1, 2], []), ...route("a") }), follow)
      assert.strictEqual(yield* outcomeOf(write(change)), outcome)
    }),
  )

  it.live.each(SEEDS)("waits no less than both folders if one file is late, seed %d", (seed) =>
    Effect.gen(function* () {
      const random = choices(seed)
      const [first, second] = twoFolders(random)
      const { write, follow, outcomeOf, pass, stored } = yield* setUp()
      yield* Effect.andThen(write(first), follow)
      const changed = Object.keys(second).filter((path) => !isDeepStrictEqual(first[path], second[path]))
      const late = pick(random, changed)
      const waitsOf = (definitions: object) => TOKENS.map((token) => waitOf(Object.values(definitions), token))
      const expectNoneEarly = Effect.map(stored, (all) => {
        for (const [i, wait] of waitsOf(all).entries())
          assert.isAtLeast(wait, Math.min(waitsOf(first)[i]!, waitsOf(second)[i]!), `${late} is late`)
      })
      if (changed.length > 1) yield* outcomeOf(write(Struct.omit(second, [late])))
      yield* Effect.andThen(pass(random.between(1, 29) * 1_000), expectNoneEarly)
      const outcome = yield* outcomeOf(write({ [late]: second[late] }))
      yield* expectNoneEarly
      if (outcome === "wait") assert.strictEqual(yield* outcomeOf(pass(30_000)), "applied")
      assert.deepStrictEqual(waitsOf(yield* stored), waitsOf(second))
    }),
  )
})
