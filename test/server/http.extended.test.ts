import { once } from "node:events"
import { readFileSync } from "node:fs"
import { createServer, request as httpRequest } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { Effect, Layer, Logger, ManagedRuntime, Metric, Redacted } from "effect"
import { afterEach, assert, beforeEach, describe, it, onTestFinished } from "vitest"
import { getIntrospectionQuery } from "graphql"
import { Blockwatcher, DeadLetters, type Health, layerSqlite, Resources } from "../../core/index.ts"
import { StorageError } from "../../core/storage/error.ts"
import log from "../../plugins/sinks/log/index.ts"
import { ask } from "../../server/cli/client/ask.ts"
import { operation } from "../../server/cli/client/operation.ts"
import { GraphqlServer } from "../../server/http.ts"
import { graphql, graphqlData } from "../support/graphql.ts"
import { fast, NO, refuser } from "../support/host-sinks.ts"
import { getPage } from "../support/page.ts"
import { allTransfers, definitions, transfer } from "../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../support/scripted-source.ts"
import { waitFor } from "../support/wait.ts"

/** The `secondary` of a block's end. */
const END = 2_147_483_647

/** A server over a real runtime. The monitor `all` sends to `mine`, which refuses everything. Nothing uses `alerts`. */
const serve = async (token: Redacted.Redacted | null = null) => {
  const chain = new ScriptedFeed()
  const runtime = ManagedRuntime.make(
    GraphqlServer.layer({ host: "127.0.0.1", port: 0, token, closeTimeoutMs: 2_000 }).pipe(
      Layer.provideMerge(
        Blockwatcher.layer({
          storage: layerSqlite({ path: ":memory:" }),
          plugins: [scriptedSource(chain), log],
          resources: definitions([refuser("mine").sink], { range: 5 }),
        }),
      ),
      Layer.provide(Logger.layer([])),
      Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
    ),
  )
  const { url, address } = await runtime.runPromise(Effect.service(GraphqlServer))
  const resources = await runtime.runPromise(Effect.service(Resources))
  await runtime.runPromise(resources.putSink({ id: "alerts", module: "log", config: {} }))
  return { chain, runtime, resources, url, origin: new URL(url).origin, address }
}

let server: Awaited<ReturnType<typeof serve>>
beforeEach(async () => {
  server = await serve()
})
afterEach(() => server.runtime.dispose())

const dataOf = (query: string, variables = {}) => graphqlData(server.url, query, variables)
const codeOf = async (query: string) => (await graphql(server.url, query)).errors[0]?.extensions?.code

const until = <A>(what: string, look: () => Promise<A>, isRight: (value: A) => boolean) =>
  Effect.runPromise(waitFor(what, Effect.promise(look), isRight))

/** Adds blocks 1 and 2, with transfers of 10 and 20, and waits until both matches are dead letters. */
const refuseTwo = () => {
  server.chain.append([transfer(10)], [transfer(20)])
  return until(
    "both matches are dead letters",
    () =>
      dataOf(`{ network(id: "test") { deadLetterCount inFlightEvents checkpoint { cursor { primary secondary } } } }`),
    ({ network: { deadLetterCount, inFlightEvents, checkpoint } }) =>
      deadLetterCount === 2 &&
      inFlightEvents === 0 &&
      checkpoint?.cursor.primary === "2" &&
      checkpoint.cursor.secondary === END,
  )
}

/** Leaves two deliveries in the backlog of `alerts`. */
const fillBacklog = async () => {
  const { runtime, resources } = server
  await runtime.runPromise(resources.putSink({ id: "alerts", module: "log", config: {}, buffer: "DURABLE" }))
  await runtime.runPromise(resources.pauseSink("alerts"))
  await runtime.runPromise(resources.putMonitor(allTransfers(["alerts"], { id: "second" })))
  await refuseTwo()
}

const assertSinkIsKept = async () => assert.isNotNull((await dataOf(`{ sink(id: "alerts") { id } }`)).sink)

/** The names of the lists of resources that are read from now on. */
const recordReads = () => {
  const reads: Array<string> = []
  for (const name of ["networks", "monitors", "sinks"] as const) {
    const read: Effect.Effect<unknown, unknown> = server.resources[name]
    Object.assign(server.resources, { [name]: Effect.tap(read, () => Effect.sync(() => reads.push(name))) })
  }
  return reads
}

