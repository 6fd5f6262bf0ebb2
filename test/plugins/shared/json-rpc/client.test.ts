import { assert, describe } from "@effect/vitest"
import { Effect, Fiber, Result, Schema } from "effect"
import { TestClock } from "effect/testing"
import { Secrets } from "../../../../core/plugin/index.ts"
import * as Rpc from "../../../../plugins/shared/json-rpc/api.ts"
import { respond } from "../../../support/receiver.ts"
import { rpcProxy } from "../../../support/rpc-proxy.ts"
import { waitUntil } from "../../../support/wait.ts"
import { secretsFrom } from "../../sources/evm-rpc/driver.ts"
import { live } from "../../sources/evm-rpc/live.ts"
import { ledgerNode, result } from "./ledger-node.ts"

const getChain = { method: "getChain", params: [] }
const getBlock = (height: number) => ({ method: "getBlock", params: [height] })
const head = (client: Rpc.RpcClient) => client.get(Schema.Int, { method: "getHeight", params: [] })
const Block = Schema.Struct({ hash: Schema.String })

const connect = (config: Rpc.NodeConfig, dialect: Partial<Rpc.Dialect> = {}, secrets: Record<string, string> = {}) =>
  Rpc.connectNodes(
    config,
    {
      trivialCall: getChain,
      classify: ({ code }) => (code === -8 || code === -32005 ? { kind: "missing" } : null),
      ...dialect,
    },
    {
      id: "main",
      identify: (client) => client.get(Schema.String, getChain),
      mismatch: (id) => `it serves ${id}`,
      head,
    },
  ).pipe(Effect.provideService(Secrets, secretsFrom(secrets)))

const hashAt = (nodes: Rpc.Nodes, height: number) =>
  nodes.use(({ client }) => Effect.map(client.get(Block, getBlock(height)), ({ hash }) => hash))

const benched = ({ list }: Rpc.Nodes) => list.map(({ health }) => health.benched)

