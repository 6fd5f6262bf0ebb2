import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { graphql } from "graphql"
import { parseLines } from "../../../../core/definitions/seeds/lines.ts"
import { ANONYMOUS } from "../../../../server/access/caller.ts"
import { schema } from "../../../../server/graphql/schema.ts"
import { Views } from "../../../../server/graphql/views.ts"
import { CREATED } from "../../../support/factory.ts"
import { addresses, makeListNetwork, monitor, TRANSFERS } from "./list-network.ts"

const [A, B, C, D] = addresses(0xa, 0xb, 0xc, 0xd) as [string, string, string, string]
const MISTYPED = "0x5FbDB2315678afecb367f032d93F642f64180aa4"

const stopped = Effect.flatMap(makeListNetwork({ lists: { deposits: [] } }), ({ start }) => start(Effect.never))

const refuses = (change: Effect.Effect<unknown, Error>, message: RegExp) =>
  Effect.map(Effect.flip(change), (error) => assert.match(error.message, message))

describe("lists", () => {
  it.live("refuse values and monitors that do not fit each other, and stay unchanged", () =>
    Effect.gen(function* () {
      const { putList, changeList, deleteList, putMonitor, lists } = yield* stopped
      yield* refuses(changeList("deposits", { add: [A, MISTYPED, ""] }), /add\.1: .*monitor "paid".*checksum; add\.2/)
      yield* refuses(changeList("deposits", { add: [A], remove: [A] }), /both added and removed/)
      yield* refuses(changeList("deposit", { add: [A] }), /does not exist; there are "deposits"/)
      yield* refuses(putList({ id: "deposits", values: [7, "a\nb"] }), /values\.0: .*quotes; values\.1: .*line break/)
      yield* refuses(putList({ id: "deposits", values: A }), /values: expected a list of strings/)
      yield* refuses(deleteList("deposits"), /used by the monitors paid/)
      assert.strictEqual((yield* lists)[0]!.count, 0)

      yield* putList({ id: "names", values: ["alice"] })
      const put = (selector: object, predicate?: string) =>
        putMonitor(monitor("new", { ...TRANSFERS, ...selector }, predicate))
      yield* refuses(put({ address: { list: "names" } }), /selector\.address: list "names" holds 'alice'/)
      yield* refuses(put({}, 'args.to in list("none")'), /predicate: there is no list "none"/)
      yield* refuses(put({}, 'size(list("names")) > 0'), /follows in/)
      yield* refuses(put({}, 'args in list("names")'), /args is a record/)
      const factory = { address: { list: "names" }, event: CREATED, param: "pool", start: 1 }
      yield* refuses(put({ address: { factory } }), /selector\.address\.factory\.address: list "names" holds/)
    }),
  )

  it.live("keep thousands of values of every form, and are replaced by a put", () =>
    Effect.gen(function* () {
      const { putList } = yield* stopped
      const values = Array.from({ length: 3000 }, (_, i) => [...addresses(i), `0x${i.toString(16)}`, `é${i}`]).flat()
      assert.deepStrictEqual((yield* putList({ id: "x", values })).values(), values)
      const half = values.filter((_, i) => i % 2 === 0)
      const { count, contains } = yield* putList({ id: "x", values: [...half, "new", "new"] })
      assert.deepStrictEqual([count, values.filter(contains)], [half.length + 1, half])
    }),
  )

  it.live("take from a changed seed only what changed in the file", () =>
    Effect.gen(function* () {
      const { seeds, changeList, lists } = yield* stopped
      const apply = (type: string, text: string) =>
        seeds.apply([{ kind: "list", path: `lists/deposits.${type}`, text }])
      const members = Effect.map(lists, ([list]) => list!.values())
      yield* apply("txt", `${A}\n${B}\n`)
      yield* changeList("deposits", { add: [C], remove: [A] })
      yield* apply("json", JSON.stringify({ id: "deposits", values: [A, D] }))
      assert.deepStrictEqual(yield* members, [C, D])
      yield* refuses(apply("txt", `${B}\n\n${MISTYPED}`), /lists\/deposits\.txt: .*checksum \(line 3\)/)
      yield* refuses(apply("txt", "\n"), /is empty/)
      yield* apply("json", JSON.stringify([B]))
      assert.deepStrictEqual(yield* members, [B, C])
    }),
  )

  it.live("are put, changed, exported and deleted through GraphQL", () =>
    Effect.gen(function* () {
      const { runtime: services } = yield* stopped
      const ask = (source: string) =>
        Effect.promise(async () => {
          const { data, errors } = await graphql({
            schema,
            source,
            contextValue: {
              services,
              caller: ANONYMOUS,
              confirm: Effect.succeed(ANONYMOUS),
              views: new Views(services),
            },
          })
          return errors?.[0]!.message ?? structuredClone(Object.values<any>(data!)[0])
        })
      const put = (more = "") =>
        ask(`mutation { putList(input: { id: "x", values: ["a", " 0xAB", "0xab"] ${more} }) { count revision } }`)
      const change = (since: string) =>
        ask(`mutation { changeList(id: "x", add: ["c", "d"], remove: ["a"], since: "${since}") { count } }`)
      const first = yield* put()
      assert.deepStrictEqual(yield* put(), { count: 2, revision: first.revision })
      for (const since of ["2026-01-31T12:00:00", "2026-02-30T12:00:00Z"])
        assert.include(yield* change(since), "expected a time")
      assert.deepStrictEqual(yield* change("2026-01-31T12:00:00+01:00"), { count: 3 })
      assert.include(yield* put(`ifRevision: "${first.revision}"`), "is at revision")
      const page = yield* ask('{ list(id: "x") { contains(value: "0xAb") values(first: 2, after: "a") } }')
      assert.deepStrictEqual(page, { contains: true, values: ["0xab", "c"] })
      yield* ask('mutation { deleteList(id: "x") }')
      assert.deepStrictEqual(yield* ask("{ lists { id } }"), [{ id: "deposits" }])
    }),
  )
})

