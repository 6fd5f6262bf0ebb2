import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../core/model/cursor.ts"
import type { Selector } from "../../../../plugins/sources/http-json/selector.ts"
import { makePolls, summary } from "./polls.ts"

const FIELDS: Selector["fields"] = {
  text: { type: "string", path: "a.n" },
  object: { type: "string", path: "a" },
  double: { type: "double", path: "a.n" },
  all: { type: "string", path: "list.*" },
  list: "list",
}

const LONG = "1234.567890123456789012"
const [FIRST, LAST] = ["1700000000.123456781", "1700000000.123456782"]

const element = (id: string, n = LONG) => `{"id":${id},"a":{"n":${n}},"list":[1.50,1e21,1e-7,-0,9007199254740993]}`

const ELEMENTS = `[${[element("1.0"), element("2.50"), element(FIRST, "7"), element(LAST)]}]`

/** The records that release b9a265bb stored for `ELEMENTS`, and for the sample `element("1")`. */
const STORED: Record<"elements" | "sample", Record<string, string>> = {
  elements: {
    Dbu1LHbjjTY6m1Y_qJ28Oz:
      "000000Rago93Pl:DPhNftrqYdTqC4Bt,0lNdPBVj:LPL9j3cBIFhvFNqW,oYH4XUtQ:4dSjVpS2U8ADs2eK,1ZjOIP0T:VlrPRyj4_E5LZxZj,1nhBCmK8:VlrPRyj4_E5LZxZj",
    xDlbYF2ABULV8OEnjLmSd7:
      "000000Rago93Pl:DPhNftrqYdTqC4Bt,0lNdPBVj:LPL9j3cBIFhvFNqW,oYH4XUtQ:4dSjVpS2U8ADs2eK,1ZjOIP0T:VlrPRyj4_E5LZxZj,1nhBCmK8:VlrPRyj4_E5LZxZj",
    "jisS1kv1tRmTUffufc-QvI":
      "000000Rago93Pl:DPhNftrqYdTqC4Bt,0lNdPBVj:LPL9j3cBIFhvFNqW,oYH4XUtQ:4dSjVpS2U8ADs2eK,1ZjOIP0T:VlrPRyj4_E5LZxZj,1nhBCmK8:VlrPRyj4_E5LZxZj",
  },
  sample: {
    "TSK6PML8-MdJN_nTRCwlJE":
      "000000eyIwbE5kUEJWaiI6IntcIm5cIjoxMjM0LjU2Nzg5MDEyMzQ1N30iLCIxWmpPSVAwVCI6WyIxLjUiLCIxMDAwMDAwMDAwMDAwMDAwMDAwMDAwIiwiMWUtNyIsIjAiLCI5MDA3MTk5MjU0NzQwOTkzIl0sIjFuaEJDbUs4IjpbIjEuNSIsIjEwMDAwMDAwMDAwMDAwMDAwMDAwMDAiLCIxZS03IiwiMCIsIjkwMDcxOTkyNTQ3NDA5OTMiXSwiUmFnbzkzUGwiOiIxMjM0LjU2Nzg5MDEyMzQ1NyIsIm9ZSDRYVXRRIjoxMjM0LjU2Nzg5MDEyMzQ1N30=",
  },
}

const upgraded = Effect.fnUntraced(function* (config: object, stored: Record<string, string>, fields = FIELDS) {
  const polls = yield* makePolls(config, fields)
  polls.cursor = endOf(0)
  for (const [secondary, [key, value]] of Object.entries(stored).entries())
    polls.records.set(key + value, { key, value, cursor: { primary: 0, secondary } })
  return polls
})

it.effect("elements that were remembered with rounded numbers are known, and then compared exactly", () =>
  Effect.gen(function* () {
    const polls = yield* upgraded({ items: "", id: "id" }, STORED.elements)
    // Its id was rounded to that of the last element, so it had been lost.
    assert.deepStrictEqual(summary(yield* polls.poll(ELEMENTS)), [`new ${FIRST}`])
    assert.isEmpty(yield* polls.poll(ELEMENTS))
    assert.strictEqual(polls.records.size, 4)
    const changed = `[${[element("1", "1234.567890123457"), element(FIRST, "7.0000000000000000001")]}]`
    assert.deepStrictEqual(summary(yield* polls.poll(changed)), [
      "changed 1 text object",
      `changed ${FIRST} text object`,
    ])
  }),
)

it.effect("a change during the upgrade is found, also if a path is now an array of keys", () =>
  Effect.gen(function* () {
    const fields = { text: { type: "string", path: ["a", "n"] } } as const
    const { poll } = yield* upgraded({ items: [], id: [["id"]] }, STORED.elements, fields)
    assert.deepStrictEqual(summary(yield* poll(`[${[element("1"), element("2.50", "5")]}]`)), ["changed 2.50 text"])
  }),
)

it.effect("a sample that was remembered with rounded numbers equals the same answer, and no other", () =>
  Effect.gen(function* () {
    const { poll } = yield* upgraded({}, STORED.sample)
    const [same] = yield* poll(element("1"))
    assert.isEmpty(same.changed)
    assert.strictEqual(same.fields.text, LONG)
    assert.deepStrictEqual(same.previous.fields, same.fields)
    yield* poll(element("1", "1234.567890123457"))
    assert.deepStrictEqual((yield* poll(element("1")))[0].changed, ["text", "object"])

    const [other] = yield* (yield* upgraded({}, STORED.sample)).poll(element("1", "5"))
    assert.deepStrictEqual(other.changed, ["text", "object", "double"])
  }),
)

it.effect.each(["damaged", "000000damaged", `${Object.values(STORED.sample)[0]}!`])(
  "a damaged sample (%#) is replaced by a new baseline",
  (value) =>
    Effect.gen(function* () {
      const { poll, records } = yield* upgraded({}, { [Object.keys(STORED.sample)[0]!]: value })
      assert.isNull((yield* poll(element("1")))[0].previous)
      assert.deepStrictEqual((yield* poll(element("1", "5")))[0].changed, ["text", "object", "double"])
      assert.strictEqual(records.size, 1)
    }),
)
