import { once } from "node:events"
import { rmSync, writeFileSync } from "node:fs"
import { request } from "node:http"
import { join } from "node:path"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Config, ConfigProvider, Effect, Layer, Logger, Metric, Redacted } from "effect"
import { TestClock } from "effect/testing"
import { WebSocket } from "ws"
import type { Caller } from "../../../server/access/caller.ts"
import { parseTokens, readTokens, sha256 } from "../../../server/access/tokens-file.ts"
import { banner } from "../../../server/cli/commands/serve/run.ts"
import { readEnvironment } from "../../../server/environment.ts"
import type { GraphqlServerOptions } from "../../../server/http.ts"
import { webSocketClient } from "../../support/graphql.ts"
import { BIN, launchNode, temporaryFolder } from "../../support/process.ts"
import { tickUntil, turns } from "../../support/test-clock.ts"
import { waitUntil } from "../../support/wait.ts"
import { checkAlerts } from "../../system/monitoring/promtool.ts"
import { FakeEngine } from "../fake-engine.ts"
import { type Answer, bearer, openEventStream, serve, transports } from "./support.ts"

const entry = (name: string, scope: string) => `- { name: ${name}, scope: ${scope}, token: ${name}-s3cret }\n`

const advance = (halves: number) =>
  Effect.replicateEffect(Effect.andThen(TestClock.adjust("500 millis"), turns(10)), halves)
const twoSeconds = advance(4)

const start = Effect.fnUntraced(function* (options: Partial<GraphqlServerOptions>) {
  const engine = new FakeEngine()
  const logs: Array<string> = []
  // A test clock that was never adjusted logs a warning after one real second.
  yield* TestClock.adjust(0)
  const url = yield* serve(options).pipe(
    Effect.provideContext(yield* Layer.build(engine.layer)),
    Effect.provide(Logger.layer([Logger.make(({ message }) => logs.push(String(message)))])),
    Effect.provideService(Metric.MetricRegistry, new Map()),
  )
  /** The subscriptions that have ended, by token and transport. */
  const ended: Array<string> = []
  const subscribe = Effect.fnUntraced(function* (token: string) {
    const query = "subscription { matches { position } }"
    const running = engine.running + 3
    const sink = { next: () => {}, error: () => {}, complete: () => {} }
    const onClose = (code: number) => ended.push(`${token} ${code}`)
    webSocketClient(url, { connectionParams: bearer(token), onClose }).subscribe({ query }, sink)
    webSocketClient(url, { onClose }).subscribe({ query, extensions: { headers: bearer(token) } }, sink)
    const stream = yield* Effect.promise(() => openEventStream(url, token, { query }))
    stream.text().catch(() => ended.push(`${token} sse`))
    yield* waitUntil("the subscriptions run", () => engine.running === running)
  })
  /** Waits, while the server's clock stands still, until exactly these tokens have lost their subscriptions. */
  const haveEnded = Effect.fnUntraced(function* (...tokens: ReadonlyArray<string>) {
    yield* waitUntil("the subscriptions end", () => ended.length >= 3 * tokens.length)
    assert.sameMembers(
      ended.splice(0),
      tokens.flatMap((token) => [`${token} 4403`, `${token} 4403`, `${token} sse`]),
    )
  })
  /** For each token its scope, or the code of its refusal. */
  const scopes = (...tokens: ReadonlyArray<string>) =>
    Effect.forEach(tokens, (token) =>
      Effect.promise(async () => {
        const { data, errors } = await transports.http(url, token, { query: "{ me { scope } }" })
        return data?.me.scope ?? errors[0]!.extensions!.code
      }),
    )
  const metrics = (token: string) =>
    Effect.promise(async () => (await fetch(new URL("/metrics", url), { headers: bearer(token) })).text())
  return { engine, url, logs, subscribe, haveEnded, scopes, metrics }
})

const startWithFile = Effect.fnUntraced(function* (text: string) {
  const tokensFile = `${yield* temporaryFolder}/tokens.yaml`
  const write = (next: string) => Effect.sync(() => writeFileSync(tokensFile, next))
  yield* write(text)
  return { tokensFile, write, ...(yield* start({ tokensFile, token: Redacted.make("root") })) }
})