const testMonitor = (block: string) =>
  `{ testMonitor(block: ${block}, input: { id: "t", network: "test", selector: { name: "Transfer" }, predicate: null, sinks: [] }) { event } }`

describe("queries", () => {
  it("answer networks with their monitors and sinks, in three reads", async () => {
    await refuseTwo()
    const [stored] = await server.runtime.runPromise(server.resources.networks)
    const reads = recordReads()
    const data = await dataOf(
      `{ networks {
        id module config state error lag inFlightEvents deadLetterCount revision
        checkpoint { network cursor { primary secondary } updatedAt }
        head { primary }
        monitors { id network { id } selector predicate gate { type } enabled
          sinks { id retry { maxAttempts initialBackoffMs maxBackoffMs } throttle { windowMs } concurrency buffer state } }
      } }`,
    )
    assert.deepEqual(data.networks, [
      {
        id: "test",
        module: "scripted",
        config: { range: 5 },
        state: "RUNNING",
        error: null,
        lag: "0",
        inFlightEvents: 0,
        deadLetterCount: 2,
        revision: stored!.revision,
        checkpoint: {
          network: "test",
          cursor: { primary: "2", secondary: END },
          updatedAt: new Date(stored!.checkpoint!.updatedAt).toISOString(),
        },
        head: { primary: "2" },
        monitors: [
          {
            id: "all",
            network: { id: "test" },
            selector: { name: "Transfer" },
            predicate: null,
            gate: null,
            enabled: true,
            sinks: [{ id: "mine", retry: fast, throttle: null, concurrency: 1, buffer: "MEMORY", state: "RUNNING" }],
          },
        ],
      },
    ])
    assert.sameMembers(reads, ["networks", "monitors", "sinks"])
  })

  it("answer one resource by its id, and null for one that is not there", async () => {
    const { plugins, ...data } = await dataOf(
      `{ a: network(id: "test") { id } b: network(id: "x") { id } c: monitor(id: "all") { id } d: monitor(id: "x") { id }
         e: sink(id: "alerts") { id } f: sink(id: "x") { id } g: monitors(network: "x") { id } plugins { name kind error } }`,
    )
    assert.deepEqual(data, {
      a: { id: "test" },
      b: null,
      c: { id: "all" },
      d: null,
      e: { id: "alerts" },
      f: null,
      g: [],
    })
    assert.includeDeepMembers(plugins, [
      { name: "scripted", kind: "source", error: null },
      { name: "log", kind: "sink", error: null },
    ])
  })

  it("page dead letters and matches", async () => {
    await refuseTwo()
    const query = `query ($letter: String, $match: String) {
      deadLetters(network: "test", sink: "mine", first: 1, after: $letter) {
        totalCount edges { node { kind payload cursor { primary } replayable whyNot reason attempts } }
        pageInfo { hasNextPage endCursor } }
      matches(monitor: "all", first: 1, after: $match) { edges { node { id event time } } pageInfo { hasNextPage endCursor } } }`
    let after = {}
    for (const block of [1, 2]) {
      const { deadLetters, matches } = await dataOf(query, after)
      for (const { edges, pageInfo } of [deadLetters, matches]) {
        assert.lengthOf(edges, 1)
        assert.strictEqual(pageInfo.hasNextPage, block === 1)
      }
      const { id, event, time } = matches.edges[0].node
      assert.deepEqual([event.args.value, time], [`${block}0`, `1970-01-01T00:00:0${block}.000Z`])
      const { payload, ...letter } = deadLetters.edges[0].node
      assert.deepInclude(payload, { type: "match", id, event })
      assert.deepEqual(letter, {
        kind: "MATCH",
        cursor: { primary: `${block}` },
        replayable: true,
        whyNot: null,
        reason: NO,
        attempts: 1,
      })
      assert.strictEqual(deadLetters.totalCount, 2)
      after = { letter: deadLetters.pageInfo.endCursor, match: matches.pageInfo.endCursor }
    }
    assert.deepEqual(await dataOf(`{ deadLetters(sink: "alerts") { totalCount } }`), { deadLetters: { totalCount: 0 } })
  })

  it("refuse a page size outside 1 to 1000", async () => {
    for (const first of [0, -1, 1001]) {
      const { errors } = await graphql(
        server.url,
        `
          query ($n: Int) {
            matches(first: $n) {
              pageInfo {
                endCursor
              }
            }
          }
        `,
        {
          n: first,
        },
      )
      assert.strictEqual(errors[0]?.extensions?.code, "INVALID")
      assert.strictEqual(errors[0]?.extensions?.problems?.[0]?.path, "first")
    }
  })

  it("test a monitor in one block, its number as a string or an integer", async () => {
    server.chain.append([transfer(10)], [transfer(20)])
    assert.strictEqual((await dataOf(testMonitor("1"))).testMonitor[0].event.args.value, "10")
    assert.strictEqual((await dataOf(testMonitor('"2"'))).testMonitor[0].event.args.value, "20")
    const { errors } = await graphql(server.url, testMonitor('"123456789012345678901234567890"'))
    assert.strictEqual(errors[0]?.extensions?.code, "INVALID")
    assert.match((await graphql(server.url, testMonitor('"1.5"'))).errors[0]!.message, /decimal integer/)
  })
})

