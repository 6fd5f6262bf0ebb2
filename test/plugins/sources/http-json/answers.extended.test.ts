import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Egress } from "../../../../core/plugin/index.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { makePolls, type Reply, summary } from "./polls.ts"

const LIST = { items: "", id: "id" }

/** A service with these pages, by path and query. */
const serving = Effect.fnUntraced(function* (config: object, pages: Record<string, Reply>) {
  const polls = yield* makePolls(config, {})
  polls.reply = ({ url }) => pages[url.pathname + url.search] ?? { status: 404 }
  return polls
})

describe("an id", () => {
  it.effect("can have several paths, each of which can be an array of keys", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls({ items: "", id: ["tx", ["log.index"]] }, {})
      const pairs = [
        ["a", 1],
        ["a", 2],
        ["a", null],
        ['a","b', "c"],
        ["a", 'b","c'],
      ]
      const events = yield* polls.poll(pairs.map(([tx, index]) => ({ tx, "log.index": index })))
      assert.deepStrictEqual(
        events.map(({ id }) => JSON.parse(id)),
        pairs.map(([tx, index]) => [tx, index?.toString() ?? null]),
      )
      assert.isNull(polls.error)
      assert.isEmpty(yield* polls.poll([{ tx: "b" }, { tx: null, "log.index": "" }]))
      assert.match(polls.error!, /check id/)
    }),
  )

  it.effect("keeps numbers apart that round alike, but not the forms of one integer", () =>
    Effect.gen(function* () {
      const { poll } = yield* makePolls({ items: "", id: ["id"] }, {})
      const [a, b] = ["1700000000.123456781", "1700000000.123456782"]
      assert.deepStrictEqual(summary(yield* poll(`[{"id":${a}}, {"id":10}]`)), [`new ${a}`, "new 10"])
      assert.deepStrictEqual(summary(yield* poll(`[{"id":${a}}, {"id":${b}}, {"id":1.0e1}]`)), [`new ${b}`])
    }),
  )

  it.effect("that different elements of a page share is an error, until they no longer do", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls(LIST, { v: "int" })
      const events = yield* polls.poll([{ id: 1, v: 1 }, { id: "1", v: 2 }, { id: 2 }])
      assert.deepStrictEqual(
        events.map(({ fields }) => fields.v),
        ["2", null],
      )
      assert.match(polls.error!, /page 1 .*same id.*several paths/)
      yield* polls.poll([{ id: 1, v: 2 }])
      assert.isNull(polls.error)
    }),
  )

  it.effect("that equal elements of a page share is a warning", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls(LIST, {})
      yield* polls.poll([{ id: 1 }, { id: 1 }])
      assert.isNull(polls.error)
      assert.match(polls.warnings.get("id")!, /page 1 .*same id/)
      yield* polls.poll([{ id: 1 }])
      assert.isEmpty(polls.warnings)
    }),
  )

  it.effect.each([
    [1, false],
    [2, true],
  ] as const)("that returns on a later page is a warning only if the elements differ: %s", ([v, warns]) =>
    Effect.gen(function* () {
      const polls = yield* serving(
        { items: "list", id: "id", next: "next" },
        { "/list": { body: { list: [{ id: 1, v: 1 }], next: "?2" } }, "/list?2": { body: { list: [{ v, id: 1 }] } } },
      )
      yield* polls.run()
      assert.isNull(polls.error)
      assert.strictEqual(/pages 1 and 2/.test(polls.warnings.get("id") ?? ""), warns)
    }),
  )
})

