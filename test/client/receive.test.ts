import { execFileSync } from "node:child_process"
import { buffer, json } from "node:stream/consumers"
import { setImmediate } from "node:timers/promises"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { onTestFinished, vi } from "vitest"
import {
  type Change,
  type Cursor,
  receive,
  ReceiveError,
  type ReceiveOptions,
  type WebhookRequest,
} from "../../client/index.ts"
import vectors from "../../docs/reference/webhook-vectors.json" with { type: "json" }
import webhook from "../../plugins/sinks/webhook/index.ts"
import { aMatch, digestDelivery, makeSink, matchDelivery, pluginServices } from "../plugins/sinks/sink.ts"
import { LEDGER_SECRET as SECRET, signed } from "../support/guide-receiver.ts"
import { listen } from "../support/listen.ts"
import { startReceiver } from "../support/receiver.ts"

const OTHER = `whsec_${btoa("another secret")}`
const MATCH = { ...aMatch("a", { text: "größer €" }), sum: "7", count: 2 }
const APPLIED: Array<Change> = [{ type: "apply", match: { ...MATCH, cursor: { primary: 5, secondary: 6 } } }]

const aRequest = () => signed("a", matchDelivery(MATCH)[1].body, '{"matches":[[1,1,5,6]]}')

/** The changes, or the code of the refusal. */
const outcomeOf = (request: WebhookRequest, options: Partial<ReceiveOptions> = {}) =>
  receive(request, { secrets: SECRET, store: new Map(), ...options }).catch((error) =>
    error instanceof ReceiveError ? error.code : String(error),
  )

const cursorText = ({ primary, secondary }: Cursor) => `${primary}:${secondary}`

const textOf = (change: Change): string => {
  if (change.type === "apply") return `apply ${change.match.id} ${cursorText(change.match.cursor)}`
  return change.type === "revert" ? `revert ${change.matchId}` : `reset ${change.network} ${cursorText(change.after)}`
}

it.for(vectors.cases)("test vector: $name", async ({ requests }) => {
  const clock = vi.spyOn(Date, "now").mockReturnValue(vectors.now * 1000)
  onTestFinished(() => clock.mockRestore())
  const store = new Map<string, string>()
  for (const [i, { headers, body, ...expected }] of requests.entries()) {
    const outcome = await receive({ headers, body }, { secrets: vectors.secret, store }).then(
      (changes) => ({ changes: changes.map(textOf) }),
      ({ status }) => ({ status }),
    )
    assert.deepStrictEqual<object>(outcome, expected, `request ${i}`)
  }
})

