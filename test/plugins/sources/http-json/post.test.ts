import { assert, it } from "@effect/vitest"
import { Context, Effect, Redacted, Result } from "effect"
import { exportDefinition } from "../../../../core/definitions/seeds/export.ts"
import { Feed } from "../../../../core/index.ts"
import { decodeConfig, Secrets } from "../../../../core/plugin/index.ts"
import { jsonSchemaOf } from "../../../../core/plugin/config/json-schema.ts"
import { shownConfig } from "../../../../core/plugin/secrets/mask.ts"
import { resolveBody } from "../../../../plugins/sources/http-json/body.ts"
import plugin from "../../../../plugins/sources/http-json/index.ts"
import { messageOf, NOW, TREASURY } from "../../../core/flow/message/rendering.ts"
import { documentedResource } from "../../../support/code-blocks.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { networkNow, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { makePolls, summary } from "./polls.ts"

const query = "{ pool { tvl } }"

it.live("the manual's monitors of Snapshot and a subgraph fire on their incidents, and not on near misses", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    const answer = (json: object) => service.always(respond(200, { body: JSON.stringify(json) }))
    answer({ errors: [{ message: "bad key s3cret" }] })
    const networks = ["snapshot", "subgraph"].map(documentedResource)
    for (const { id, config } of networks) Object.assign(config, { url: `${service.origin}/${id}`, every: "50ms" })
    const runtime = yield* startRuntime({
      plugins: [plugin],
      resources: {
        networks,
        sinks: [{ id: "alerts", deliver: () => Effect.void }],
        monitors: ["rushed-vote", "large-swaps"].map(documentedResource),
      },
    })
    const { error } = yield* waitFor("an error", networkNow(runtime, "snapshot"), (now) =>
      /reports "errors"/.test(now.error ?? ""),
    )
    assert.notInclude(error, "s3cret")

    const proposal = (id: string, seconds: number) => ({ id, title: id, start: NOW, end: NOW + seconds })
    const trade = (id: string, ...amounts: ReadonlyArray<string>) => ({
      id,
      swaps: amounts.map((amountUSD) => ({ amountUSD })),
    })
    answer({
      data: {
        proposals: [proposal("a-day", 86_400), proposal("rushed", 86_399)],
        transactions: [trade("at-limit", "600000", "400000"), trade("split", "600000", "400000.5")],
      },
    })
    const feed = Context.get(runtime, Feed).matches({ first: 10, after: "0" })
    const { items } = yield* waitFor("two matches", feed, (page) => page.items.length >= 2)
    assert.sameMembers(
      items.map(({ match }: any) => match.event.id),
      ["rushed", "split"],
    )
    for (const monitor of yield* resourcesOf(runtime).monitors) assert.isNull(monitor.error)
    const { method, headers, body } = service.requests.find(({ path }) => path === "/snapshot")!
    assert.deepStrictEqual(
      [method, headers["content-type"], JSON.parse(body.toString())],
      ["POST", "application/json", networks[0]!["config"].body],
    )
  }),
)

it.effect("a body is posted with its secrets, and without a condition", () =>
  Effect.gen(function* () {
    const polls = yield* makePolls({ body: { query, variables: { keys: ["env:KEY"], first: 5 } } }, { tvl: "int" })
    polls.reply = () => ({ body: { tvl: 1, errors: [] }, headers: { etag: "1" } })
    assert.lengthOf(yield* polls.run(2), 2)
    const { body, headers } = polls.requests.at(-1)!
    assert.deepStrictEqual(JSON.parse(body as string), { query, variables: { keys: ["s3cret"], first: 5 } })
    assert.notProperty(headers, "if-none-match")
  }),
)

it.effect.each([
  [{ query }, { errors: [{}] }, true],
  [{ query }, { errors: [{}], data: { pool: null } }, true],
  [[{ query }], [{ data: {} }, { errors: [{}] }], true],
  [{ jsonrpc: "2.0", method: "m" }, { error: { code: 1 } }, true],
  [{ jsonrpc: "2.0", method: "m" }, { error: null, result: 1 }, false],
  [{ service: "api" }, { errors: [{}] }, false],
  [undefined, { errors: [{}] }, false],
] as const)("an answer that reports errors is no sample: %j", ([body, answer, fails]) =>
  Effect.gen(function* () {
    const polls = yield* makePolls(body === undefined ? {} : { body }, { tvl: { type: "int", path: "data.pool.tvl" } })
    assert.lengthOf(yield* polls.poll(answer), fails ? 0 : 1)
    assert.strictEqual(polls.error !== null, fails)
  }),
)