describe("on a chain that is not EVM,", () => {
  live(
    "a method that keeps failing is not repeated just because another one works",
    Effect.gen(function* () {
      const proxy = yield* rpcProxy((yield* ledgerNode()).url)
      proxy.fateOf = (request) => (request.includes("getBlock") ? "fail" : "answer")
      const { client } = (yield* connect({ url: proxy.url })).list[0]!
      for (let i = 0; i < 10; i++) yield* Effect.andThen(head(client), Effect.flip(client.call(getBlock(3))))
      assert.isBelow(proxy.asked.filter((request) => request.includes("getBlock")).length, 20)
    }),
  )

  live(
    "a node on another chain is asked for nothing else, and is refused if it is alone",
    Effect.gen(function* () {
      const [astray, good] = [yield* ledgerNode({ chain: "test" }), yield* ledgerNode()]
      assert.strictEqual(yield* hashAt(yield* connect({ urls: [astray.url, good.url] }), 3), "main3")
      assert.isEmpty(astray.sizes("getBlock"))
      const error = yield* Effect.flip((yield* connect({ url: astray.url })).verify)
      assert.strictEqual(error._tag, "SourceRefused")
      assert.include(error.reason, "it serves test")
    }),
  )

  live(
    "the source's classes decide about errors, whatever their HTTP status and whatever EVM means by their code",
    Effect.gen(function* () {
      const [short, behind, good] = [yield* ledgerNode({ height: 2 }), yield* ledgerNode(), yield* ledgerNode()]
      behind.fault = ({ method }) => (method === "getBlock" ? { code: -32005, message: "Node is behind" } : undefined)
      const nodes = yield* connect({ urls: [short.url, behind.url, good.url] })
      assert.strictEqual(yield* hashAt(nodes, 3), "main3")
      assert.deepStrictEqual(benched(nodes), [false, false, false])
      const { client } = nodes.list[0]!
      assert.include(yield* Effect.flip(client.call(getBlock(3))), { kind: "missing", code: -8 })
      assert.include(yield* Effect.flip(client.call({ method: "other", params: [] })), { kind: "unsupported" })
    }),
  )

  live(
    "an answer that fails a check benches its node, and the next is asked",
    Effect.gen(function* () {
      const [shapeless, forged, good] = [yield* ledgerNode(), yield* ledgerNode(), yield* ledgerNode()]
      shapeless.fault = ({ method }) => (method === "getBlock" ? result({ hash: 3 }) : undefined)
      forged.fault = ({ method }) => (method === "getBlock" ? result({ hash: "forged" }) : undefined)
      const nodes = yield* connect({ urls: [shapeless.url, forged.url, good.url] })
      const check = ({ hash }: typeof Block.Type) => {
        if (hash === "forged") throw new Rpc.MalformedAnswer("the hash is wrong")
        return hash
      }
      const hash = yield* nodes.use(({ client }) =>
        Effect.flatMap(client.get(Block, getBlock(3)), (block) => client.read(() => check(block))),
      )
      assert.strictEqual(hash, "main3")
      assert.deepStrictEqual(benched(nodes), [true, true, false])
    }),
  )

  live(
    "calls go in batches of at most maxBatch, and each gets its own answer",
    Effect.gen(function* () {
      const node = yield* ledgerNode({ height: 6 })
      const nodes = yield* connect({ url: node.url }, { maxBatch: 3 })
      const answers = yield* nodes.use(({ client }) => client.batch([1, 7, 2, 3, 4, 5, 6].map(getBlock)))
      assert.deepStrictEqual(
        answers.map(Result.match({ onSuccess: (block: any) => block.height, onFailure: ({ kind }) => kind })),
        [1, "missing", 2, 3, 4, 5, 6],
      )
      assert.deepStrictEqual(node.sizes("getBlock"), [3, 3, 1])
    }),
  )

  live(
    "the source's parser gets the whole text of an answer of 8 MB that came in gzip",
    Effect.gen(function* () {
      const node = yield* ledgerNode()
      const text = `{"padding":"${"x".repeat(8_000_000)}","amount":18446744073709551615}`
      node.fault = ({ method }) => (method === "getBlock" ? { text } : undefined)
      const parse = (body: Buffer) => Rpc.parseJson(String(body).replace(/(?<="amount":)\d+/, '"$&"'))
      const nodes = yield* connect({ url: node.url }, { parse })
      const block = yield* nodes.use(({ client }) => client.get(Schema.Struct({ amount: Schema.String }), getBlock(1)))
      assert.strictEqual(block.amount, "18446744073709551615")
      const { answer } = node.requests.at(-1)!
      assert.isBelow(answer.kind === "respond" ? answer.body!.length : Infinity, 100_000)
    }),
  )

  live(
    "the event loop turns between large answers that are read together, even if the clock stands still",
    Effect.gen(function* () {
      const node = yield* ledgerNode()
      node.fault = () => result("x".repeat(1_000_000))
      const steps: Array<string> = []
      const parse = (body: Buffer) => {
        steps.push("parse")
        setImmediate(() => steps.push("turn"))
        return Rpc.parseJson(String(body))
      }
      const { client } = (yield* connect({ url: node.url }, { parse })).list[0]!
      const unread = yield* Effect.forEach([1, 2, 3], (height) => client.ask([getBlock(height)]))
      yield* Effect.provide(Effect.all(unread, { concurrency: "unbounded" }), TestClock.layer())
      assert.deepStrictEqual(steps.slice(0, 5), ["parse", "turn", "parse", "turn", "parse"])
    }),
  )

  live(
    "a rate limit with unknown words is recognised, because it also hits the trivial call",
    Effect.gen(function* () {
      const node = yield* ledgerNode()
      const { client } = (yield* connect({ url: node.url })).list[0]!
      const kinds: Array<string> = []
      for (let i = 0; i < 3; i++) {
        node.fault = () => undefined
        yield* head(client)
        node.fault = () => ({ code: 7, message: "not so fast" })
        kinds.push((yield* Effect.flip(client.call(getBlock(1)))).kind)
      }
      assert.deepStrictEqual(kinds, ["overload", "overload", "quota"])
    }),
  )

  live(
    "timeout_ms ends the wait for a node",
    Effect.gen(function* () {
      const node = yield* ledgerNode()
      node.always({ kind: "hang" })
      const error = yield* Effect.flip(hashAt(yield* connect({ url: node.url, timeout_ms: 100 }), 1))
      assert.include(error.reason, "no complete response within 100 ms")
    }),
  )
})

