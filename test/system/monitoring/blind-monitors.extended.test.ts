import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { concat, getAddress, getContractAddress, pad, toEventSelector } from "viem"
import { ACCOUNT, anvil } from "../../support/anvil.ts"
import { graphqlData } from "../../support/graphql.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { BIN, launchNode, startServe, temporaryFolder } from "../../support/process.ts"
import { waitFor } from "../../support/wait.ts"
import { checkAlerts, samplesOf } from "./promtool.ts"

const INDEXED = "event AddedOwner(address indexed owner)"
const PLAIN = "event AddedOwner(address owner)"
const TOPIC = toEventSelector(PLAIN)
const indexedLog = { topics: [TOPIC, pad(ACCOUNT)], data: "0x" } as const
const plainLog = { topics: [TOPIC], data: pad(ACCOUNT) } as const

interface Shown {
  readonly error: string | null
  readonly warning: string | null
}

const setUp = Effect.gen(function* () {
  const node = yield* anvil()
  const folder = yield* temporaryFolder
  const server = yield* startServe({ DATABASE_URL: `sqlite:${folder}/rows.db` })
  const ask = (query: string, variables = {}) => Effect.promise(() => graphqlData(server.url, query, variables))
  const config = { chain_id: 31337, url: node.url, confirmations: 0, start: 1, poll_interval_ms: 50 }
  yield* ask("mutation ($input: NetworkInput!) { putNetwork(input: $input) { id } }", {
    input: { id: "net", module: "evm-rpc", config },
  })
  const put = (id: string, selector: object, rest = {}): Effect.Effect<Shown> =>
    ask("mutation ($input: MonitorInput!) { putMonitor(input: $input) { error warning } }", {
      input: { id, network: "net", selector, sinks: [], ...rest },
    }).pipe(Effect.map(({ putMonitor }) => putMonitor))
  const monitor = (id: string): Effect.Effect<Shown> =>
    Effect.map(ask(`{ monitor(id: "${id}") { error warning } }`), (data) => data.monitor)
  const read = (mining: () => Promise<number>) =>
    Effect.tap(Effect.promise(mining), (block) => waitForCheckpoint(server.url, "net", block))
  const get = (path: string) =>
    Effect.promise(async () => {
      const response = await fetch(new URL(path, server.url))
      return { status: response.status, body: await response.text() }
    })
  return { node, folder, server, ask, put, monitor, read, get }
})