describe("a server with a tokens file", () => {
  it.effect("ends the subscriptions of a token that loses a monitor, and not of one that gains one", () =>
    Effect.gen(function* () {
      const page = (name: string, monitors: string) => entry(name, `subscribe, monitors: [${monitors}]`)
      const server = yield* startWithFile(
        page("less", "a, b") + page("none", "a") + page("more", "a") + page("up", "a") + entry("down", "read"),
      )
      yield* Effect.forEach(["less", "none", "more", "up", "down"], (name) => server.subscribe(`${name}-s3cret`))
      yield* server.write(
        page("less", "a, c") + page("none", "") + page("more", "b, a") + entry("up", "read") + page("down", "a"),
      )
      yield* twoSeconds
      yield* server.haveEnded("less-s3cret", "none-s3cret", "down-s3cret")
      yield* waitUntil("their streams stop", () => server.engine.running === 6)
    }),
  )

  it.effect("ends the subscriptions of a removed or lowered token within two seconds, and no others", () =>
    Effect.gen(function* () {
      const server = yield* startWithFile(entry("gone", "read") + entry("down", "admin") + entry("up", "read"))
      const tokens = ["gone-s3cret", "down-s3cret", "up-s3cret", "root"]
      yield* Effect.forEach(tokens, server.subscribe)
      yield* server.write(entry("down", "operate") + entry("up", "admin") + entry("new", "read"))
      yield* twoSeconds
      yield* server.haveEnded("gone-s3cret", "down-s3cret")
      yield* waitUntil("their streams stop", () => server.engine.running === 6)
      assert.deepStrictEqual(yield* server.scopes(...tokens, "new-s3cret"), [
        "UNAUTHENTICATED",
        "OPERATE",
        "ADMIN",
        "ADMIN",
        "READ",
      ])
    }),
  )

  it.effect.each([
    ["does not parse", `${entry("kept", "read")}- { name: [`],
    ["is no list", "name: kept"],
    ["has a mistake", entry("kept", "read") + entry("typo", "opreate")],
    ["is too large", "#".repeat(1_000_001)],
  ] as const)("grants nothing while the file %s", ([, text]) =>
    Effect.gen(function* () {
      const server = yield* startWithFile(entry("gone", "admin") + entry("kept", "read"))
      const scopes = server.scopes("gone-s3cret", "kept-s3cret", "root")
      yield* server.subscribe("gone-s3cret")
      yield* Effect.andThen(server.write(text), twoSeconds)
      assert.deepStrictEqual(yield* scopes, ["UNAUTHENTICATED", "UNAUTHENTICATED", "ADMIN"])
      yield* server.haveEnded("gone-s3cret")
      yield* Effect.andThen(server.write(entry("kept", "read")), twoSeconds)
      assert.deepStrictEqual(yield* scopes, ["UNAUTHENTICATED", "READ", "ADMIN"])
    }),
  )

  it.effect("ends the subscriptions of a removed token whose client does not answer the close frame", () =>
    Effect.gen(function* () {
      const { url, write, engine } = yield* startWithFile(entry("gone", "read"))
      const socket = yield* Effect.acquireRelease(
        Effect.sync(() => new WebSocket(url, "graphql-transport-ws", { headers: bearer("gone-s3cret") })),
        (one) => Effect.sync(() => one.terminate()),
      )
      yield* Effect.promise(() => once(socket, "open"))
      socket.send(JSON.stringify({ type: "connection_init" }))
      yield* Effect.promise(() => once(socket, "message"))
      const payload = { query: "subscription { matches { position } }" }
      socket.send(JSON.stringify({ type: "subscribe", id: "1", payload }))
      yield* waitUntil("it runs", () => engine.running === 1)
      socket.pause()
      yield* Effect.andThen(write("[]"), twoSeconds)
      yield* turns(50)
      assert.strictEqual(engine.running, 0)
    }),
  )

  it.effect("does not run a request whose body arrives after its token was removed", () =>
    Effect.gen(function* () {
      const { url, write, engine } = yield* startWithFile(entry("gone", "admin"))
      const headers = { ...bearer("gone-s3cret"), "content-type": "application/json", expect: "100-continue" }
      const slow = request(url, { method: "POST", headers })
      const failed = once(slow, "error")
      yield* Effect.promise(() => once(slow, "continue"))
      yield* Effect.andThen(write("[]"), twoSeconds)
      slow.end(JSON.stringify({ query: 'mutation { deleteSink(id: "alerts") }' }))
      yield* Effect.promise(() => failed)
      assert.isEmpty(engine.calls)
    }),
  )

  it.effect("never falls open: not while the file is half-written, invalid, empty or missing", () =>
    Effect.gen(function* () {
      const whole = "- name: ann\n  scope: admin\n  token: ann-s3cret\n"
      const { tokensFile, write, scopes, metrics, logs, subscribe, haveEnded } = yield* startWithFile(whole)
      const expect = Effect.fnUntraced(function* (ann: string, isTrouble: boolean) {
        const refused = ["", "a", sha256("ann-s3cret")]
        assert.deepStrictEqual(yield* scopes("ann-s3cret", ...refused), [ann, ...refused.map(() => "UNAUTHENTICATED")])
        assert.strictEqual((yield* metrics("root")).includes('cause="tokens_refused"'), isTrouble)
      })
      yield* subscribe("ann-s3cret")
      for (const part of ["", whole.slice(0, whole.indexOf("nn-s3cret")), whole]) {
        yield* Effect.andThen(write(part), advance(1))
        yield* expect("ADMIN", false)
      }
      yield* Effect.andThen(write(`${whole}- { name: bob, scope: read, bob-s3cret }`), twoSeconds)
      yield* expect("UNAUTHENTICATED", true)
      assert.lengthOf(
        logs.filter((line) => /none of its tokens is valid: entry 2.*line 4/.test(line)),
        1,
      )
      yield* haveEnded("ann-s3cret")

      yield* Effect.andThen(write(""), twoSeconds)
      yield* expect("UNAUTHENTICATED", false)
      yield* Effect.andThen(write(whole), twoSeconds)
      yield* expect("ADMIN", false)
      rmSync(tokensFile)
      yield* twoSeconds
      yield* expect("UNAUTHENTICATED", true)
      assert.notInclude(logs.join(), "s3cret")
    }),
  )

  it.effect("raises its alert while the file is refused", () =>
    Effect.gen(function* () {
      const { write, metrics } = yield* startWithFile("[]")
      for (const [text, alerts] of [
        ["[", ["TokensRefused"]],
        [entry("ann", "read"), []],
      ] as const) {
        yield* Effect.andThen(write(text), twoSeconds)
        const troubles = (yield* metrics("root")).match(/^blockwatcher_trouble.*/gm)?.join("\n") ?? ""
        assert.isNull(yield* checkAlerts([troubles, troubles], alerts))
      }
    }),
  )

  it.effect("needs a token even if the file has none, and only counts the requests without one", () =>
    Effect.gen(function* () {
      const tokensFile = `${yield* temporaryFolder}/tokens.yaml`
      writeFileSync(tokensFile, "# nobody yet\n")
      const { url, metrics, logs } = yield* start({ tokensFile })
      const logged = logs.length
      assert.include(yield* metrics(""), "UNAUTHENTICATED")
      for (const send of Object.values(transports)) {
        assert.notExists((yield* Effect.promise(() => send(url, "wrong", { query: "{ me { name } }" }))).data)
      }
      assert.lengthOf(logs, logged)
      writeFileSync(tokensFile, entry("prometheus", "read"))
      yield* twoSeconds
      assert.match(yield* metrics("prometheus-s3cret"), /^blockwatcher_unauthenticated_requests_total 6$/m)
      const headers = { ...bearer("prometheus-s3cret"), origin: "https://app.example.com" }
      assert.strictEqual((yield* Effect.promise(() => fetch(`${url}?query={me{name}}`, { headers }))).status, 200)
    }),
  )
})