describe("mutations", () => {
  it("take a null for a field that is left out, but keep it in JSON", async () => {
    const put = `mutation ($input: SinkInput!) { putSink(input: $input) { id } }`
    const input = {
      id: "new",
      module: "log",
      config: {},
      retry: { maxAttempts: 3, maxBackoffMs: null },
      throttle: null,
      buffer: "DURABLE",
      ifRevision: null,
    }
    await dataOf(put, { input })
    assert.deepEqual(
      await dataOf(`{ sink(id: "new") { retry { maxAttempts maxBackoffMs } throttle { windowMs } buffer } }`),
      {
        sink: { retry: { maxAttempts: 3, maxBackoffMs: 30_000 }, throttle: null, buffer: "DURABLE" },
      },
    )
    const { errors } = await graphql(server.url, put, { input: { ...input, config: { nothing: null } } })
    assert.strictEqual(errors[0]?.extensions?.problems?.[0]?.path, "config.nothing")
  })

  it("see their own change, and that of the mutation before them", async () => {
    const data = await graphqlData(
      server.url,
      `mutation {
        a: putMonitor(input: { id: "a", network: "test", selector: { name: "Transfer" }, sinks: [] }) { network { monitors { id } } }
        b: putMonitor(input: { id: "b", network: "test", selector: { name: "Transfer" }, sinks: [], gate: { type: THRESHOLD, count: 3, windowMs: 1000 } }) { gate { type count windowMs by } network { monitors { id } } }
        deleteMonitor(id: "a")
      }`,
    )
    assert.deepEqual(data, {
      a: { network: { monitors: [{ id: "all" }, { id: "a" }] } },
      b: {
        gate: { type: "THRESHOLD", count: 3, windowMs: 1000, by: null },
        network: { monitors: [{ id: "all" }, { id: "a" }, { id: "b" }] },
      },
      deleteMonitor: true,
    })
  })

  it("take and show gates and delivery policies", async () => {
    const data = await graphqlData(
      server.url,
      `mutation {
        a: putMonitor(input: { id: "a", network: "test", selector: { name: "Transfer" }, sinks: [], gate: { type: MAX_ONCE, windowMs: 60000, by: "args.value" } }) {
          gate { type count windowMs by } }
        b: putMonitor(input: { id: "b", network: "test", selector: { name: "Transfer" }, sinks: [], gate: { type: THRESHOLD, count: 2, windowMs: 5, by: null } }) {
          gate { type count windowMs by } }
        c: putSink(input: { id: "c", module: "log", config: {}, throttle: { maxDeliveries: 3, windowMs: 1000 },
            aggregate: { windowMs: 50, maxBatch: 10 }, concurrency: 4, buffer: DURABLE }) {
          throttle { maxDeliveries windowMs } aggregate { windowMs maxBatch } concurrency buffer }
      }`,
    )
    assert.deepEqual(data, {
      a: { gate: { type: "MAX_ONCE", count: null, windowMs: 60_000, by: "args.value" } },
      b: { gate: { type: "THRESHOLD", count: 2, windowMs: 5, by: null } },
      c: {
        throttle: { maxDeliveries: 3, windowMs: 1000 },
        aggregate: { windowMs: 50, maxBatch: 10 },
        concurrency: 4,
        buffer: "DURABLE",
      },
    })
  })

  it("pause a sink and let it go on, and show why it rests", async () => {
    const data = await graphqlData(
      server.url,
      `mutation {
        paused: pauseSink(id: "alerts") { id state error }
        resumed: resumeSink(id: "alerts") { id state error }
      }`,
    )
    assert.deepEqual(data, {
      paused: { id: "alerts", state: "PAUSED", error: "by an operator; call resumeSink to resume it" },
      resumed: { id: "alerts", state: "RUNNING", error: null },
    })
    for (const operation of ["pauseSink", "resumeSink"]) {
      const { errors } = await graphql(server.url, `mutation { ${operation}(id: "nobody") { id } }`)
      assert.strictEqual(errors[0]?.extensions?.code, "NOT_FOUND")
    }
  })

  it("follow ifRevision, validateOnly and discard", async () => {
    const put = (rest: string) => `mutation { putSink(input: { module: "log", config: {}, ${rest} }) { id } }`
    const { revision } = (await dataOf(`{ sink(id: "alerts") { revision } }`)).sink
    await dataOf(put(`id: "alerts", concurrency: 2, ifRevision: "${revision}"`))
    assert.strictEqual(await codeOf(put(`id: "alerts", concurrency: 3, ifRevision: "${revision}"`)), "CONFLICT")
    await dataOf(put(`id: "checked", validateOnly: true`))
    assert.strictEqual(await codeOf(`mutation { deleteSink(id: "checked") }`), "NOT_FOUND")

    await fillBacklog()
    await server.runtime.runPromise(server.resources.putMonitor(allTransfers([], { id: "second" })))
    assert.strictEqual(await codeOf(`mutation { deleteSink(id: "alerts") }`), "CONFLICT")
    assert.deepEqual(await dataOf(`mutation { deleteSink(id: "alerts", discard: true) }`), { deleteSink: true })
  })
})