describe("receive", () => {
  it("takes a Fetch request, or headers with a raw body", async () => {
    const { headers, body } = aRequest()
    const fetched = new Request("http://127.0.0.1/", aRequest())
    const upperCase = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toUpperCase(), [value]]))
    for (const request of [
      fetched,
      { headers: upperCase, body },
      { headers: new Headers(headers), body: new TextEncoder().encode(body).buffer },
      { headers, body: JSON.parse(body), rawBody: Buffer.from(body) },
    ])
      assert.deepStrictEqual(await outcomeOf(request), APPLIED)
    for (const request of [fetched, { headers, body: JSON.parse(body) }])
      assert.strictEqual(await outcomeOf(request), "BODY_CONSUMED")
  })

  it.live("takes Node's request, unless a framework has parsed its body", () =>
    Effect.gen(function* () {
      const url = yield* listen(async (request, response) => {
        const parser = { "/json": json, "/raw": buffer, "/skipped": () => ({}) }[request.url!]
        response.end(JSON.stringify(await outcomeOf(Object.assign(request, { body: await parser?.(request) }))))
      })
      const post = (path: string) => Effect.promise(async () => (await fetch(url + path, aRequest())).json())
      assert.deepStrictEqual(yield* Effect.forEach(["/", "/raw", "/skipped", "/json"], post), [
        APPLIED,
        APPLIED,
        APPLIED,
        "BODY_CONSUMED",
      ])
    }),
  )

  it("takes over the matches of an earlier receiver, or warns that it cannot", async () => {
    const warn = vi.spyOn(console, "warn").mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    const retraction = signed("a-r", '{"type":"retracted","match_id":"a"}', '{"life":1}')
    const revert: Change = { type: "revert", matchId: "a" }
    const holds = async (id: string) => id === "a"
    const store = new Map()
    assert.deepStrictEqual(await outcomeOf(retraction, { store, holds }), [revert])
    for (const late of [retraction, aRequest()]) assert.deepStrictEqual(await outcomeOf(late, { store, holds }), [])
    assert.deepStrictEqual(await outcomeOf(aRequest(), { holds }), [revert, ...APPLIED])
    assert.deepStrictEqual(await outcomeOf(aRequest(), { holds: () => false }), APPLIED)
    assert.deepStrictEqual(await outcomeOf(retraction, { holds: () => false }), [])
    for (const wrong of [() => [], true])
      assert.strictEqual(await outcomeOf(retraction, { holds: wrong as never }), "BAD_STORE")
    assert.isEmpty(warn.mock.calls)
    assert.deepStrictEqual(await outcomeOf(retraction), [])
    assert.include(warn.mock.calls.join(), "match a ")
  })

  it("rejects a request whose context a proxy has dropped, and stores nothing", async () => {
    const store = new Map()
    const reset = '{"type":"reset","network":"net","after":{"primary":9,"secondary":0}}'
    for (const body of [aRequest().body, '{"type":"retracted","match_id":"a"}', reset]) {
      const error = await receive(signed("a", body, null), { secrets: SECRET, store }).catch((refusal) => refusal)
      assert.include(error, { code: "UNSIGNED", status: 401 })
      assert.match(error.message, /blockwatcher-context.*let proxies pass/)
    }
    assert.isEmpty(store)
  })

  it("rejects an unknown option", async () => {
    const options = { secrets: SECRET, store: new Map(), hold: () => true }
    const error = await receive(aRequest(), options).catch((refusal) => refusal)
    assert.include(error, { code: "BAD_OPTION", status: 500 })
    assert.include(error.message, 'hold: is not a known option; did you mean "holds"?')
  })

  it("stops reading an endless body", async () => {
    const chunk = new Uint8Array(2 ** 20)
    const body = new ReadableStream({ pull: (controller) => controller.enqueue(chunk) })
    assert.strictEqual(await outcomeOf({ ...aRequest(), body }), "TOO_LARGE")
  })

  it("needs one secret that fits, and a store that returns text", async () => {
    assert.deepStrictEqual(await outcomeOf(aRequest(), { secrets: [OTHER, undefined, `${SECRET}\n`] }), APPLIED)
    for (const secrets of [undefined, [], "", "whsec_", "env:SECRET"])
      assert.strictEqual(await outcomeOf(aRequest(), { secrets }), "BAD_SECRET")
    assert.strictEqual(await outcomeOf(aRequest(), { store: { get: () => [], set: () => assert.fail() } }), "BAD_STORE")
  })

  it("applies simultaneous copies once, also if the slow store fails for the first", async () => {
    const values = new Map<string, string>()
    let writes = 0
    const store = {
      get: (key: string) => setImmediate(values.get(key)),
      set: async (key: string, value: string) => {
        if (writes++ === 0) throw new Error("down")
        values.set(key, await setImmediate(value))
      },
    }
    const outcomes = await Promise.all([1, 2, 3, 4].map(() => outcomeOf(aRequest(), { store })))
    assert.sameDeepMembers(outcomes, ["Error: down", APPLIED, [], []])
  })

  it.live("reads the largest digest of logs at once, and asks for parts if the context does not fit", () =>
    Effect.gen(function* () {
      const { origin, requests } = yield* startReceiver()
      const sink = yield* makeSink(webhook, { url: origin, signing_secrets: ["env:OTHER", "env:SECRET"] })
      const [event, delivery] = digestDelivery(
        Array.from({ length: 10_000 }, (_, number) => aMatch(`m${number}`, { block: { number }, log: { index: 0 } })),
      )
      for (const secondary of [2 ** 20, 7]) {
        const lives = Array.from({ length: 10_000 }, (_, primary) => ({
          life: primary < 10 ? 2 : 1,
          cursor: { primary, secondary },
        }))
        yield* sink.deliver(event, { ...delivery, lives })
      }
      assert.deepStrictEqual(
        requests.map(({ headers }) => headers["blockwatcher-context"]),
        ['{"matches":[[10,2],[9990,1]]}', "{}"],
      )
      assert.lengthOf(yield* Effect.promise(() => outcomeOf(requests[0]!)), 10_000)
      assert.strictEqual(yield* Effect.promise(() => outcomeOf(requests[1]!)), "TOO_LARGE")
    }).pipe(Effect.provide(pluginServices({ SECRET, OTHER }))),
  )

  it("runs with the client's own files and web standards alone", () => {
    const program = `
      import { readFileSync } from "node:fs"
      import { stripTypeScriptTypes } from "node:module"
      import { createContext, SourceTextModule } from "node:vm"
      const context = createContext({ atob, btoa, crypto, TextDecoder, TextEncoder })
      const entry = import.meta.resolve("blockwatcher/client")
      const modules = {}
      const load = (identifier) => {
        if (!identifier.startsWith(new URL(".", entry))) throw new Error("the client loads " + identifier)
        const code = stripTypeScriptTypes(readFileSync(new URL(identifier), "utf8"))
        return (modules[identifier] ??= new SourceTextModule(code, { context, identifier }))
      }
      const client = load(entry)
      await client.link((name, { identifier }) => load(new URL(name, identifier).href))
      await client.evaluate()
      const request = new Request("http://127.0.0.1/", ${JSON.stringify(aRequest())})
      console.log(JSON.stringify(await client.namespace.receive(request, { secrets: "${SECRET}", store: new Map() })))`
    const flags = [
      "--conditions=blockwatcher-source",
      "--experimental-vm-modules",
      "--no-warnings",
      "--input-type=module",
    ]
    const output = execFileSync(process.execPath, flags, {
      cwd: import.meta.dirname,
      env: {},
      input: program,
      encoding: "utf8",
    })
    assert.deepStrictEqual(JSON.parse(output), APPLIED)
  })
})