describe("a program's authenticate", () => {
  it.effect("must return monitors for the scope subscribe, and for no other", () =>
    Effect.gen(function* () {
      const callers: Record<string, Caller> = {
        page: { name: "page", scope: "subscribe", monitors: ["sales"] },
        without: { name: "page", scope: "subscribe" },
        read: { name: "page", scope: "read", monitors: ["sales"] },
      }
      const { scopes } = yield* start({ authenticate: async (token) => callers[Redacted.value(token)]! })
      assert.deepStrictEqual(yield* scopes(...Object.keys(callers)), ["SUBSCRIBE", "UNAVAILABLE", "UNAVAILABLE"])
    }),
  )

  it.effect.each([
    [null, "UNAUTHENTICATED"],
    [{ name: "ann", scope: "read" }, "FORBIDDEN"],
  ] as const)("stops the later mutations of a request once it answers %j", ([later, code]) =>
    Effect.gen(function* () {
      for (const send of Object.values(transports)) {
        const query = 'mutation { a: pauseSink(id: "alerts") { id } b: resumeSink(id: "alerts") { id } }'
        const authenticate = (): Effect.Effect<Caller | null> =>
          Effect.succeed(engine.calls.length === 0 ? { name: "ann", scope: "admin" } : later)
        const { url, engine } = yield* start({ authenticate })
        const { errors }: Answer = yield* Effect.promise(() => send(url, "any", { query }))
        assert.strictEqual(errors?.[0]?.extensions?.code, code)
        assert.lengthOf(engine.calls, 1)
      }
    }),
  )

  it.effect("decides on unknown tokens, and ends subscriptions when it refuses, lowers, fails or hangs", () =>
    Effect.gen(function* () {
      const operator = Effect.succeed<Caller>({ name: "someone", scope: "operate" })
      const tokens = ["stays", "hangs", "gone", "down", "fails", "odd"]
      const answers = new Map<string, Effect.Effect<Caller | null, Error>>(tokens.map((token) => [token, operator]))
      const { url, scopes, subscribe, haveEnded } = yield* start({
        token: Redacted.make("root"),
        authenticate: (token) => answers.get(Redacted.value(token)) ?? Effect.succeed(null),
      })
      assert.deepStrictEqual(yield* scopes("root", "stays", "other"), ["ADMIN", "OPERATE", "UNAUTHENTICATED"])
      yield* Effect.forEach(tokens, subscribe)
      answers.delete("gone")
      answers.set("hangs", Effect.never)
      answers.set("down", Effect.succeed({ name: "someone", scope: "read" }))
      answers.set("fails", Effect.fail(new Error("the directory is down")))
      answers.set("odd", Effect.succeed({ name: "someone", scope: "owner" as never }))
      yield* twoSeconds
      yield* haveEnded("gone", "down", "fails", "odd")
      assert.deepStrictEqual(yield* scopes("fails", "odd"), ["UNAVAILABLE", "UNAVAILABLE"])
      yield* advance(8)
      yield* haveEnded("hangs")

      let code = 0
      const client = webSocketClient(url, { connectionParams: bearer("fails"), onClose: (given) => (code = given) })
      client.subscribe({ query: "{ me { name } }" }, { next: () => {}, error: () => {}, complete: () => {} })
      yield* tickUntil("the connection is told to try again", () => code === 1013)
    }),
  )
})

