import { hash } from "node:crypto"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Blockwatcher, Feed } from "../../../../core/index.ts"
import plugin from "../../../../plugins/sources/http-json/index.ts"
import { newPath, onNewPostgres, onSqlite } from "../../../core/storage/backup/databases.ts"
import { type Answer, respond, startReceiver } from "../../../support/receiver.ts"
import { networkNow, resourcesOf, type Runtime, startRuntime } from "../../../support/runtime.ts"
import { DATABASES } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { choices, isSoak } from "../../../support/seed.ts"

const resourcesFor = (config: object, fields: object, rest: object = {}) => ({
  networks: [{ id: "api", module: "http-json", config: { every: "20ms", ...config } }],
  monitors: [{ id: "all", network: "api", selector: { fields }, sinks: [], ...rest }],
})

const untilMatches = (runtime: Runtime, count: number) =>
  waitFor(
    `${count} matches`,
    Effect.map(Context.get(runtime, Feed).matches({ first: 1000, after: "0" }), ({ items }) =>
      items.map(({ match }): any => match),
    ),
    ({ length }) => length >= count,
  )

const FAILURES: ReadonlyArray<Answer> = [
  respond(429, { headers: { "retry-after": "0" } }),
  respond(500),
  respond(200, { body: "<html>" }),
  { kind: "reset" },
  { kind: "cut", status: 200 },
]

type Element = { id: number; a: boolean; b: boolean }

const NOON = 1_700_049_600

/** How a service shows the two flags of an element, and how they are read back from a match. */
const SERVICES = {
  GET: {
    config: {},
    fields: { a: "bool", b: "bool" },
    show: (element: Element) => element,
    read: ({ a, b }: any) => [a, b],
  },
  // Neither the form of a time nor a member that is not selected is a change.
  POST: {
    config: { body: { query: "{ results }" } },
    fields: { a: "time", b: { type: "list", fields: { isOn: "bool" } } },
    show: ({ id, a, b }: Element, noise: number) => {
      const time = NOON + Number(a)
      return { id, a: [time, time * 1000, new Date(time * 1000).toISOString()][noise % 3], b: [{ isOn: b, noise }] }
    },
    read: ({ a, b }: any) => [Number(a) > NOON, b[0].isOn],
  },
}

const CASES = DATABASES.flatMap((name) => (["GET", "POST"] as const).map((method) => ({ name, method })))

for (const { name, method } of CASES) {
  it.live(
    `each new element and each change of a faulty paged API matches exactly once with ${method} on ${name}`,
    () =>
      Effect.gen(function* () {
        const { storage } = name === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
        const [edits, faults] = [choices(1), choices(2)]
        const elements: Array<Element> = []
        const { config, fields, show, read } = SERVICES[method]
        const listed: typeof elements = []
        const expected: Array<string> = []
        const service = yield* startReceiver()
        service.always(({ path, headers }) => {
          if (faults.chance(0.15)) return FAILURES[faults.between(0, FAILURES.length - 1)]!
          // Moving an element between two requests makes the pages repeat one element and miss another.
          if (faults.chance(0.5))
            listed.splice(faults.between(0, listed.length), 0, ...listed.splice(faults.between(0, listed.length), 1))
          const from = Number(path.slice(1))
          const to = from + Math.ceil(listed.length / 3)
          const results = listed.slice(from, to).map((element) => show(element, service.requests.length))
          const body = JSON.stringify({ results, next: to < listed.length ? `/${to}` : null })
          const etag = hash("sha1", body)
          return headers["if-none-match"] === etag ? respond(304) : respond(200, { body, headers: { etag } })
        })
        const resources = resourcesFor(
          { url: `${service.origin}/0`, items: "results", id: "id", next: "next", ...config },
          fields,
        )

        const change = () => {
          for (const element of elements.filter(() => edits.chance(3 / elements.length))) {
            const field = edits.chance(0.5) ? "a" : "b"
            element[field] = !element[field]
            expected.push(`changed ${element.id} ${field} ${element.a} ${element.b}`)
          }
          const added = { id: elements.length, a: false, b: false }
          elements.push(added)
          listed.unshift(...(edits.chance(0.3) ? [added, added] : [added]))
          expected.push(`new ${added.id}  false false`)
        }

        for (let starts = 0; starts < (isSoak ? 25 : 3); starts++) {
          yield* Effect.gen(function* () {
            const runtime = yield* Layer.build(Blockwatcher.layer({ storage, plugins: [plugin], resources }))
            for (let round = 0; round < 5; round++) {
              change()
              const matches = yield* untilMatches(runtime, expected.length)
              assert.sameMembers(
                matches.map(
                  ({ event }) => `${event.kind} ${event.id} ${event.changed} ${read(event.fields).join(" ")}`,
                ),
                expected,
              )
              assert.strictEqual(new Set(matches.map(({ id }) => id)).size, expected.length)
            }
          }).pipe(Effect.scoped)
        }
        assert.deepStrictEqual(new Set(service.requests.map((request) => request.method)), new Set([method]))
      }),
    { tags: [name] },
  )
}