describe("the members of an object", () => {
  it.effect("are elements, with their keys as ids", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls({ items: ["v1.0", "prices"] }, { price: { type: "double", path: "" } })
      const poll = (prices: unknown) => polls.poll({ "v1.0": { prices } })
      assert.deepStrictEqual(summary(yield* poll({ "USDC.e": 0.93, DAI: 1 })), ["new USDC.e", "new DAI"])
      const [event] = yield* poll({ DAI: 1, "USDC.e": 0.9 })
      assert.deepInclude(event, { kind: "changed", id: "USDC.e", fields: { price: 0.9 } })
      yield* poll([])
      assert.isNull(polls.error)
      assert.isEmpty(yield* poll([0.9]))
      assert.match(polls.error!, /is a list.*set id/)
    }),
  )

  it.effect("can have ids of their own", () =>
    Effect.gen(function* () {
      const { poll } = yield* makePolls(LIST, {})
      assert.deepStrictEqual(summary(yield* poll({ a: { id: 7 } })), ["new 7"])
    }),
  )

  it.effect("that share a key are an error", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls({ items: "0.prices" }, {})
      yield* polls.poll('[{"other": {"a": 1, "a": 2}, "prices": {"a": {"a": 1, "b": 2}, "b": 3}}]')
      assert.isNull(polls.error)
      assert.deepStrictEqual(summary(yield* polls.poll('[{"prices": {"c": 1, "\\u0063": 2}}]')), ["new c"])
      assert.match(polls.error!, /same key/)
    }),
  )
})

describe("the next page", () => {
  const linked = (config: object, link: string) =>
    serving(
      { ...LIST, ...config },
      { "/list": { headers: { link }, body: [{ id: 1 }] }, "/list?after=1,2;3": { body: [{ id: 2 }] } },
    )

  it.effect.each([
    '<http://127.0.0.1/list?after=1,2;3>; rel="next"',
    '</first>; rel="first",<?after=1,2;3#top>;REL=Next, </last>; rel=last',
    '</no>; title="a, </no>; rel=\\"next\\""; rel=prev, <list?after=1,2;3>; flag; rel = "last next"',
    '</no>; rel="next-archive", </no>; rel=prev; rel=next, </no>; rel=next; anchor="/other", <?after=1,2;3>; type=application/json; rel=next',
  ])("is read with next_link from the header %s", (link) =>
    Effect.gen(function* () {
      const polls = yield* linked({ next_link: true }, link)
      assert.deepStrictEqual(summary(yield* polls.run()), ["new 1", "new 2"])
      assert.isNull(polls.error)
      assert.isEmpty(polls.warnings)
    }),
  )

  it.effect.each([
    [{}, true],
    [{ next: "next" }, true],
    [{ next_link: false }, false],
  ] as const)("in a header that is not followed is a warning, unless that is chosen: %j", ([config, warns]) =>
    Effect.gen(function* () {
      const polls = yield* linked(config, "<?after=1,2;3>; rel=next")
      assert.lengthOf(yield* polls.run(), 1)
      assert.strictEqual(/next_link/.test(polls.warnings.get("pages") ?? ""), warns)
    }),
  )

  it.effect.each([
    [{ ...LIST, next: "next" }, "remove next and set next_link to true"],
    [{}, "set items and set next_link to true"],
  ] as const)("is advised in a way that the config accepts: %j", ([config, advice]) =>
    Effect.gen(function* () {
      const polls = yield* serving(config, { "/list": { headers: { link: "<?2>; rel=next" }, body: [{ id: 1 }] } })
      yield* polls.run()
      assert.include(polls.warnings.get("pages"), advice)
    }),
  )

  it.effect.each(["//127.0.0.1:81/", "\\\\127.0.0.1:81/", "https://127.0.0.1/"])("is not requested at %s", (link) =>
    Effect.gen(function* () {
      const polls = yield* linked({ next_link: true, headers: { key: "env:KEY" } }, `<${link}>; rel=next`)
      yield* polls.run()
      assert.lengthOf(polls.requests, 1)
      assert.include(polls.error, "is not at http://127.0.0.1,")
    }),
  )

  it.effect("is found when it appears after an unchanged page, and kept when a 304 omits the header", () =>
    Effect.gen(function* () {
      const polls = yield* makePolls({ ...LIST, next_link: true }, {})
      polls.reply = ({ url, headers }) => {
        const count = polls.requests.length
        if (url.search !== "") return { body: [{ id: count }] }
        if (headers["if-none-match"] === "a") return { status: 304 }
        return { headers: { etag: "a", ...(count > 1 && { link: "<?2>; rel=next" }) }, body: [{ id: 0 }] }
      }
      assert.deepStrictEqual(summary(yield* polls.run(3)), ["new 0", "new 3", "new 5"])
    }),
  )

  it.effect.each([
    { key: "next", path: "next" },
    { key: "odata.next", path: ["odata.next"] },
  ])("is read from a relative link in the body, at $key", ({ key, path }) =>
    Effect.gen(function* () {
      const page = (id: number, next: string) => ({ body: { list: [{ id }], [key]: next } })
      const polls = yield* serving(
        { url: "http://127.0.0.1/v1/page-1.json", items: "list", id: "id", next: path },
        { "/v1/page-1.json": page(1, "page-2.json"), "/v1/page-2.json": page(2, "3"), "/v1/3": page(3, "") },
      )
      const events = yield* polls.run()
      assert.isNull(polls.error)
      assert.lengthOf(events, 3)
    }),
  )
})