describe("an admin token that is a Config", () => {
  const withVariables = (env: Record<string, string>) =>
    Effect.provide(ConfigProvider.layer(ConfigProvider.fromEnv({ env, preserveEmptyStrings: true })))

  it.effect("is read at the start, which fails if it is unset or empty", () =>
    Effect.gen(function* () {
      for (const token of [Config.Redacted("ADMIN"), Config.String("ADMIN")]) {
        const { scopes } = yield* start({ token }).pipe(withVariables({ ADMIN: "root" }))
        assert.deepStrictEqual(yield* scopes("root", "other"), ["ADMIN", "UNAUTHENTICATED"])
        const unset = yield* Effect.flip(start({ token }).pipe(withVariables({})))
        assert.include(unset.message, "ADMIN is not set")
        const empty = yield* Effect.flip(start({ token }).pipe(withVariables({ ADMIN: " " })))
        assert.include(empty.message, "empty")
      }
    }),
  )
})

const environmentOf = (variables: Record<string, string>) =>
  Effect.provide(readEnvironment(), [
    ConfigProvider.layer(ConfigProvider.fromEnv({ env: variables, preserveEmptyStrings: true })),
    NodeFileSystem.layer,
  ])

describe("a tokens file", () => {
  it.effect("is read as people write it", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const digest = sha256("0123")
      const files = {
        "a.yaml": "\uFEFF# ours\r\n- name: Zoë\r\n  scope: READ\r\n  token: 0123 \r\n",
        "b.json": `[\n\t{ "name": "Zoë", "scope": "read", "sha256": "${digest.toUpperCase()}" }, // hers\n]`,
        tokens: '\uFEFF[{ "name": "Zoë", "scope": "read", "token": "0123", "sha256": null }]',
      }
      for (const [name, contents] of Object.entries(files)) {
        writeFileSync(join(folder, name), contents)
        assert.deepStrictEqual([...(yield* readTokens(join(folder, name)))], [[digest, { name: "Zoë", scope: "read" }]])
      }
    }),
  )

  it.effect.each([
    ["tokens: [s3cret]", "expected a list"],
    ["- s3cret", "entry 1: expected { name, scope, token } (line 1, column 3)"],
    ["- { name: a, scope: s3cret, token: t }", "scope must be subscribe, read, operate or admin"],
    ["- { name: a, scope: subscribe, token: s3cret }", "the scope subscribe needs monitors"],
    ["- { name: a, scope: subscribe, monitors: s3cret, token: t }", "the scope subscribe needs monitors"],
    ["- { name: a, scope: read, monitors: [s3cret], token: t }", "the scope read reads every monitor"],
    ["- { name: a, scope: read }", "give either token or sha256"],
    ["- { name: a, scope: read, token:s3cret }", "the only keys are"],
    ['- { name: a, scope: read, token: "" }', "token must be printable"],
    ["- { name: a, scope: read, token: env:s3cret }", "cannot be a reference"],
    ["- { name: a, scope: read, sha256: s3cret }", "64 hex digits"],
    ['- { name: a, scope: read, token: "s3cret }', "invalid YAML"],
    ["- { name: a, scope: read, scope: admin, token: s3cret }", "repeated"],
    [entry("anonymous", "read"), "name is reserved"],
    [entry("a", "read").replace("name: a", "name: the server"), "name is reserved"],
    [entry("a", "read") + entry("a", "admin"), "entry 2: an earlier entry has the same name"],
    [`${entry("a", "read")}- { name: b, scope: admin, sha256: "${sha256("a-s3cret")}" }`, "the same token"],
  ])("is refused without showing a token: %s", ([text, expected]) =>
    Effect.gen(function* () {
      const problem = yield* Effect.flip(parseTokens("tokens.yaml", text!))
      assert.include(problem, expected!)
      assert.notInclude(problem, "s3cret")
    }),
  )

  it.effect("must be valid at the start, and then counts as a token", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const file = `${folder}/tokens.yaml`
      const refusal = (path: string) =>
        Effect.map(Effect.flip(environmentOf({ BLOCKWATCHER_TOKENS_FILE: path })), ({ message }) => message)
      assert.include(yield* refusal(""), "expected the path of a file")
      assert.include(yield* refusal(file), "there is no such file")
      assert.include(yield* refusal(folder), "not a regular file")
      writeFileSync(file, "#".repeat(1_000_001))
      assert.include(yield* refusal(file), "larger than 1000000 bytes")
      writeFileSync(file, entry("ann", "read"))
      const environment = yield* environmentOf({
        BLOCKWATCHER_TOKENS_FILE: file,
        BLOCKWATCHER_HOST: "0.0.0.0",
        BLOCKWATCHER_ALLOWED_ORIGINS: "*",
      })
      const text = banner({ url: "http://localhost:4000/graphql", consoleUrl: "", environment })
      assert.include(text, `by the tokens in ${file}`)
    }),
  )

  it.live("gets its entries from `token new`, and is validated by `check`", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const file = `${cwd}/tokens.yaml`
      const run = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
        const { ended, output } = yield* launchNode([BIN, ...args], { cwd, env: { BLOCKWATCHER_TOKENS_FILE: file } })
        return { code: yield* ended, ...output }
      })
      const made = yield* run("token", "new", "ci", "--scope", "operate")
      const token = made.stderr.trim().split("\n").at(-1)!
      assert.notInclude(made.stdout, token)
      writeFileSync(file, made.stdout)
      assert.deepStrictEqual([...(yield* readTokens(file))], [[sha256(token), { name: "ci", scope: "operate" }]])
      const again = yield* run("token", "new", "ci", "--scope", "read")
      assert.deepStrictEqual([again.code, again.stdout], [1, ""])
      const page = yield* run("token", "new", "page", "--scope", "subscribe", "--monitor", "a", "--monitor", "b")
      writeFileSync(file, page.stdout)
      assert.deepStrictEqual(
        [...(yield* readTokens(file)).values()],
        [{ name: "page", scope: "subscribe", monitors: ["a", "b"] }],
      )
      for (const flags of ["--scope subscribe", "--scope read --monitor a"]) {
        const { code, stdout, stderr } = yield* run("token", "new", "other", ...flags.split(" "))
        assert.deepStrictEqual([code, stdout], [1, ""])
        assert.include(stderr, "--monitor")
      }
      writeFileSync(file, made.stdout + entry("bob", "boss"))
      const checked = yield* run("check")
      assert.strictEqual(checked.code, 1)
      assert.match(checked.stderr, /BLOCKWATCHER_TOKENS_FILE.*entry 2: scope must be .*line 2/)
    }),
  )
})
