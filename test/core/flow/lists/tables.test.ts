import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseLines } from "../../../../core/definitions/seeds/lines.ts"
import { problemsText } from "../../../../core/model/problem.ts"

const [A, B, C] = ["a1", "b2", "c3"].map((byte) => `0x${byte.repeat(20)}`) as [string, string, string]
const HASH = `0x${"ab".repeat(32)}`

const parse = (text: string) => Effect.runSync(parseLines(text))

describe("a list's file with several columns", () => {
  it.each([",", ";", "\t", "|", ", "])("gives its column of addresses, separated by %j", (separator) => {
    for (const values of [
      [A, B],
      ["bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", "LVg2kJoFNg45Nbpy53h7Fe1wKyeXVRhMH9"],
      ["TokenkegQfeZyiNwAJbNbGKPFXCWuBvf9Ss623VQ5DA", "So11111111111111111111111111111111111111112"],
      [HASH, HASH.replaceAll("a", "c")],
    ]) {
      const rows = [["address", "label", "added"], ...values.map((value) => [value, "Order #7", "2026-01-31"])]
      for (const table of [rows, rows.map((row) => row.toReversed())]) {
        const text = table.map((row) => row.join(separator)).join("\r\n")
        assert.deepInclude(parse(text), { values, lines: [2, 3], errors: [], warnings: [] })
      }
    }
  })

  it.each([
    ["no heading, and a short row", `${A}\n${B},Bob`],
    ["quoted labels", `label,address\n"Smith, ""Al""\n# 2nd floor",${A}\n5" disk,"${B}"`],
    ["commas between semicolons", `sep=;\nSmith, Al;${A};1,5\nBob;${B};2,5`],
    ["a title and a repeated heading", `Customers 2026\n\nno,address\n1,${A}\nno,address\n2,${B}`],
    ["hashes and long numbers", `${HASH},${A},${"1".repeat(26)}\n${HASH},${B},${"2".repeat(26)}`],
    ["labels in another encoding", `${A},Z\uFFFDrich\n${B},K\uFFFDln`],
    ["comments", `#,address\n1,${A}\n# gone,${C}\n3,${B} # new`],
    ["psql's heading and count", `${"address".padStart(25).padEnd(44)}\n${"-".repeat(44)}\n ${A}\n ${B}\n(2 rows)\n\n`],
    ["psql's heading alone, from Windows", `   ?column?\r\n------------\r\n ${A}\r\n ${B}\r\n`],
    ["psql's output in German, pasted", `adresse\n------------\n ${A}\n ${B}\n(2 Zeilen)`],
    ["the rules of Markdown", `| address | label |\n| --- | --- |\n| ${A} | a |\n| ${B} | b |`],
  ])("is read with %s", (_, text) => assert.deepInclude(parse(text), { values: [A, B], errors: [] }))

  it.each([
    [`deposit,refund\n${A},\n${B},${C}`, /several columns of addresses \(1 and 2\).*line 3/],
    [`${A},a\n${B},b\n${C.slice(0, -1)},c`, /no address in column 1.*line 3/],
    [`O${C.slice(1)},c\n${A},a\n${B},b`, /no address in column 1.*line 1/],
    [`Smith, Al,${C}\na,${A},x\nb,${B},x\nc,${B},x`, /no address in column 2.*line 1/],
    [`${A},"a\n${B},b"\n${C},c`, /quote.*line 1/],
    ["1,Alice\n2,Bob", /several columns/],
    ["address,label\n", /several columns/],
    [`no,address\n#1,${A}`, /numbered row/],
  ])("is refused: %j", (text, why) => assert.match(problemsText(parse(text).errors), why))

  it("removes no value while psql has counted more rows", () => {
    assert.match(problemsText(parse(` address\n---------\n ${A}\n \n(2 rows)\n`).removalErrors([B])), /counted 2 rows/)
  })

  it.each(["", "#N/A", "NULL"])("removes no value while a row has %j for its address", (cell) => {
    const { values, removalErrors } = parse(`address,label\n${cell},Alice\n${B},Bob`)
    assert.deepStrictEqual(values, [B])
    assert.isEmpty(removalErrors([]))
    assert.include(problemsText(removalErrors([A])), "line 2")
  })

  it("says so if it skips more than one heading", () => {
    assert.include(parse(`Adresse;Kunde\nfolgt;Alice\n${B};Bob`).warnings[0], "up to line 2")
  })

  it("keeps values that contain a separator whole", () => {
    assert.deepStrictEqual(parse(`${A}|1\n"${B},2"`).values, [`${A}|1`, `${B},2`])
  })

  it.each([
    `#,address\n#1,${A}\n#2,${B}`,
    `# Customers\n#1,${A}\n${B}`,
    `# Customers\n# 1; Alice; "${A}"\n2;Bob;${B}`,
    `no\taddress\n#INV-7\t${A}\n8\t${B}`,
    `${B}\n#1 ${A}`,
  ])("refuses a numbered row that would be skipped as a comment: %j", (text) =>
    assert.match(problemsText(parse(text).errors), new RegExp(`would drop ${A}.*line 2`)),
  )

  it.each(["#1, the first", `#${B}`, `#${B},${C}`, `# 2026: removed ${B}`, `// 1,${B}`])(
    "skips the comment %j",
    (row) => assert.deepInclude(parse(`${row}\n${A}`), { values: [A], errors: [], warnings: [] }),
  )
})

describe("a list's file with JSON", () => {
  const BIG = "123456789012345678901234567890"

  it.each([
    ["on one line", JSON.stringify([A, B]), [1, 1]],
    ["indented", JSON.stringify([A, B], null, 2).replaceAll("\n", "\r\n"), [2, 3]],
    ["with comments, in Markdown", `\`\`\`json\n// Customers\n["${A}",\n# "${C}",\n"${B}"]\n\`\`\``, [3, 5]],
    ["as JavaScript prints it", `\uFEFF\n[\n  '${A}',\n\n  ${B},\n]\n`, [3, 5]],
  ])("gives the values of an array %s", (_, text, lines) =>
    assert.deepInclude(parse(text), { values: [A, B], lines, errors: [], warnings: [] }),
  )

  it("keeps long numbers exact, and takes other text in brackets as it is", () => {
    assert.deepStrictEqual(parse(`[${BIG}, "a, \\"b\\""]`).values, [BIG, 'a, "b"'])
    assert.deepStrictEqual(parse("[draft]\n{id}").values, ["[draft]", "{id}"])
  })

  it.each([
    [{ name: "Tokens", tokens: [{ chainId: 1, address: A }] }, /is a token list/],
    [[{ address: A }, { address: B }], /is JSON, but/],
    [[A, null, B], /is JSON, but/],
  ])("is refused for %j", (json, message) => {
    for (const indent of [0, 2]) assert.match(problemsText(parse(JSON.stringify(json, null, indent)).errors), message)
  })
})