it.effect("a field that is nested thousands of levels deep is refused, naming the limit", () =>
  Effect.gen(function* () {
    const polls = yield* makePolls(LIST, { v: "string" })
    assert.isEmpty(yield* polls.poll(`[{"id":1,"v":${"[".repeat(50_000)}${"]".repeat(50_000)}}]`))
    assert.include(polls.error, "nested more than 256 levels")
  }),
)

describe("a compressed answer", () => {
  const PAGE = '[{"id":1}]'

  const read = Effect.fnUntraced(
    function* (encoding: string | null, body: Buffer | string) {
      const service = yield* startReceiver()
      service.always(respond(200, { headers: encoding === null ? {} : { "content-encoding": encoding }, body }))
      const polls = yield* makePolls({ ...LIST, url: service.origin }, {}, yield* Egress)
      const events = summary(yield* polls.run())
      assert.strictEqual(service.requests[0]!.headers["accept-encoding"], "gzip")
      return { events, error: polls.error }
    },
    Effect.provide(Egress.layer({ loopback: true, allow: [] })),
  )

  it.effect.each(["gzip", "X-Gzip"])("is unpacked, up to 4 MiB: %s", (encoding) =>
    Effect.gen(function* () {
      const ofSize = (bytes: number) => read(encoding, gzipSync(PAGE.padEnd(bytes)))
      assert.deepStrictEqual(yield* ofSize(4 * 2 ** 20), { events: ["new 1"], error: null })
      const { error } = yield* ofSize(4 * 2 ** 20 + 1)
      assert.include(error, "larger than 4194304 bytes when unpacked; ask for smaller pages, or raise max_bytes")
    }),
  )

  it.effect.each([
    ["deflate", deflateSync(PAGE), "is compressed with deflate, although only gzip was asked for"],
    ["br", brotliCompressSync(PAGE), "is compressed with br, although only gzip was asked for"],
    ["zstd", zstdCompressSync(PAGE), "is compressed with zstd, although only gzip was asked for"],
    [null, gzipSync(PAGE), 'is in gzip, but lacks the header "Content-Encoding: gzip"'],
    ["gzip", gzipSync(PAGE).subarray(0, -4), "the gzip of the response is damaged"],
    ["gzip", gzipSync("<html>"), "is not JSON; check url"],
  ] as const)("that cannot be read is refused with the cause: %s", ([encoding, body, cause]) =>
    Effect.map(read(encoding, body), ({ events, error }) => {
      assert.isEmpty(events)
      assert.include(error, cause)
    }),
  )

  it.effect.each(["gzip", "deflate", "br", "UTF-8"])("that only claims to be %s is read as it is", (encoding) =>
    Effect.map(read(encoding, PAGE), ({ events }) => assert.deepStrictEqual(events, ["new 1"])),
  )
})
