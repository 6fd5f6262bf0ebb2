import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"
import { afterAll, assert, describe, it } from "@effect/vitest"
import { credsAuthenticator, nkeys } from "@nats-io/transport-node"
import { Effect, Exit, Scope } from "effect"
import { Deliveries, matchOf } from "../../../../core/plugin/conformance/deliveries.ts"
import { sinkConformance } from "../../../../core/plugin/index.ts"
import nats from "../../../../plugins/sinks/nats/index.ts"
import { startNats, SUBJECT } from "../../../support/brokers/nats.ts"
import { makeCertificate, makeCertificateFor } from "../../../support/destinations/email.ts"
import { freePort } from "../../../support/free-port.ts"
import { startHttpProxy } from "../../../support/http-proxy.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { waitFor } from "../../../support/wait.ts"
import { aMatch, makeSink, matchDelivery, pluginServices } from "../sink.ts"

const SECRET = "hunter2-Secret"
const services = pluginServices({ SECRET })
const deliveries = new Deliveries()

const test = (
  name: string,
  body: () => Effect.gen.Return<void, unknown, Effect.Services<ReturnType<typeof makeSink>>>,
) => it.live(name, () => Effect.provide(Effect.scoped(Effect.gen(body)), services))

/** The outcome of one delivery, as text. */
const outcomeOf = (sink: Effect.Success<ReturnType<typeof makeSink>>, match = aMatch("a")) =>
  Effect.match(sink.deliver(...matchDelivery(match)), {
    onSuccess: () => "stored",
    onFailure: (error) => `${error._tag === "Transient" && error.blocked ? "blocked" : error._tag}: ${error.reason}`,
  })

const tryWith = (config: object) => Effect.flatMap(makeSink(nats, config), outcomeOf)
const checkWith = (config: object) => Effect.flatMap(makeSink(nats, config), ({ check }) => check!)

/** The first message of a server, which it sends in clear text. */
const greetingOf = (port: number) =>
  Effect.promise(async () => {
    const socket = connect(port, "127.0.0.1")
    const [greeting] = await once(socket, "data")
    socket.destroy()
    return String(greeting)
  })