const parse = (text: string) => Effect.runSync(parseLines(text))

describe("a text file of values", () => {
  it.each([
    ["Windows line ends and a byte order mark", `\uFEFF${A}\r\n${B}\r\n\u001A`],
    ["old Mac line ends and pasted spaces", `\u00A0${A}\u200B \r\r\t${B}`],
    ["a Markdown fence", ["```csv", A, B, "```"].join("\n")],
    ["comments", `# hot, cold\n${A} # Alice's\n// next\n"${B}" # Bob`],
    ["a heading, quotes and empty cells", `sep=;\nDeposit address;;\n;"${A}";\n;;\n="${B}",`],
  ])("is read with %s", (_, text) => assert.deepInclude(parse(text), { values: [A, B], errors: [] }))

  it.each([
    ["Bob,Alice", "no address"],
    [`"${A}";"${B}"`, "several columns"],
    ["1.23457E+18", "rounded"],
    ["Z\uFFFDrich", "not UTF-8"],
  ])("is refused for the line %s", (line, why) => {
    assert.match(
      parse(`${A}\n${line}`)
        .errors.map(({ message }) => message)
        .join(),
      new RegExp(`${why}.*\\(line 2\\)`),
    )
  })

  it("skips a heading above integers, with a warning", () => {
    assert.deepInclude(parse('Token id\n7\n"-8"\n0x9'), {
      values: ["7", "-8", "0x9"],
      lines: [2, 3, 4],
      warnings: ["line 1 is skipped as a heading; start it with #"],
    })
  })

  const BECH32 = "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"
  const BASE58 = ["LVg2kJoFNg45Nbpy53h7Fe1wKyeXVRhMH9", "TokenkegQfeZyiNwAJbNbGKPFXCWuBvf9Ss623VQ5DA"]

  it.each([[[BECH32]], [BASE58], [[...BASE58, BECH32, A]]])("skips a heading above %s", (values) => {
    assert.deepInclude(parse(["Deposit address", ...values].join("\n")), {
      values,
      warnings: ["line 1 is skipped as a heading; start it with #"],
    })
    assert.deepInclude(parse(values.join("\n")), { values, warnings: [] })
  })

  it("refuses a heading in place of such addresses, but not other addresses", () => {
    assert.include(parse("Owner").removalErrors(BASE58)[0]!.message, "has only a heading")
    assert.isEmpty(parse(BASE58[1]!).removalErrors([BASE58[0]!]))
  })

  it.each([BECH32.toUpperCase(), BECH32.slice(0, 12), BASE58[0]!.replace("o", "0")])(
    "does not take %s for a heading",
    (mistyped) => assert.lengthOf(parse(`${mistyped}\n${BASE58[1]}`).values, 2),
  )

  it.each(["l23 456", "alice bob 888", "alice 888 bob"])("has no heading in the lines %s", (words) => {
    assert.deepStrictEqual(parse(words.replaceAll(" ", "\n")).values, words.split(" "))
  })

  it("does not take a mistyped first address for a heading", () => {
    assert.lengthOf(parse(`O${A.slice(1)}\n${B}`).values, 2)
  })
})
