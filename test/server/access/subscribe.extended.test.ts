import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { getNamedType, type GraphQLNamedType, isAbstractType, isLeafType, isNonNullType, isObjectType } from "graphql"
import { follow } from "../../../client/index.ts"
import { restore } from "../../../core/storage/backup/restore.ts"
import { StorageError } from "../../../core/storage/error.ts"
import type { Caller } from "../../../server/access/caller.ts"
import { schema } from "../../../server/graphql/schema.ts"
import type { GraphqlServerOptions } from "../../../server/http.ts"
import { backUp, onSqlite } from "../../core/storage/backup/databases.ts"
import { launchBrowser } from "../../support/browser.ts"
import { graphql, graphqlData, subscribe, webSocketClient } from "../../support/graphql.ts"
import { listen } from "../../support/listen.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import {
  databaseFile,
  openStorage,
  resourcesOf,
  runOver,
  startOver,
  startRuntime,
  type Runtime,
} from "../../support/runtime.ts"
import { transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { wait, waitFor, waitUntil } from "../../support/wait.ts"
import {
  type Answer,
  bearer,
  type Field,
  openEventStream,
  type Operation,
  requiredOf,
  serve,
  transports,
} from "./support.ts"

const monitor = (id: string, network: string) => ({
  id,
  network,
  selector: { name: "Transfer" },
  sinks: ["hidden-sink"],
  labels: { team: "hidden-label" },
})

const NETWORKS = ["hidden-chain", "market", "shop"]

/** Whatever the token "page" must not learn has "hidden" in its name. Every monitor matches every transfer. */
const optionsOf = (feed: ScriptedFeed) => ({
  plugins: [scriptedSource(feed)],
  resources: {
    networks: NETWORKS.map((id) => ({ id, module: "scripted", config: {} })),
    monitors: [
      monitor("sales", "shop"),
      monitor("listings", "market"),
      monitor("hidden-near", "shop"),
      monitor("hidden-far", "hidden-chain"),
    ],
    sinks: [{ id: "hidden-sink", deliver: () => Effect.void }],
  },
})

const CALLERS: Readonly<Record<string, Caller>> = {
  page: { name: "page", scope: "subscribe", monitors: ["sales", "listings"] },
  early: { name: "early", scope: "subscribe", monitors: ["sales", "later"] },
  blind: { name: "blind", scope: "subscribe", monitors: ["later"] },
  admin: { name: "admin", scope: "admin" },
}

const serveOn = (runtime: Runtime, options: Partial<GraphqlServerOptions> = {}) =>
  serve({ authenticate: async (token) => CALLERS[Redacted.value(token)] ?? null, ...options }).pipe(
    Effect.provideContext(runtime),
  )

const start = Effect.fnUntraced(function* (more: object = {}, feed = new ScriptedFeed()) {
  const runtime = yield* startRuntime({ ...optionsOf(feed), ...more })
  const pay = (...values: ReadonlyArray<number>) =>
    Effect.suspend(() => {
      feed.append(...values.map((value) => [transfer(value)]))
      return Effect.forEach(NETWORKS, (id) => waitForCheckpoint(runtime, id, feed.blocks.length))
    })
  return { feed, runtime, pay, url: yield* serveOn(runtime) }
})

/** Fails if a value names something hidden, also inside a position. */
const assertDiscreet = (value: unknown): void => {
  const text = JSON.stringify(value)
  const positions = (text.match(/Wz[\w-]+/g) ?? []).map((position) => Buffer.from(position, "base64url").toString())
  assert.notInclude([text, ...positions].join("\n"), "hidden")
}

const codesOf = ({ errors = [] }: Answer) => errors.map(({ extensions }) => extensions?.code)

const positionOf = (...parts: ReadonlyArray<unknown>) =>
  Buffer.from(JSON.stringify([1, ...parts])).toString("base64url")

const firstEvent = async (url: string, token: string, operation: Operation): Promise<Answer> => {
  let text = ""
  for await (const chunk of (await openEventStream(url, token, operation)).body!.pipeThrough(new TextDecoderStream())) {
    if (/^data: .+\n/m.test((text += chunk))) break
  }
  assertDiscreet(text)
  return JSON.parse(/^data: (.+)$/m.exec(text)![1]!)
}

const TRANSPORTS = { http: transports.http, sse: firstEvent, webSocket: transports.webSocket }

const ALLOWED = {
  Query: "matches me",
  Subscription: "checkpoints feed matches retractions",
  Caller: "name scope",
  MatchEmitted: "emission emissionCursor late life match network position",
  MatchRetracted: "cursor life matchId message monitor network position",
  CheckpointAdvanced: "checkpoint network position",
  Checkpoint: "cursor network updatedAt",
  Cursor: "primary secondary",
  MatchConnection: "edges nodes pageInfo totalCount",
  MatchEdge: "cursor node",
  PageInfo: "endCursor hasNextPage hasPreviousPage startCursor",
  Match: "alert count cursor event id message monitor network paymentId retracted sum time",
  Alert: "escalation firingMatchId id incident key reason reminder since status update",
  Message: "amount fields lapsed links retracted severity status text time title url",
  MessageAmount: "asset token value",
  MessageField: "name url value",
  MessageLink: "name url",
}

/**
 * Asks for each field of the roots, and of every type that an answered field leads to. Returns the fields that were not
 * refused, by type.
 */
const walk = async (send: (operation: Operation) => Promise<Answer>, kinds: ReadonlyArray<string>) => {
  const answered: Record<string, string> = {}
  const seen = new Set<GraphQLNamedType>()

  const ask = async (kind: string, around: (selection: string) => string, field: Field): Promise<string | null> => {
    const required = field.args.filter(({ type }) => isNonNullType(type))
    const declared = required.length === 0 ? "" : `(${required.map(({ name, type }) => `$${name}: ${type}`)})`
    const args = required.map(({ name }) => `${name}: $${name}`)
    if (kind === "subscription" && field.args.some(({ name }) => name === "after")) args.push('after: "0"')
    const call = args.length === 0 ? field.name : `${field.name}(${args})`
    const selection = isLeafType(getNamedType(field.type)) ? call : `${call} { __typename }`
    const query = `${kind} ${declared} { ${around(selection)} }`
    const answer = await send({ query, variables: requiredOf(required) })
    assertDiscreet(answer)
    if (answer.data != null) {
      assert.isEmpty(codesOf(answer), query)
      return call
    }
    assert.deepStrictEqual(codesOf(answer), ["FORBIDDEN"], query)
    return null
  }

  const visit = async (kind: string, around: (selection: string) => string, type: GraphQLNamedType): Promise<void> => {
    if (seen.has(type)) return
    seen.add(type)
    for (const one of isAbstractType(type) ? schema.getPossibleTypes(type) : [])
      await visit(kind, (selection) => around(`... on ${one.name} { ${selection} }`), one)
    if (!isObjectType(type)) return
    for (const field of Object.values(type.getFields())) {
      const call = await ask(kind, around, field)
      if (call === null) continue
      answered[type.name] = `${answered[type.name] ?? ""} ${field.name}`.trim()
      await visit(kind, (selection) => around(`${call} { ${selection} }`), getNamedType(field.type))
    }
  }

  for (const kind of kinds) await visit(kind, (selection) => selection, schema.getRootType(kind as never)!)
  return answered
}

describe("a token with the scope subscribe", () => {
  it.live("gets only the listed fields of the whole schema, by every transport, and writes nothing", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { feed, pay } = yield* start({ path })
          yield* pay(1, 2)
          feed.fork(1, "b", [])
          yield* pay(3)
        }),
      )
      // No network runs and no sign of life is renewed, so that every write would be the token's.
      const storage = { ...(yield* openStorage(path)), renewSign: () => Effect.void }
      const runtime = yield* runOver(storage, { ...optionsOf(new ScriptedFeed()), startAfter: Effect.never })
      const url = yield* serveOn(runtime)
      const database = new DatabaseSync(path, { readOnly: true })
      yield* Effect.addFinalizer(() => Effect.sync(() => database.close()))
      const version = () => database.prepare("PRAGMA data_version").get()
      const before = version()

      yield* wait(async () => {
        for (const [name, send] of Object.entries(TRANSPORTS)) {
          const kinds = name === "http" ? ["query", "mutation"] : ["subscription", "query", "mutation"]
          const answered = await walk((operation) => send(url, "page", operation), kinds)
          if (name === "http") assert.include(ALLOWED, answered)
          else assert.deepStrictEqual(answered, ALLOWED, name)

          for (const query of [
            '{ matches(search: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8") { nodes { id } } }',
            "{ matches(acknowledged: true) { nodes { id } } }",
            "{ matches { nodes { id: deliveries { sink } } } }",
            "query { matches { ...page } } fragment page on MatchConnection { nodes { message { labels } } }",
            "query { ...root } fragment root on Query { me { name } sinks { id } }",
          ]) {
            assert.deepStrictEqual(codesOf(await send(url, "page", { query })), ["FORBIDDEN"], query)
          }
          // Other tokens get an audit entry for these.
          for (const query of ["mutation { deleteSink(id: 1.5) }", "mutation ($id: ID!) { deleteSink(id: $id) }"])
            assert.isNotEmpty((await send(url, "page", { query })).errors!)
          const introspection = await send(url, "page", { query: "{ __schema { queryType { name } } }" })
          assert.deepStrictEqual(introspection.data, { __schema: { queryType: { name: "Query" } } })
        }
        assert.deepStrictEqual(version(), before)
        await transports.http(url, "admin", { query: "mutation { deleteSink(id: 1.5) }" })
        assert.notDeepEqual(version(), before)
      })
    }),
  )

  it.live("gets the items and checkpoints of its monitors, and cannot tell whether others exist", () =>
    Effect.gen(function* () {
      const { url, pay } = yield* start()
      yield* pay(1)
      const ask = (query: string, variables: Record<string, unknown> = {}, token = "page") =>
        wait(() => transports.webSocket(url, token, { query, variables }))

      for (const size of ["first: 1", "first: 9", "last: 1", "last: 9"]) {
        const query = `{ matches(${size}) { edges { cursor node { monitor } } pageInfo { startCursor endCursor } } }`
        const { data } = yield* ask(query)
        assertDiscreet(data)
        assert.lengthOf(data.matches.edges, size.endsWith("1") ? 1 : 2)
      }

      for (const field of [
        "query { matches",
        "subscription { matches",
        "subscription { feed",
        "subscription { retractions",
      ]) {
        for (const argument of ["monitor", "network"]) {
          const query = field.replace("{", "($id: ID) {") + `(${argument}: $id) { __typename } }`
          const real = yield* ask(query, { id: argument === "monitor" ? "hidden-near" : "hidden-chain" })
          assert.deepStrictEqual(codesOf(real), ["FORBIDDEN"])
          assert.deepStrictEqual(real, yield* ask(query, { id: "nothing" }))
        }
      }
      const checkpoint = yield* ask('subscription { checkpoints(network: "hidden-chain") { network } }')
      assert.deepStrictEqual(codesOf(checkpoint), ["FORBIDDEN"])

      // A position can be written by anyone, or come from another token.
      const forged = (network: string) => [
        positionOf(null, { [network]: 999, [`@@${network}`]: 1, [`@${network} 1 1 1 1`]: 0, "@@@hidden-far": 0 }),
        positionOf(null, { [network]: 0 }, { [network]: 1, shop: 2 }, network),
        positionOf(network, { [network]: 0 }),
      ]
      for (const query of [
        'subscription ($at: String) { feed(after: $at, monitor: "sales") { position } }',
        "query ($at: String) { matches(after: $at) { edges { cursor } pageInfo { endCursor } } }",
        "query ($at: String) { matches(before: $at, last: 9) { edges { cursor } pageInfo { endCursor } } }",
      ]) {
        for (const [i, at] of forged("hidden-chain").entries()) {
          const answer = yield* ask(query, { at })
          assertDiscreet(answer)
          assert.deepStrictEqual(answer, yield* ask(query, { at: forged("nothing")[i] }))
        }
      }

      const live = { feed: [] as Array<any>, checkpoints: [] as Array<any> }
      const client = webSocketClient(url, { connectionParams: bearer("page") })
      yield* Effect.addFinalizer(() => wait(async () => client.dispose()))
      for (const [name, call] of [
        ["feed", 'feed(after: "0") { __typename position network ... on MatchEmitted { match { monitor } } }'],
        ["checkpoints", "checkpoints { network cursor { primary } }"],
      ] as const) {
        const next = ({ data }: Pick<Answer, "data">) => live[name].push(data[name])
        client.subscribe({ query: `subscription { ${call} }` }, { next, error: () => {}, complete: () => {} })
      }
      yield* waitUntil("both run", () => live.feed.length >= 2 && live.checkpoints.length >= 2)
      yield* pay(2)
      yield* pay(3)
      const matched = () => live.feed.flatMap(({ match }) => match?.monitor ?? [])
      yield* waitUntil("all has come", () => matched().length >= 6 && live.feed.length >= 8)
      assertDiscreet(live)
      assert.deepStrictEqual(matched().toSorted(), ["listings", "listings", "listings", "sales", "sales", "sales"])
      assert.sameMembers([...new Set(live.checkpoints.map(({ network }) => network))], ["market", "shop"])
    }),
  )

  it.live("is told of a stale position only for its own networks, and can continue", () =>
    Effect.gen(function* () {
      const { url, pay } = yield* start({ settings: { journalDepth: 1, feedRetention: 1 } })
      const query = "query ($at: String) { matches(after: $at) { pageInfo { endCursor } } }"
      yield* pay(1)
      const at = (yield* wait(() => graphqlData(url, query, {}, bearer("page")))).matches.pageInfo.endCursor
      const history = wait(() => graphqlData(url, "{ matchHistory { trimmed } }", {}, bearer("admin")))
      yield* pay(2, 3, 4, 5)
      yield* waitFor("all networks are trimmed", Effect.andThen(pay(6), history), ({ matchHistory }) =>
        matchHistory.every(({ trimmed }: any) => trimmed),
      )
      const feed = "subscription ($at: String) { feed(after: $at) { position } }"
      for (const stale of [query, feed]) {
        const answer = yield* wait(() => transports.webSocket(url, "page", { query: stale, variables: { at } }))
        assertDiscreet(answer)
        assert.deepInclude(answer.errors![0]!.extensions, {
          code: "STALE_POSITION",
          networks: ["market", "shop"],
        } as object)
        const variables = { at: answer.errors![0]!.extensions!.oldest }
        const continued = yield* wait(() => transports.webSocket(url, "page", { query: feed, variables }))
        assert.isEmpty(codesOf(continued))
        assertDiscreet(continued)
      }
    }),
  )

  it.live("is warned of a missing monitor without a fault, and gets its matches once it exists", () =>
    Effect.gen(function* () {
      const { url, pay, runtime } = yield* start()
      yield* pay(1)
      const warnings: Array<string> = []
      const matched: Array<string> = []
      const watch = (token: string, filter: string) => {
        const client = webSocketClient(url, { connectionParams: bearer(token) })
        client.on("ping", (_, payload: any) => warnings.push(payload.warning.message))
        const next = ({ data }: Pick<Answer, "data">) => matched.push(data.matches.match.monitor)
        const query = `subscription { matches${filter} { match { monitor } } }`
        client.subscribe({ query }, { next, error: () => {}, complete: () => {} })
        return Effect.addFinalizer(() => wait(async () => client.dispose()))
      }
      yield* watch("blind", "")
      yield* watch("early", '(monitor: "later")')
      yield* waitUntil("both are warned", () => warnings.length === 2)
      assertDiscreet(warnings)

      // One fault names the problems of all subscribers.
      yield* watch("admin", '(monitor: "typo")')
      const unmatched = wait(() => graphqlData(url, "{ faults { cause text } }", {}, bearer("admin"))).pipe(
        Effect.map(({ faults }) => faults.filter(({ cause }: any) => cause === "subscription_unmatched")),
      )
      const [fault] = yield* waitFor("the admin's fault", unmatched, (faults) => faults.length > 0)
      assert.notMatch(fault.text, /later/)

      yield* resourcesOf(runtime).putMonitor(monitor("later", "hidden-chain"))
      yield* waitUntil(
        "both get it",
        Effect.map(pay(2), () => matched.length >= 2),
      )
      assert.sameMembers([...new Set(matched)], ["later"])
    }),
  )

  it.live("is warned of each of its monitors that is mistyped or deleted, and gets the matches of the others", () =>
    Effect.gen(function* () {
      const { url, pay, runtime } = yield* start()
      yield* pay(1)
      const changes = follow({ url, token: "early", after: "0" })
      const stopped = yield* wait(() => changes.next().catch((error) => error.message))
      yield* wait(() => changes.return())
      assert.match(String(stopped), /monitor "later" does not exist/)

      const warnings: Array<string> = []
      const onWarning = ({ message }: { readonly message: string }) => warnings.push(message)
      const followed = follow({ url, token: "page", after: "0", onWarning })
      yield* Effect.addFinalizer(() => wait(() => followed.return()))
      yield* wait(async () => [await followed.next(), await followed.next()])
      assert.isEmpty(warnings)
      const next = followed.next()
      yield* resourcesOf(runtime).deleteMonitor("listings")
      yield* waitUntil("it is warned", () => warnings.length > 0)
      assert.match(warnings.join(), /^monitor "listings" does not exist/)
      yield* pay(2)
      assert.deepNestedInclude((yield* wait(() => next)).value, { "match.monitor": "sales" })
    }),
  )

  it.live("crosses a restore with the resets of its own networks only", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const feed = new ScriptedFeed()
      const query = "subscription ($at: String) { feed(after: $at, checkpoints: false) { position } }"
      /** Starts on the database, pays, and returns the position after the token's last item. */
      const payAndStop = Effect.fnUntraced(function* (value: number) {
        const { url, pay } = yield* start({ path }, feed)
        yield* pay(value)
        const newest = "{ matches(last: 1) { pageInfo { endCursor } } }"
        return (yield* wait(() => graphqlData(url, newest, {}, bearer("page")))).matches.pageInfo.endCursor as string
      }, Effect.scoped)
      yield* payAndStop(1)
      const backup = yield* backUp(onSqlite(path))
      const at = yield* payAndStop(2)
      yield* restore(onSqlite(path), backup, "new-generation")
      feed.fork(1, "b", [])
      const { url, pay } = yield* start({ path }, feed)
      yield* pay(3)

      const answer = yield* wait(() => firstEvent(url, "page", { query, variables: { at } }))
      assert.deepStrictEqual(codesOf(answer), ["STALE_POSITION"])

      const changes = follow({ url, token: "page", after: at })
      yield* Effect.addFinalizer(() => wait(() => changes.return()))
      const steps: Array<any> = []
      while (steps.length < 4) steps.push((yield* wait(() => changes.next())).value)
      assertDiscreet(steps)
      const summary = steps.map(({ type, network, match }) =>
        type === "reset" ? `reset ${network}` : `${type} ${match.monitor} in block ${match.cursor.primary}`,
      )
      assert.deepStrictEqual(summary.slice(0, 2), ["reset market", "reset shop"])
      assert.sameMembers(summary.slice(2), ["apply listings in block 3", "apply sales in block 3"])

      // The position after a reset has a mark for each network, which the token must get back.
      const resumed = yield* wait(() => firstEvent(url, "page", { query, variables: { at: steps[1].position } }))
      const decoded = Buffer.from(resumed.data.feed.position, "base64url").toString()
      for (const network of ["market", "shop"]) assert.include(decoded, `"@${network} `)
    }),
  )

  it.live("works with `follow`", () =>
    Effect.gen(function* () {
      const { url, pay, feed } = yield* start()
      yield* pay(1)
      const changes = follow({ url, token: "page", after: "0" })
      yield* Effect.addFinalizer(() => wait(() => changes.return()))
      const nextTwo = wait(async () => [(await changes.next()).value!.type, (await changes.next()).value!.type])
      assert.deepStrictEqual(yield* nextTwo, ["apply", "apply"])
      feed.fork(0, "b", [], [])
      assert.deepStrictEqual(yield* nextTwo, ["revert", "revert"])
    }),
  )

  it.live("reads neither metrics, nor the details of health, nor the database's errors", () =>
    Effect.gen(function* () {
      let isDown = false
      const failure = new StorageError({ operation: "read", reason: "hidden-host is down", retryable: true })
      const { runtime } = yield* startOver(
        (storage) => ({ feedStates: (...args) => (isDown ? Effect.fail(failure) : storage.feedStates(...args)) }),
        optionsOf(new ScriptedFeed()),
      )
      const url = yield* serveOn(runtime)
      yield* wait(async () => {
        for (const headers of [bearer("page"), { "blockwatcher-authorization": "Bearer page" }]) {
          assert.strictEqual((await fetch(new URL("/metrics", url), { headers })).status, 403)
          for (const path of ["/healthz", "/readyz", "/servingz"])
            assert.hasAllKeys(await (await fetch(new URL(path, url), { headers })).json(), ["status"])
        }
        assert.strictEqual((await fetch(new URL("/metrics?subscribe_token=page", url))).status, 401)
        isDown = true
        for (const query of ["subscription { feed { position } }", "subscription { checkpoints { network } }"]) {
          const answer = await firstEvent(url, "page", { query })
          assert.deepStrictEqual(codesOf(answer), ["STORAGE_UNAVAILABLE"])
        }
      })
    }),
  )

  it.live("has at most 10,000 open subscriptions, whatever other tokens have", () =>
    Effect.gen(function* () {
      const { url, pay } = yield* start()
      yield* pay(1)
      const client = webSocketClient(url, { connectionParams: bearer("page") })
      yield* Effect.addFinalizer(() => wait(async () => client.dispose()))
      const query = 'subscription { checkpoints(network: "shop") { network } }'
      const open = new Set<number>()
      const [stopFirst] = Array.from({ length: 10_000 }, (_, i) =>
        client.subscribe({ query }, { next: () => open.add(i), error: () => {}, complete: () => {} }),
      )
      yield* waitUntil("all are open", () => open.size === 10_000)
      const another = (token: string) => wait(() => firstEvent(url, token, { query }))
      assert.deepStrictEqual(codesOf(yield* another("page")), ["UNAVAILABLE"])
      assert.deepStrictEqual(codesOf(yield* wait(() => transports.webSocket(url, "page", { query }))), ["UNAVAILABLE"])
      assert.isEmpty(codesOf(yield* another("admin")))
      stopFirst!()
      yield* waitFor("there is room", another("page"), (answer) => codesOf(answer).length === 0)
    }),
  )
})