describe("errors", () => {
  it("tell a command of a later release why the server does not understand it", async () => {
    const request = operation("{ networks { laterField } }")
    const failure = await Effect.runPromise(Effect.flip(ask({ url: server.url, token: null }, request, {})))
    assert.match(failure.reason, /another release.*laterField/)
    assert.strictEqual(failure.code, "GRAPHQL_VALIDATION_FAILED")
  })

  it("tell a command that its URL is not of a blockwatcher server", async () => {
    const other = createServer((request, response) => response.end(decodeURIComponent(request.url!.slice(1))))
    await once(other.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => void other.close())
    for (const [body, reason] of [
      ["<html>", /without a GraphQL response/],
      ["{}", /without a GraphQL response/],
      ['{"data":null}', /unexpected data/],
      ['{"data":{"id":1}}', /unexpected data/],
    ] as const) {
      const url = `http://127.0.0.1:${(other.address() as AddressInfo).port}/${encodeURIComponent(body)}`
      const failure = await Effect.runPromise(Effect.flip(ask({ url, token: null }, operation("{ sinks { id } }"), {})))
      assert.match(failure.reason, reason)
    }
  })

  it("list every problem of a refused resource", async () => {
    const { errors, data } = await graphql(
      server.url,
      `
        mutation {
          putMonitor(input: { id: "refused", network: "test", selector: { name: "" }, sinks: ["nobody"] }) {
            id
          }
        }
      `,
    )
    assert.isNull(data)
    assert.strictEqual(errors[0]?.extensions?.code, "INVALID")
    assert.sameMembers(
      errors[0]!.extensions!.problems!.map(({ path }) => path),
      ["selector.name", "sinks.0"],
    )
  })

  it("name the storage when it does not answer", async () => {
    Object.assign(server.resources, {
      networks: Effect.fail(new StorageError({ operation: "read", reason: "locked", retryable: true })),
    })
    const { errors } = await graphql(
      server.url,
      `
        {
          networks {
            id
          }
        }
      `,
    )
    assert.strictEqual(errors[0]?.extensions?.code, "STORAGE_UNAVAILABLE")
    assert.strictEqual(errors[0]?.message, "storage: read: locked")
  })

  it("say nothing of a defect but where the log says more", async () => {
    Object.assign(server.resources, { networks: Effect.die(new Error("the password is hunter2")) })
    const { errors } = await graphql(
      server.url,
      `
        {
          networks {
            id
          }
        }
      `,
    )
    assert.strictEqual(errors[0]?.extensions?.code, "INTERNAL_SERVER_ERROR")
    assert.match(errors[0]!.extensions!.reference!, /^[0-9a-f-]{36}$/)
    assert.notInclude(JSON.stringify(errors), "hunter2")
  })

  it("mask what goes wrong outside an effect as well", async () => {
    await refuseTwo()
    const letters = await server.runtime.runPromise(Effect.service(DeadLetters))
    const page = await server.runtime.runPromise(letters.list({ network: "test", first: 1, after: null }))
    const items = page.items.map(({ cursor, node }) => ({ cursor, node: { ...node, payload: "{ hunter2" } }))
    Object.assign(letters, { list: () => Effect.succeed({ ...page, items }) })
    const { errors } = await graphql(
      server.url,
      `
        {
          deadLetters(network: "test") {
            edges {
              node {
                payload
              }
            }
          }
        }
      `,
    )
    assert.strictEqual(errors[0]?.extensions?.code, "INTERNAL_SERVER_ERROR")
    assert.notInclude(JSON.stringify(errors), "hunter2")
  })

  it("keep integers that JSON would round out of a config", async () => {
    const { errors } = await graphql(
      server.url,
      `
        mutation {
          putNetwork(input: { id: "n", module: "evm-rpc", config: { start: 9007199254740993 } }) {
            id
          }
        }
      `,
    )
    assert.match(errors[0]!.message, /write it as a string/)
  })
})