it.effect("a wrong body is refused without showing it, and a reference may hold all of it", () =>
  Effect.gen(function* () {
    const decoded = decodeConfig(plugin.config, { url: "http://127.0.0.1", body: '{"key":"s3cret"}' }, plugin.sensitive)
    const refusal = JSON.stringify(Result.getOrThrow(Result.flip(decoded)))
    assert.include(refusal, "without quotes")
    assert.notInclude(refusal, "s3cret")
    const resolved = (body: Parameters<typeof resolveBody>[0], secret = "") =>
      Effect.provideService(resolveBody(body), Secrets, { resolve: () => Effect.succeed(Redacted.make(secret)) })
    const { problems } = yield* resolved({ a: [1e30], b: "env:no name" })
    assert.deepStrictEqual(
      problems.map(({ path }) => path),
      ["body.a.0", "body.b"],
    )
    assert.include((yield* resolved("env:BODY", "s3cret")).problems[0]!.message, "not a JSON object")
    const text = '{"id":9007199254740993,"query":"q"}'
    assert.deepStrictEqual(yield* resolved("env:BODY", text), { problems: [], body: { text, errorKey: "errors" } })
  }),
)

it("a body is masked, and exported as one reference so that its numbers stay numbers", () => {
  const config = { url: "env:URL", body: { key: "s3cret", first: 5 } }
  assert.deepStrictEqual(shownConfig(config, plugin), { url: "env:URL", body: "***" })
  const network = { id: "api", module: "http-json", config }
  const { definition } = exportDefinition({ source: () => plugin } as any, "network", network as any)
  assert.deepStrictEqual(definition["config"], { url: "env:URL", body: "env:NETWORK_API__BODY" })
})

it("the JSON Schemas have the body, the size and the fields of a list", () => {
  const config: any = jsonSchemaOf(plugin.config, plugin.sensitive)
  assert.deepStrictEqual([config.properties.body.writeOnly, config.properties.max_bytes.default], [true, 4 * 2 ** 20])
  const [type, field] = (jsonSchemaOf(plugin.selector) as any).properties.fields.additionalProperties.anyOf
  assert.include(type.enum, "time")
  assert.strictEqual(field.properties.fields.type, "object")
})

it.effect("max_bytes limits a page", () =>
  Effect.gen(function* () {
    const polls = yield* makePolls({ max_bytes: 5 * 2 ** 20 }, { n: "int" })
    yield* polls.poll({ n: 1 })
    assert.strictEqual(polls.requests[0]!.maxBytes, 5 * 2 ** 20)
    assert.isTrue(Result.isFailure(decodeConfig(plugin.config, { url: "env:URL", max_bytes: 33 * 2 ** 20 })))
  }),
)

it.effect("a time is read from seconds, ms or ISO 8601", () =>
  Effect.gen(function* () {
    const polls = yield* makePolls({}, { at: "time" })
    const read = (at: unknown) =>
      Effect.map(polls.poll({ at }), ([{ fields, changed, invalid }]) => [fields.at, changed, invalid])
    const iso = ["T22:13:20Z", " 22:13:20", "T23:13:20.999999+01:00", "T21:13:20-01", "t17:43:20-0430"]
    for (const at of [
      1_700_000_000,
      "1700000000",
      "0x6553f100",
      1_700_000_000.5,
      1_700_000_000_123,
      ...iso.map((time) => `2023-11-14${time}`),
    ])
      assert.deepStrictEqual(yield* read(at), [1_700_000_000, [], []], `${at}`)
    for (const at of ["2023-02-30", "2023-13-01", "11/14/2023", "", -1, 1.7e15, true])
      assert.deepStrictEqual(yield* read(at), [null, ["at"], ["at"]], `${at}`)
  }),
)

const VOTES = {
  votes: { type: "list", fields: { by: { type: "address", path: "voter.id" }, weight: "int", at: "time" } },
} as const
const vote = (weight: unknown, more = {}) => ({ voter: { id: TREASURY }, weight, at: "2023-11-14", ...more })