/** An operator with one account, as `nsc` makes them, and the credentials file of a user. */
const makeOperator = () => {
  const [operator, system, account, user] = [
    nkeys.createOperator(),
    nkeys.createAccount(),
    nkeys.createAccount(),
    nkeys.createUser(),
  ]
  const encode = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url")
  const jwt = (issuer: typeof user, subject: typeof user, claims: object) => {
    const body = { iss: issuer.getPublicKey(), sub: subject.getPublicKey(), nats: { ...claims, version: 2 } }
    const signed = `${encode({ typ: "JWT", alg: "ed25519-nkey" })}.${encode(body)}`
    return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString("base64url")}`
  }
  const unlimited = { subs: -1, data: -1, payload: -1 }
  const limits = { ...unlimited, conn: -1, disk_storage: -1, streams: -1, consumer: -1 }
  const block = (name: string, text: string) => `-----BEGIN ${name}-----\n${text}\n------END ${name}------\n`
  return {
    settings: `operator: "${jwt(operator, operator, { type: "operator" })}"
      system_account: ${system.getPublicKey()}
      resolver: MEMORY
      resolver_preload {
        ${system.getPublicKey()}: "${jwt(operator, system, { type: "account" })}"
        ${account.getPublicKey()}: "${jwt(operator, account, { type: "account", limits })}"
      }`,
    file: `${block("NATS USER JWT", jwt(account, user, { type: "user", ...unlimited }))}\n${block("USER NKEY SEED", Buffer.from(user.getSeed()).toString())}`,
  }
}

describe("the nats sink", async () => {
  const scope = Scope.makeUnsafe()
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  const users = `authorization { users: [
    { user: writer, password: "${SECRET}" }
    { user: narrow, password: "${SECRET}", permissions: { publish: "${SUBJECT}" } }
    { user: deaf, password: "${SECRET}", permissions: { subscribe: other } }
  ] }`
  const [server, receiver] = await Effect.runPromise(
    Scope.provide(
      Effect.all([startNats({ settings: users, client: { user: "writer", pass: SECRET } }), startReceiver()]),
      scope,
    ),
  )
  const config = { ...server.config, username: "writer", password: "env:SECRET" }

  const checks = sinkConformance({
    plugin: nats,
    environment: services,
    config,
    refusedConfigs: [{}, { ...config, urls: [] }, { ...config, password: "env:UNSET" }],
    failures: [
      { name: "a wrong password", config: { ...config, password: `${SECRET}!` }, expected: "Transient" },
      { name: "no stream", config: { ...config, subject: "other" }, expected: "Transient" },
    ],
    // An HTTP server waits for the client to speak first.
    stalled: { ...config, urls: [new URL(receiver.origin).host] },
    secrets: [SECRET],
  })
  for (const check of checks) it.live(check.name, () => check.effect)

  test("names each mistake in a config", function* () {
    const mistakes: ReadonlyArray<readonly [object, RegExp]> = [
      [{ urls: ["http://host"] }, /urls.0: .*start with nats:\/\/ or tls:\/\//],
      [{ urls: ["one:4222,two:4222"] }, /several servers/],
      [{ urls: [`nats://user:${SECRET}/x@host`] }, /write \/ as %2F/],
      [{ urls: ["nats://host/subject"] }, /no path/],
      [{ urls: ["tls://host"], tls: false }, /asks for TLS/],
      [{ subject: "chain.*" }, /wildcard/],
      [{ subject: "chain matches" }, /not a subject/],
      [{ username: "me" }, /password: it is missing/],
      [{ urls: ["nats://a:b@host"], token: SECRET }, /token: urls gives a login too/],
      [{ credentials: "/etc/user.creds" }, /write file:PATH/],
      [{ tls: { ca: "ca.pem" } }, /tls.ca: .*write file:PATH/],
    ]
    for (const [mistake, expected] of mistakes) {
      const { reason } = yield* Effect.flip(makeSink(nats, { ...server.config, ...mistake }))
      assert.match(reason, expected)
      assert.notInclude(reason, SECRET)
    }
  })

  test("stores the canonical JSON under the delivery id, once, and connects again after a restart", function* () {
    const server = yield* startNats()
    const sink = yield* makeSink(nats, server.config)
    const backlog = [..."abc"].map((letter) => deliveries.match(matchOf(letter)))
    assert.strictEqual(yield* sink.deliverMany!(backlog.slice(0, 2)), 2)
    yield* server.kill
    assert.match(yield* outcomeOf(sink), /^Transient: 127.0.0.1:\d+: /)
    assert.strictEqual((yield* sink.check!).result, "UNKNOWN")
    yield* server.start
    for (const { event, delivery } of backlog) yield* sink.deliver(event, delivery)
    const reset = { type: "reset", network: "net", after: { primary: 1, secondary: 0 } } as const
    const last = { id: "reset", body: JSON.stringify(reset) }
    yield* sink.reset!(reset, { ...last, attempt: 1, nonce: null })
    assert.deepStrictEqual(yield* server.consume, [
      ...backlog.map(({ delivery: { id, body } }) => ({ id, body })),
      last,
    ])
  })

  test("says what to do about a full stream and a message that is too large", function* () {
    const server = yield* startNats({ settings: "max_payload: 4096", stream: { max_msg_size: 2_048 } })
    const sink = yield* makeSink(nats, server.config)
    const sized = (bytes: number) => aMatch("large", { data: "x".repeat(bytes) })
    assert.match(yield* outcomeOf(sink, sized(5_000)), /^TooLarge: .*raise its max_payload/)
    assert.match(yield* outcomeOf(sink, sized(3_000)), /^TooLarge: .*raise its max_msg_size/)
    yield* server.fill(1)
    assert.match(yield* outcomeOf(sink, aMatch("first")), /^stored/)
    assert.match(yield* outcomeOf(sink), /^Transient: the stream of chain.matches is full .*raise its limits/)
    yield* server.fill(null)
    assert.strictEqual(yield* outcomeOf(sink), "stored")
    assert.strictEqual(yield* server.count, 2)
  })

  test("says that no stream stores the subject, even if a subscriber answers", function* () {
    const other = { ...config, subject: "other" }
    assert.match(yield* tryWith(other), /^blocked: no stream stores the subject other; .*create one/)
    assert.strictEqual((yield* checkWith(other)).result, "REFUSED")
    const sink = yield* makeSink(nats, other)
    const outcome = yield* server.use(async (client) => {
      client.subscribe("other", { callback: (_, message) => void message.respond("{}") })
      await client.flush()
      assert.strictEqual((await Effect.runPromise(sink.check!)).result, "UNKNOWN")
      return Effect.runPromise(outcomeOf(sink))
    })
    assert.match(outcome, /^Transient: .*check that a stream stores it/)
  })

  test("finds a stream beyond a leaf node, and stores nothing to do so", function* () {
    const address = `127.0.0.1:${yield* Effect.promise(freePort)}`
    const hub = yield* startNats({ settings: `leafnodes { listen: "${address}" }` })
    const own = `store_dir: "${yield* temporaryFolder}"`
    for (const storage of ["", `jetstream { ${own} }`, `jetstream { ${own}, domain: edge }`]) {
      const settings = `${storage}\nleafnodes { remotes: [{ url: "nats://${address}" }] }`
      const leaf = yield* startNats({ stream: null, settings })
      const sink = yield* makeSink(nats, leaf.config)
      yield* waitFor("the leaf knows the hub", outcomeOf(sink, aMatch(`${leaf.port}`)), (text) => text === "stored")
      const count = yield* hub.count
      assert.deepStrictEqual(yield* sink.check!, { result: "GOOD", reason: null }, storage)
      assert.strictEqual(yield* hub.count, count)
      assert.strictEqual((yield* checkWith({ ...leaf.config, subject: "other" })).result, "REFUSED")
      yield* leaf.kill
    }
  })

  test("publishes through a proxy", function* () {
    const { env, asked } = yield* startHttpProxy()
    assert.strictEqual(yield* Effect.provide(tryWith(config), pluginServices({ ...env, SECRET })), "stored")
    assert.deepStrictEqual(asked, [`CONNECT 127.0.0.1:${server.port}`])
  })

  test("logs in with a password, and says what a user lacks", function* () {
    assert.deepStrictEqual(yield* checkWith(config), { result: "GOOD", reason: null })
    assert.strictEqual(
      yield* tryWith({ ...server.config, urls: [`writer:${SECRET}@127.0.0.1:${server.port}`] }),
      "stored",
    )
    assert.match(yield* tryWith(server.config), /^blocked: .*refused the login .*set a valid username/)
    assert.strictEqual((yield* checkWith({ ...config, password: "wrong" })).result, "REFUSED")
    const narrow = { ...config, username: "narrow" }
    assert.strictEqual(yield* tryWith(narrow), "stored")
    assert.match((yield* checkWith(narrow)).reason!, /login is good, but/)
    assert.match(yield* tryWith({ ...narrow, subject: "other" }), /^blocked: .*allow this user to publish to other/)
    const deaf = yield* makeSink(nats, { ...config, username: "deaf" })
    for (const _ of [1, 2]) assert.match(yield* outcomeOf(deaf), /^blocked: .*subscribe to _INBOX/)
  })

  test("logs in with a token", function* () {
    const { config, port } = yield* startNats({
      settings: `authorization { token: "${SECRET}" }`,
      client: { token: SECRET },
    })
    assert.strictEqual(yield* tryWith({ ...config, token: "env:SECRET" }), "stored")
    assert.strictEqual(yield* tryWith({ ...config, urls: [`nats://${SECRET}@127.0.0.1:${port}`] }), "stored")
    assert.match(yield* tryWith({ ...config, token: "wrong" }), /^blocked: .*refused the login/)
  })

  test("logs in with a credentials file", function* () {
    const { settings, file } = makeOperator()
    const { config } = yield* startNats({ settings, client: { authenticator: credsAuthenticator(Buffer.from(file)) } })
    const folder = yield* temporaryFolder
    yield* writeFiles(folder, { good: file, windows: file.replaceAll("\n", "\r\n"), foreign: makeOperator().file })
    const tryFile = (name: string) => tryWith({ ...config, credentials: `file:${folder}/${name}` })
    assert.deepStrictEqual([yield* tryFile("good"), yield* tryFile("windows")], ["stored", "stored"])
    assert.match(yield* tryFile("foreign"), /^blocked: .*refused the login/)
  })

  test("verifies the server's certificate, shows its own, and never falls back to clear text", function* () {
    const [own, client, folder] = [yield* makeCertificate, yield* makeCertificate, yield* temporaryFolder]
    yield* writeFiles(folder, { ...own, ca: client.cert })
    const tls = { ca: own.cert, ...client }
    const byAddress = { ...tls, host: "127.0.0.1", servername: undefined }
    const secure = yield* startNats({
      settings: `tls { cert_file: "${folder}/cert", key_file: "${folder}/key", ca_file: "${folder}/ca", verify: true, timeout: 20 }`,
      client: { tls: byAddress },
    })
    const tryTls = (more: object) => tryWith({ ...secure.config, ...more })
    assert.strictEqual(yield* tryTls({ tls: { ...tls, ca: `file:${folder}/cert` } }), "stored")
    assert.match(yield* tryTls({}), /^blocked: .*set tls.ca/)
    // The server's reset can overtake its alert, and then only a retry learns the reason.
    const refusal = waitFor(
      "the alert arrives",
      tryTls({ tls: { ca: own.cert } }),
      (text) => !/ECONNRESET|EPIPE/.test(text),
    )
    assert.match(yield* refusal, /^blocked: .*set tls.cert and tls.key/)
    assert.match(yield* tryTls({ tls, urls: [`tls://localhost:${secure.port}`] }), /^blocked: .*name that is on the/)
    assert.match((yield* Effect.flip(tryTls({ tls: { ...tls, key: own.key } }))).reason, /not the key of tls.cert/)
    assert.match(yield* tryWith({ ...config, tls: true }), /^blocked: .*offers no TLS/)
  })

  test("obeys the egress policy, also for a server that the cluster advertises", function* () {
    const route = `127.0.0.1:${yield* Effect.promise(freePort)}`
    const first = yield* startNats({ stream: null, settings: `cluster { name: test, listen: "${route}" }` })
    const settings = `cluster { name: test, listen: "127.0.0.1:-1", routes: ["nats://${route}"] }`
    yield* startNats({ host: "127.0.0.2", stream: null, settings })
    const advertised = first.use(async ({ info }) => info?.connect_urls ?? [])
    yield* waitFor("the servers know each other", advertised, ({ length }) => length === 2)
    const allowing = (...allow: ReadonlyArray<string>) =>
      Effect.provide(makeSink(nats, first.config), pluginServices({}, { loopback: false, allow }))
    const [none, one, both] = [yield* allowing(), yield* allowing("127.0.0.1/32"), yield* allowing("127.0.0.0/30")]
    assert.match(yield* outcomeOf(none), /^blocked: .*the egress policy does not allow 127.0.0.1/)
    // This cluster has no stream, so that answer shows a connection.
    for (const sink of [one, both]) assert.match(yield* outcomeOf(sink), /no stream/)
    yield* first.kill
    yield* waitFor("it fails over", outcomeOf(both), (outcome) => outcome.includes("no stream"))
    assert.match(yield* outcomeOf(one), /^Transient: .*connection refused.*the egress policy does not allow 127.0.0.2/)
  })

  // The addresses arrive before TLS begins, so anyone on the way can replace them.
  test("with TLS, fails over only to a server whose certificate has the configured name", function* () {
    const [own, foreign] = [yield* makeCertificate, yield* makeCertificateFor("DNS:localhost")]
    const ca = own.cert + foreign.cert
    const startWith = Effect.fnUntraced(function* (certificate: typeof own, cluster: string) {
      const folder = yield* temporaryFolder
      yield* writeFiles(folder, certificate)
      const tls = `tls { cert_file: "${folder}/cert", key_file: "${folder}/key", timeout: 20 }`
      return yield* startNats({ stream: null, settings: `${tls}\n${cluster}` })
    })
    for (const [certificate, expected] of [
      [own, /no stream/],
      [foreign, /name that is on the/],
    ] as const) {
      const route = `127.0.0.1:${yield* Effect.promise(freePort)}`
      const first = yield* startWith(own, `cluster { name: test, listen: "${route}" }`)
      const cluster = `cluster { name: test, listen: "127.0.0.1:-1", routes: ["nats://${route}"] }`
      yield* startWith(certificate, `client_advertise: localhost\n${cluster}`)
      yield* waitFor("the first advertises the second", greetingOf(first.port), (text) => text.includes("localhost:"))
      const sink = yield* makeSink(nats, { ...first.config, tls: { ca } })
      assert.match(yield* outcomeOf(sink), /no stream/)
      yield* first.kill
      const isSettled = (outcome: string) => /no stream|name that is on the/.test(outcome)
      assert.match(yield* waitFor("it has tried the other server", outcomeOf(sink), isSettled), expected)
    }
  })

  test("fails over to a server that has joined the cluster after it connected", function* () {
    const route = `127.0.0.1:${yield* Effect.promise(freePort)}`
    const first = yield* startNats({ stream: null, settings: `cluster { name: test, listen: "${route}" }` })
    const sink = yield* Effect.provide(makeSink(nats, first.config), pluginServices({}, { loopback: true, allow: [] }))
    assert.match(yield* outcomeOf(sink), /no stream/)
    const settings = `cluster { name: test, listen: "127.0.0.1:-1", routes: ["nats://${route}"] }`
    yield* startNats({ stream: null, settings })
    const advertised = first.use(async ({ info }) => info?.connect_urls ?? [])
    yield* waitFor("the servers know each other", advertised, ({ length }) => length === 2)
    // This answer comes behind the server's notice of the change.
    assert.match(yield* outcomeOf(sink), /no stream/)
    yield* first.kill
    yield* waitFor("it fails over", outcomeOf(sink), (outcome) => outcome.includes("no stream"))
  })
})

describe("the nats sink behind a load balancer without a server", () => {
  test("says that the connection was closed", function* () {
    const server = createServer((socket) => socket.end()).listen(0, "127.0.0.1")
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    yield* Effect.promise(() => once(server, "listening"))
    const urls = [`127.0.0.1:${(server.address() as AddressInfo).port}`]
    assert.match(yield* tryWith({ urls, subject: SUBJECT }), /^Transient: .* closed the connection at once/)
  })
})