describe("limits", () => {
  it("let introspection through", async () => {
    const data = await graphqlData(
      server.url,
      getIntrospectionQuery({ inputValueDeprecation: true, schemaDescription: true }),
    )
    assert.isAbove(data["__schema"].types.length, 30)
  })

  it("refuse operations that are too deep, too wide or too dear", async () => {
    const deep = `{ networks { ${"monitors { network { ".repeat(6)} id ${"} }".repeat(6)} } }`
    const wide = `{ ${Array.from({ length: 40 }, (_, i) => `n${i}: networks { id }`).join(" ")} }`
    const fields = "id network sink monitor matchId kind attempts reason createdAt payload replayable whyNot"
    const dear = `{ ${["a", "b", "c", "d", "e"].map((x) => `${x}: deadLetters(network: "test", first: 1000) { edges { node { ${fields} } } }`).join(" ")} }`
    const long = `{ ${"networks { id } ".repeat(2000)} }`
    for (const query of [deep, wide, dear, long]) {
      const { errors } = await graphql(server.url, query)
      assert.strictEqual(errors[0]?.extensions?.code, "TOO_COMPLEX", query.slice(0, 50))
    }
    await graphqlData(
      server.url,
      `{ deadLetters(network: "test", first: 1000) { edges { cursor node { ${fields} cursor { primary secondary } } } } }`,
    )
  })

  it("refuse a body that is too long", async () => {
    const { errors, status } = await graphql(
      server.url,
      `
        {
          networks {
            id
          }
        }
      `,
      { filler: "x".repeat(1_100_000) },
    )
    assert.strictEqual(status, 413)
    assert.strictEqual(errors[0]?.extensions?.code, "REQUEST_ENTITY_TOO_LARGE")
  })
})