describe("a monitor that cannot see", () => {
  it.live("gets a warning for a named contract's log of another form, and no fault for a factory's child", () =>
    Effect.gen(function* () {
      const { node, ask, put, read } = yield* setUp
      const [factory, child] = yield* Effect.promise(async () => [
        await node.deployEmitter(),
        await node.deployEmitter(),
      ])
      const [created, event] = ["event Created(address child)", "event Noted(uint256 a, uint256 b)"]
      yield* put("named", { kind: "event", address: child, event })
      yield* put("children", {
        kind: "event",
        address: { factory: { address: factory, event: created, param: "child", start: 1 } },
        event,
      })
      yield* read(() => node.emit(factory!, [{ topics: [toEventSelector(created)], data: pad(child!) }]))
      const topics = [toEventSelector(event)]
      yield* read(() => node.emit(child!, [{ topics, data: pad("0x01", { size: 64 }) }]))
      yield* read(() => node.emit(child!, [{ topics, data: pad("0x01") }]))
      const faults = Effect.map(ask("{ faults { resource code severity } }"), (data) =>
        data.faults.filter(({ code }: { code: string }) => code !== "monitor_warning"),
      )
      assert.deepStrictEqual(yield* faults, [{ resource: "named", code: "events_mismatched", severity: "WARNING" }])
      yield* put("named", { kind: "event", address: child, event: "*" })
      assert.deepInclude((yield* faults)[0], { resource: "named", code: "past_unread" })
    }),
  )

  it.live("says so for each address, in its error, the log, health and metrics, and in a recheck afterwards", () =>
    Effect.gen(function* () {
      const { node, folder, server, put, monitor, read, get } = yield* setUp
      const [newer, older] = yield* Effect.promise(async () => [await node.deployEmitter(), await node.deployEmitter()])
      const safes = { kind: "event", address: [newer, older] }
      yield* put("owners", { ...safes, event: INDEXED })
      yield* put("both", { ...safes, event: [INDEXED, PLAIN] })
      yield* put("waits", { kind: "state", every: 1_000_000, reads: { coin: { balance: ACCOUNT } } })

      yield* read(() => node.emit(newer!, [indexedLog]))
      yield* read(() => node.emit(older!, [plainLog, plainLog, plainLog, plainLog]))
      const block = yield* read(() => node.emit(newer!, [indexedLog]))

      const { error } = yield* monitor("owners")
      assert.include(error, getAddress(older!))
      assert.include(error, `would fit: ${PLAIN}`)
      assert.notInclude(error, getAddress(newer!))
      assert.deepStrictEqual(yield* monitor("both"), { error: null, warning: null })
      assert.isNotNull((yield* monitor("waits")).error)
      yield* server.waitUntil("the error is logged", () => /ERROR.*owners.*do not decode/.test(server.output.stdout))

      for (const path of ["/healthz", "/readyz"]) {
        const { status, body } = yield* get(path)
        assert.strictEqual(status, 200)
        assert.deepStrictEqual(JSON.parse(body).networks[0].monitorErrors, [{ monitor: "owners", error }])
        assert.strictEqual(JSON.parse(body).status, "degraded")
      }
      const { body } = yield* get("/metrics")
      const series = (name: string) => [...samplesOf(body)].filter(([one]) => one.startsWith(`${name}{`))
      assert.deepStrictEqual(series("blockwatcher_monitor_error"), [
        ['blockwatcher_monitor_error{network="net",monitor="owners"}', 1],
      ])
      assert.deepStrictEqual(series("blockwatcher_undecodable_events_total"), [
        ['blockwatcher_undecodable_events_total{network="net"}', 4],
      ])
      assert.isNull(yield* checkAlerts([body, body], ["MonitorError"]))
      const past = `${body}\nblockwatcher_monitor_gap{network="net",monitor="owners"} 1\n`
      assert.isNull(yield* checkAlerts([past, past], ["MonitorGap"]))

      yield* put("owners", { ...safes, event: [INDEXED, PLAIN] })
      yield* read(() => node.emit(older!, [plainLog]))
      assert.notInclude((yield* get("/metrics")).body, "blockwatcher_monitor_error")
      assert.strictEqual(JSON.parse((yield* get("/healthz")).body).status, "ok")

      const args = ["recheck", "--url", server.url, "--network", "net", "--from", `${block - 1}`]
      const recheck = yield* launchNode([BIN, ...args], { cwd: folder, env: {} })
      yield* recheck.ended
      assert.match(recheck.output.stdout, new RegExp(`^owners +${block + 1}$`, "m"))
      assert.match(recheck.output.stdout, new RegExp(`^blocks ${block - 1} to `))
      assert.notMatch(recheck.output.stdout, /^both /m, "a monitor that is checked throughout needs no line")
      assert.match(recheck.output.stdout, /^waits +not checked$/m)
      assert.include(recheck.output.stdout, "backfill")
      const cancel = yield* launchNode([BIN, ...args.slice(0, -2), "--cancel"], { cwd: folder, env: {} })
      yield* cancel.ended
      assert.match(cancel.output.stdout, /^done before block \d+: 0 missed matches found$/m)
    }),
  )

  it.live("still says so after a restart, until a log of that contract decodes", () =>
    Effect.gen(function* () {
      const { node, folder, server, put, monitor, read } = yield* setUp
      const address = yield* Effect.promise(() => node.deployEmitter())
      yield* put("owners", { kind: "event", address, event: INDEXED })
      yield* read(() => node.emit(address, [plainLog]))
      const { error } = yield* monitor("owners")
      assert.include(error, "do not decode")

      let running = server
      const errorAfterRestart = Effect.gen(function* () {
        yield* running.stop
        running = yield* startServe({ DATABASE_URL: `sqlite:${folder}/rows.db` })
        return (yield* Effect.promise(() => graphqlData(running.url, "{ monitors { error } }"))).monitors[0].error
      })
      assert.strictEqual(yield* errorAfterRestart, error)
      yield* waitForCheckpoint(running.url, "net", yield* Effect.promise(() => node.emit(address, [indexedLog])))
      assert.isNull(yield* errorAfterRestart)
    }),
  )

  it.live("says so if its args hide the logs that do not decode, and still does when they are old", () =>
    Effect.gen(function* () {
      const { node, folder, server, ask, put, monitor } = yield* setUp
      const paid = (parameters: string) => `event Paid(${parameters})`
      const written = paid("address indexed to, uint256 id")
      const topic = toEventSelector(written)
      const to = pad(ACCOUNT)
      const id = `0x${"f".repeat(64)}` as const
      const forms = {
        right: { topics: [topic, to], data: id },
        plain: { topics: [topic], data: concat([to, id]) },
        moved: { topics: [topic, id], data: to },
        more: { topics: [topic, to, id], data: "0x" },
      } as const
      const deploy = (...logs: Parameters<typeof node.emit>[1]) =>
        Effect.promise(async () => {
          const address = await node.deployEmitter()
          await node.emit(address, logs)
          return address
        })
      const plain = yield* deploy(forms.plain)
      const moved = yield* deploy(forms.moved)
      const more = yield* deploy(forms.more)
      const both = yield* deploy(forms.right, forms.plain)
      yield* ask(`mutation { putList(input: { id: "ours", values: ["${ACCOUNT}"] }) { __typename } }`)
      yield* ask(`mutation { putList(input: { id: "contracts", values: ["${plain}"] }) { __typename } }`)
      const selector = {
        kind: "event",
        event: written,
        args: { to: getContractAddress({ from: ACCOUNT, nonce: 99n }) },
      }
      yield* put("both", { ...selector, address: both })
      const cases = [
        ["plain", { address: plain }, "address to, uint256 id"],
        ["listed", { address: plain, args: { to: { list: "ours" } } }, "address to, uint256 id"],
        ["moved", { address: [both, moved] }, "address to, uint256 indexed id"],
        ["contracts", { address: { list: "contracts" } }, "address to, uint256 id"],
        [
          "factory",
          {
            args: {},
            address: { factory: { address: plain, event: written, param: "to", args: selector.args, start: 1 } },
          },
          "address to, uint256 id",
        ],
        ["more", { address: more }, "address indexed to, uint256 indexed id"],
      ] as const
      for (const [name, keys] of cases) yield* put(name, { ...selector, ...keys })
      for (const [name, , fitting] of cases) {
        const { error } = yield* waitFor(`${name} has an error`, monitor(name), (shown) => shown.error !== null)
        assert.include(error, `would fit: ${paid(fitting)}`)
      }
      assert.deepStrictEqual(yield* monitor("both"), { error: null, warning: null })

      // A look at one block cannot find those logs again.
      const config = {
        chain_id: 31337,
        url: node.url,
        confirmations: 0,
        start: 1,
        poll_interval_ms: 50,
        max_block_range: 1,
      }
      yield* ask("mutation ($input: NetworkInput!) { putNetwork(input: $input) { id } }", {
        input: { id: "net", module: "evm-rpc", config },
      })
      yield* server.stop
      const { url } = yield* startServe({ DATABASE_URL: `sqlite:${folder}/rows.db` })
      const error = Effect.promise(
        async () => (await graphqlData(url, '{ monitor(id: "listed") { error } }')).monitor.error,
      )
      assert.include(yield* error, "would fit")
      yield* waitForCheckpoint(url, "net", yield* Effect.promise(() => node.emit(plain, [forms.right])))
      assert.isNull(yield* error)
    }),
  )

  it.live("has a warning while its address has no code, and for what its definition shows", () =>
    Effect.gen(function* () {
      const { node, server, put, monitor, get } = yield* setUp
      const address = getContractAddress({ from: ACCOUNT, nonce: 0n })
      yield* put("event", { kind: "event", address, event: PLAIN })
      yield* put("call", { kind: "call", address: [address], function: "function pause()" })
      for (const id of ["event", "call"]) {
        const shown = yield* waitFor("there is a warning", monitor(id), ({ warning }) => warning !== null)
        assert.include(shown.warning, `no code at ${address} on chain 31337`)
        assert.isNull(shown.error)
      }
      yield* server.waitUntil("the warning is logged", () => /WARN.*call.*no code/.test(server.output.stdout))
      assert.notInclude((yield* get("/metrics")).body, "blockwatcher_monitor_error")

      yield* Effect.promise(async () => node.emit(await node.deployEmitter(), [plainLog]))
      for (const id of ["event", "call"]) yield* waitFor("it ends", monitor(id), ({ warning }) => warning === null)
      assert.notInclude(server.output.stdout, "has no function")

      const saved = yield* put("input", { kind: "transaction" }, { predicate: "size(input) > 4" })
      assert.match(saved.warning!, /^predicate: .*byteLength/)
    }),
  )
})