it.effect("the elements of a list have typed fields, and only those count as changes", () =>
  Effect.gen(function* () {
    const samples = yield* makePolls({}, VOTES)
    const votes = [{ by: TREASURY, weight: `${2n ** 255n}`, at: 1_699_920_000 }]
    yield* samples.poll({ votes: [vote(votes[0]!.weight)] })
    const [again] = yield* samples.poll({ votes: [vote(votes[0]!.weight, { note: 1 })] })
    assert.deepStrictEqual([again.fields, again.previous.fields, again.changed], [{ votes }, { votes }, []])
    assert.deepStrictEqual((yield* samples.poll({ votes: [vote("much")] }))[0].invalid, ["votes"])

    const elements = yield* makePolls({ items: "" }, VOTES)
    const seen = (one: object) => Effect.map(elements.poll({ p: { votes: [one] } }), summary)
    assert.deepStrictEqual(yield* Effect.forEach([vote(1), vote(1, { note: 1 }), vote(2)], seen), [
      ["new p"],
      [],
      ["changed p votes"],
    ])

    const setting = {
      source: plugin,
      network: { config: { url: "env:URL" } },
      monitor: { selector: { fields: { end: "time" } } },
    }
    assert.include(messageOf({ ...again, fields: { end: votes[0]!.at }, previous: null }, setting).text, "2023")
  }),
)

it.live("a field of a list that is never found is the monitor's error", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    service.always(respond(200, { body: JSON.stringify({ votes: [vote(undefined)] }) }))
    const runtime = yield* startRuntime({
      plugins: [plugin],
      resources: {
        networks: [{ id: "api", module: "http-json", config: { url: service.origin, every: "50ms" } }],
        monitors: [{ id: "votes", network: "api", selector: { fields: VOTES }, sinks: [] }],
      },
    })
    const [monitor] = yield* waitFor("an error", resourcesOf(runtime).monitors, ([one]) => one!.error !== null)
    assert.include(monitor!.error, 'fields.votes.fields.weight: "weight" was not found')
  }),
)

it.live("a path with * that no element has is the monitor's error, and a list without elements hides nothing", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    const answer = (swaps: ReadonlyArray<object>) => service.always(respond(200, { body: JSON.stringify({ swaps }) }))
    answer([])
    const selector = { fields: { usd: { type: "double", path: "swaps.*.usd" } } }
    const runtime = yield* startRuntime({
      plugins: [plugin],
      resources: {
        networks: [{ id: "api", module: "http-json", config: { url: service.origin, every: "20ms" } }],
        monitors: [{ id: "total", network: "api", selector, predicate: "fields.usd.sum() > 5", sinks: [] }],
      },
    })
    const error = Effect.map(resourcesOf(runtime).monitors, ([one]) => one!.error)
    yield* waitUntil("the empty list was read", () => service.requests.length > 2)
    assert.isNull(yield* error)
    answer([{ USD: 7 }])
    assert.include(yield* waitFor("an error", error, Boolean), '"swaps.*.usd" was not found')
    answer([{}, { usd: 1 }])
    yield* waitFor("no error", error, (text) => text === null)
  }),
)

it.live("a body is not posted to where a redirect leads, and its type can be replaced", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    service.always(respond(307, { headers: { location: "/elsewhere" } }))
    const config = { url: service.origin, every: "20ms", body: { query }, headers: { "Content-Type": "text/json" } }
    const runtime = yield* startRuntime({
      plugins: [plugin],
      resources: {
        networks: [{ id: "api", module: "http-json", config }],
        monitors: [{ id: "tvl", network: "api", selector: { fields: { tvl: "int" } }, sinks: [] }],
      },
    })
    yield* waitFor("an error", networkNow(runtime, "api"), ({ error }) => /307.*not followed/.test(error ?? ""))
    for (const { path, headers } of service.requests)
      assert.deepStrictEqual([path, headers["content-type"]], ["/", "text/json"])
  }),
)

it.for([
  [{ a: { type: "int", fields: { b: "int" } } }, 'only for "type": "list"'],
  [{ a: { type: "list", fields: {} } }, "is empty"],
  [{ a: { type: "list", fields: { "b.c": "int" } } }, "fields.a.fields.b.c"],
  [
    { a: { type: "list", fields: Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`f${i}`, "int"])) } },
    "at most 50",
  ],
] as const)("refuses wrong fields of a list: %#", ([fields, message]) => {
  const { problems } = plugin.describe({ fields } as any) as any
  assert.include(problems.map((problem: any) => `${problem.path} ${problem.message}`).join(), message)
})