it.live("a sample that cannot be evaluated is an error at the monitor, and an element is a dead letter", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    service.always(respond(200, { body: '{"price": "n/a", "results": [{"id": 1, "price": "n/a"}]}' }))
    for (const [mode, letters] of [
      [{}, 0],
      [{ items: "results", id: "id" }, 1],
    ] as const) {
      const resources = resourcesFor(
        { url: service.origin, ...mode },
        { price: "int" },
        { predicate: "fields.price > 1", sinks: ["host"] },
      )
      const runtime = yield* startRuntime({
        plugins: [plugin],
        resources: { ...resources, sinks: [{ id: "host", deliver: () => Effect.void }] },
      })
      yield* waitFor("an error", resourcesOf(runtime).monitors, ([monitor]) => /price/.test(monitor!.error ?? ""))
      const { head } = yield* networkNow(runtime, "api")
      const network = yield* waitFor(
        "a later poll",
        networkNow(runtime, "api"),
        ({ checkpoint }) => (checkpoint?.cursor.primary ?? 0) > head!.primary,
      )
      assert.strictEqual(network.deadLetterCount, letters)
    }
  }),
)

it.live("a Link header that is not followed is the monitor's warning, and a repeated id is the network's error", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    service.always(
      respond(200, { body: '[{"id": 1, "n": 1}, {"id": 1, "n": 2}]', headers: { link: "<?2>; rel=next" } }),
    )
    const runtime = yield* startRuntime({
      plugins: [plugin],
      resources: resourcesFor({ url: service.origin, items: "", id: "id" }, { n: "int" }),
    })
    const { monitors, putNetwork } = resourcesOf(runtime)
    yield* waitFor("an error", networkNow(runtime, "api"), ({ error }) => /same id/.test(error ?? ""))
    yield* waitFor("a warning", monitors, ([monitor]) => /next_link/.test(monitor!.warning ?? ""))
    const config = { url: service.origin, items: "", id: ["id", "n"], next_link: false }
    yield* putNetwork({ id: "api", module: "http-json", config })
    yield* untilMatches(runtime, 3)
    yield* waitFor("no warning", monitors, ([monitor]) => monitor!.warning === null)
  }),
)

it.live("the egress policy applies", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    const runtime = yield* startRuntime({
      plugins: [plugin],
      resources: resourcesFor({ url: service.origin }, {}),
      egress: { loopback: false, allow: [] },
    })
    yield* waitFor("a refusal", networkNow(runtime, "api"), ({ error }) => /egress/i.test(error ?? ""))
    assert.isEmpty(service.requests)
  }),
)

it.live("an absence fires only at an answer without a hit, however long the time between answers", () =>
  Effect.gen(function* () {
    const service = yield* startReceiver()
    service.always(respond(200, { body: '{"up": true}' }))
    const monitor = { predicate: "fields.up", gate: { type: "absence", window: "1s" } }
    const resources = resourcesFor({ url: service.origin, every: "1300ms" }, { up: "bool" }, monitor)
    const runtime = yield* startRuntime({ plugins: [plugin], resources })
    yield* waitFor("two answers", Effect.succeed(service.requests), ({ length }) => length >= 2)
    service.always(respond(200, { body: '{"up": false}' }))
    yield* waitFor("another answer", Effect.succeed(service.requests), ({ length }) => length >= 3)
    assert.lengthOf(yield* untilMatches(runtime, 1), 1)
  }),
)

it.live.each([{ type: "edge" }, { type: "absence", window: "1s" }])(
  "the gate $type fires and resolves on samples",
  (gate) =>
    Effect.gen(function* () {
      const service = yield* startReceiver()
      service.always(respond(200, { body: '{"up": false}' }))
      const predicate = gate.type === "edge" ? "!fields.up" : "fields.up"
      const resources = resourcesFor({ url: service.origin, every: "100ms" }, { up: "bool" }, { predicate, gate })
      const runtime = yield* startRuntime({ plugins: [plugin], resources })
      yield* untilMatches(runtime, 1)
      service.always(respond(200, { body: '{"up": true}' }))
      const [firing, resolved] = yield* untilMatches(runtime, 2)
      assert.strictEqual(firing.alert.status, "firing")
      assert.include(resolved.alert, { status: "resolved", id: firing.id })
    }),
)