describe("credentials", () => {
  live(
    "in a URL are sent as Basic auth instead of login, even with a bare percent sign",
    Effect.gen(function* () {
      const node = yield* ledgerNode()
      node.login = "me:p@ss100%"
      const nodes = yield* connect({ url: node.url.replace("//", "//me:p%40ss100%@"), login: "other:other" })
      assert.strictEqual(yield* hashAt(nodes, 1), "main1")
    }),
  )

  live(
    "are refused if several hosts would get them, unless credential_hosts lists those",
    Effect.gen(function* () {
      const urls = ["http://own.invalid", "http://me:own@other.invalid"]
      yield* connect({ urls, login: "me:secret" })
      const headers = { "x-key": "secret" }
      const refusalOf = (config: Rpc.NodeConfig) => Effect.map(Effect.flip(connect(config)), String)
      assert.match(yield* refusalOf({ urls, headers }), /credential_hosts.*own\.invalid, other\.invalid/)
      assert.include(
        yield* refusalOf({ urls: [urls[0]!, "http://other.invalid"], login: "me:secret" }),
        "credential_hosts",
      )
      assert.include(yield* refusalOf({ urls, headers, credential_hosts: ["onw.invalid"] }), "none of the nodes")
      yield* connect({ urls, headers, credential_hosts: ["OWN.invalid", "other.invalid"] })
    }),
  )

  live(
    "are masked when a node quotes them",
    Effect.gen(function* () {
      const node = yield* ledgerNode()
      const config = { url: node.url, login: "me:my-password", headers: { "X-Token": "env:TOKEN" } }
      const nodes = yield* connect(config, {}, { "env:TOKEN": "my-long-token" })
      node.always(({ headers }) =>
        respond(403, { body: `no ${headers["x-token"]} ${headers["authorization"]} my-password` }),
      )
      const { reason } = yield* Effect.flip(hashAt(nodes, 1))
      assert.strictEqual(node.requests[0]!.headers["x-token"], "my-long-token")
      assert.include(reason, "HTTP 403: no ")
      for (const secret of ["my-long-token", "my-password", btoa(config.login)]) assert.notInclude(reason, secret)
    }),
  )

  live(
    "that cannot be used are all named at once",
    Effect.gen(function* () {
      const config = { urls: ["env:URL"], login: "env:LOGIN", headers: { "x-token": "env:TOKEN" } }
      const { message } = yield* Effect.flip(connect(config, {}, { "env:LOGIN": "only-a-password" }))
      for (const part of ["urls.0", "headers.x-token", "user:password"]) assert.include(message, part)
      assert.notInclude(message, "only-a-password")
    }),
  )
})

describe("retries:", () => {
  live(
    "polling reports why it waits once, and clears that when the node has the block",
    Effect.gen(function* () {
      const node = yield* ledgerNode({ height: 2 })
      const nodes = yield* connect({ url: node.url })
      const troubles: Array<string | null> = []
      const run = { trouble: (reason: string | null) => Effect.sync(() => void troubles.push(reason)) }
      const step = Effect.as(hashAt(nodes, 3), { _tag: "Completed" } as const)
      const polling = yield* Effect.forkScoped(Rpc.pollNodes(nodes, run, 10, step))
      yield* waitUntil("it has tried four times", () => node.sizes("getBlock").length >= 4)
      node.height = 3
      yield* Fiber.join(polling)
      assert.deepStrictEqual(troubles, [
        `${new URL(node.url).host}: getBlock: Block height out of range (code -8)`,
        null,
      ])
    }),
  )

  live(
    "a read that somebody waits for gives up after four attempts",
    Effect.gen(function* () {
      const node = yield* ledgerNode({ height: 2 })
      const error = yield* Effect.flip(Rpc.retryBriefly(hashAt(yield* connect({ url: node.url }), 3)))
      assert.strictEqual(error._tag, "SourceUnavailable")
      assert.lengthOf(node.sizes("getBlock"), 4)
    }),
  )
})