describe("health", () => {
  it("is answered while the process serves, with what is in trouble", async () => {
    const get = async (path: string) => {
      const response = await fetch(server.origin + path)
      return { status: response.status, body: (await response.json()) as Health & { readonly status: string } }
    }
    const healthWhen = (state: string) =>
      until(
        `a network is ${state}`,
        () => get("/healthz"),
        ({ body }) => body.networks.some((one) => one.state === state),
      )
    const good = await healthWhen("RUNNING")
    assert.strictEqual(good.status, 200)
    assert.deepInclude(good.body, {
      status: "ok",
      networks: [{ id: "test", state: "RUNNING", error: null, owes: [] }],
      storage: null,
    })
    assert.strictEqual((await get("/readyz")).status, 200)

    server.chain.refusal = "another chain"
    await dataOf(`mutation {
      pauseSink(id: "alerts") { id }
      putNetwork(input: { id: "bad", module: "scripted", config: {} }) { id }
      putMonitor(input: { id: "m", network: "bad", selector: { name: "Transfer" }, sinks: [] }) { id } }`)
    const { status, body } = await healthWhen("FAILED")
    assert.deepEqual([status, body.status], [200, "degraded"])
    assert.include(body.networks.find(({ id }) => id === "bad")!.error!, "another chain")
    assert.deepEqual(
      body.sinks.find(({ id }) => id === "alerts"),
      { id: "alerts", state: "PAUSED", error: "by an operator; call resumeSink to resume it" },
    )
    assert.strictEqual((await get("/readyz")).status, 503)
  })

  it("gives Prometheus the states of networks and sinks, dead letters, and what sinks are owed", async () => {
    await fillBacklog()
    const health = Blockwatcher.use((blockwatcher) => blockwatcher.health)
    await server.runtime.runPromise(
      waitFor("the backlog is counted", health, ({ networks }) =>
        networks[0]!.owes.some(({ sink, deliveries }) => sink === "alerts" && deliveries === 2),
      ),
    )
    // A sink that rests is no reason to take the control plane out of service, through which it is resumed.
    assert.strictEqual((await fetch(`${server.origin}/readyz`)).status, 200)
    const response = await fetch(`${server.origin}/metrics`)
    assert.strictEqual(response.status, 200)
    assert.match(response.headers.get("content-type") ?? "", /^text\/plain; version=0\.0\.4/)
    const lines = (await response.text()).split("\n")
    assert.includeMembers(lines, [
      'blockwatcher_network_state{network="test",state="RUNNING"} 1',
      'blockwatcher_dead_letters{network="test"} 2',
      'blockwatcher_sink_state{sink="alerts",state="PAUSED"} 1',
      'blockwatcher_owed_deliveries{network="test",sink="alerts"} 2',
    ])
    assert.match(lines.join("\n"), /^blockwatcher_owed_oldest_seconds\{network="test",sink="alerts"\} \d/m)
    const manual = readFileSync(new URL("../../docs/reference/metrics.md", import.meta.url), "utf8")
    const names = lines.flatMap((line) => /^# TYPE (\w+)/.exec(line)?.[1] ?? [])
    assert.isNotEmpty(names)
    assert.deepEqual(
      names.filter((name) => !manual.includes(`| \`${name}\` |`)),
      [],
    )
  })

  it("lies at fixed paths, and others hold nothing", async () => {
    const response = await fetch(`${server.origin}/nothing`)
    assert.strictEqual(response.status, 404)
  })
})

/** A request with any headers: fetch does not let Host and Origin be set. */
const raw = (headers: Record<string, string>, options: { method?: string; path?: string; body?: string } = {}) =>
  new Promise<{ status: number; body: string }>((resolve, reject) => {
    const { port } = server.address
    const request = httpRequest(
      { host: "127.0.0.1", port, method: options.method ?? "POST", path: options.path ?? "/graphql", headers },
      (response) => {
        let body = ""
        response.on("data", (chunk) => (body += chunk))
        response.on("end", () => resolve({ status: response.statusCode!, body }))
      },
    )
    request.on("error", reject)
    request.end(options.body ?? JSON.stringify({ query: `mutation { deleteSink(id: "alerts") }` }))
  })

describe("pages of other sites", () => {
  const json = { "content-type": "application/json" }

  it("cannot send a body that browsers send without asking", async () => {
    for (const type of [
      "text/plain",
      "application/x-www-form-urlencoded",
      "multipart/form-data; boundary=x",
      "application/graphql",
    ]) {
      const { status } = await raw({ "content-type": type })
      assert.strictEqual(status, 415, type)
    }
    assert.strictEqual((await raw({})).status, 415)
    await assertSinkIsKept()
  })

  it("cannot use their origin, nor a name that they rebound to loopback", async () => {
    const { port } = server.address
    for (const headers of [
      { origin: "http://evil.example" },
      { origin: `http://localhost:${port + 1}`, host: `localhost:${port}` },
      { origin: "null" },
      { host: "evil.example" },
      { host: `evil.example:${port}` },
      { host: `evil.example:${port}`, origin: `http://evil.example:${port}` },
      { host: `127.0.0.1.evil.example:${port}` },
      { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors" },
    ]) {
      const { status, body } = await raw({ ...json, ...headers } as unknown as Record<string, string>)
      assert.strictEqual(status, 403, JSON.stringify(headers))
      assert.strictEqual(JSON.parse(body).errors[0].extensions.code, "FORBIDDEN")
    }
    await assertSinkIsKept()
  })

  it("cannot come through a reverse proxy that rewrites Host", async () => {
    for (const [name, value] of [
      ["x-forwarded-for", "203.0.113.7"],
      ["x-real-ip", "203.0.113.7"],
      ["forwarded", "for=203.0.113.7"],
    ] as const) {
      const { status, body } = await raw({ ...json, [name]: value })
      assert.strictEqual(status, 403, name)
      assert.match(JSON.parse(body).errors[0].message, new RegExp(`${name}.*BLOCKWATCHER_API_TOKEN`))
    }
    await assertSinkIsKept()
  })

  it("are not what this server's own page is, under any name of loopback", async () => {
    const { port } = server.address
    for (const host of [`127.0.0.1:${port}`, `localhost:${port}`, `[::1]:${port}`]) {
      const { status } = await raw({ ...json, host, origin: `http://${host}`, "sec-fetch-site": "same-origin" })
      assert.strictEqual(status, 200, host)
    }
  })

  it("get no permission by CORS", async () => {
    const response = await fetch(server.url, {
      method: "OPTIONS",
      headers: { "access-control-request-method": "POST" },
    })
    assert.isNull(response.headers.get("access-control-allow-origin"))
  })

  it("cannot change anything by GET", async () => {
    const query = encodeURIComponent(`mutation { deleteSink(id: "alerts") }`)
    const response = await fetch(`${server.url}?query=${query}`)
    assert.strictEqual(response.status, 405)
    await assertSinkIsKept()
  })
})

describe("the API's path", () => {
  const body = JSON.stringify({ query: "{ __typename }" })
  const headers = { "content-type": "application/json" }

  it.each(["QUERY", "PUT", "DELETE"])("refuses the method %s", async (method) => {
    const response = await fetch(server.url, { method, headers, body })
    assert.strictEqual(response.status, 405)
    assert.strictEqual(response.headers.get("allow"), "GET, POST")
  })

  it("answers a client that offers HTTP/2, as Java's does", async () => {
    const offer = { ...headers, connection: "Upgrade", upgrade: "h2c" }
    const [response] = await once(httpRequest(server.url, { method: "POST", headers: offer }).end(body), "response")
    assert.strictEqual(await text(response), `{"data":{"__typename":"Query"}}`)
  })
})

describe("a server with a token", () => {
  beforeEach(async () => {
    await server.runtime.dispose()
    server = await serve(Redacted.make("s3cret"))
  })

  it("asks every operation for it", async () => {
    const reads = recordReads()
    for (const headers of [
      {},
      { authorization: "Bearer" },
      { authorization: "Bearer s3cre" },
      { authorization: "Bearer s3crets" },
      { authorization: "Basic s3cret" },
    ] as Array<Record<string, string>>) {
      const { status, errors } = await graphql(
        server.url,
        `
          {
            networks {
              id
            }
          }
        `,
        {},
        headers,
      )
      assert.strictEqual(status, 401)
      assert.strictEqual(errors[0]?.extensions?.code, "UNAUTHENTICATED")
    }
    assert.strictEqual((await fetch(`${server.url}?query={networks{id}}`)).status, 401)
    assert.isEmpty(reads)
    const data = await graphqlData(server.url, `{ networks { id } }`, {}, { authorization: "Bearer s3cret" })
    assert.deepEqual(data, { networks: [{ id: "test" }] })
  })

  it("shows GraphiQL and health without it, and never shows it", async () => {
    const page = await getPage(server.url)
    assert.strictEqual(page.status, 200)
    assert.notInclude(page.text, "s3cret")
    assert.strictEqual((await fetch(`${server.origin}/healthz`)).status, 200)
    assert.strictEqual((await fetch(`${server.origin}/metrics`)).status, 401)
  })

  it.each(["/healthz", "/servingz", "/readyz"])("gives only the status of %s without it", async (path) => {
    const get = async (headers: Record<string, string>) => {
      const response = await fetch(server.origin + path, { headers })
      return [response.status, await response.json()] as const
    }
    assert.deepStrictEqual(await get({}), [200, { status: "ok" }])
    assert.deepStrictEqual(await get({ authorization: "Bearer wrong" }), [200, { status: "ok" }])
    const [, body] = await get({ authorization: "Bearer s3cret" })
    assert.containsAllKeys(body, ["status", "networks", "sinks", "actions"])
  })
})