describe("a page of another origin", () => {
  const ME = JSON.stringify({ query: "{ me { name } }" })

  it.live("can use a token with the scope subscribe in the URL, and nothing else", () =>
    Effect.gen(function* () {
      const { url, pay, runtime } = yield* start()
      yield* pay(1)
      const listed = yield* serveOn(runtime, { allowedOrigins: ["https://admin.example.com"] })
      const open = yield* serveOn(runtime, { authenticate: undefined })
      const origin = yield* listen((_, response) => response.setHeader("content-type", "text/html").end())
      const { context } = yield* launchBrowser
      yield* wait(async () => {
        const page = await context.newPage()
        // A route would make the browser's driver answer preflights itself.
        await context.unrouteAll()
        await page.goto(origin)
        const post = (address: string, headers: object = {}): Promise<string> =>
          page.evaluate(`fetch(${JSON.stringify(address)}, {
            method: "POST",
            headers: { "content-type": "application/json", ...${JSON.stringify(headers)} },
            body: ${JSON.stringify(ME)},
          }).then((response) => response.json()).then(
            ({ data, errors }) => data?.me.name ?? errors[0].extensions.code,
            () => "blocked",
          )`)

        for (const server of [url, listed]) {
          const query = 'subscription { matches(monitor: "sales", after: "0") { match { monitor } } }'
          const address = `${server}?${new URLSearchParams({ query, subscribe_token: "page" })}`
          const event = await page.evaluate(`new Promise((resolve, reject) => {
            const events = new EventSource(${JSON.stringify(address)})
            events.addEventListener("next", ({ data }) => resolve(JSON.parse(data), events.close()))
            events.onerror = () => reject(new Error("refused"))
          })`)
          assert.deepStrictEqual(event, { data: { matches: { match: { monitor: "sales" } } } })

          assert.strictEqual(await post(`${server}?subscribe_token=page`), "page")
          assert.strictEqual(await post(`${server}?subscribe_token=page`, bearer("admin")), "page")
          assert.strictEqual(await post(`${server}?subscribe_token=admin`), "UNAUTHENTICATED")
          assert.strictEqual(await post(`${server}?subscribe_token=`, bearer("admin")), "UNAUTHENTICATED")
          assert.strictEqual(await post(server, bearer("admin")), "blocked")
        }
        assert.strictEqual(await post(`${open}?subscribe_token=page`), "blocked")
      })

      yield* wait(async () => {
        const headers = { origin: "https://shop.example.com" }
        const me = (address: string) =>
          subscribe(address, "{ me { name } }", {}, { headers, connectionParams: bearer("admin") })
            .next()
            .then(
              (data) => data.me.name,
              () => "refused",
            )
        assert.strictEqual(await me(`${listed}?subscribe_token=page`), "page")
        assert.strictEqual(await me(`${listed}?subscribe_token=admin`), "refused")
        assert.strictEqual(await me(listed), "refused")
        assert.strictEqual(await me(`${open}?subscribe_token=page`), "refused")
        assert.strictEqual((await graphql(`${open}?subscribe_token=page`, "{ me { name } }", {}, headers)).status, 403)
      })
    }),
  )
})
