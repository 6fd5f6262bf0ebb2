import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import { judgeColumns } from "../../../../server/cli/commands/reconcile/judge.ts"
import { readLedgerRows } from "../../../../server/cli/commands/reconcile/rows.ts"
import { temporaryFolder } from "../../../support/process.ts"

const [A, B, TOKEN] = ["a1".repeat(32), "b2".repeat(32), "c3".repeat(20)]
const LARGE = 1234567890123456789012n

const read = Effect.fnUntraced(function* (content: string | Buffer) {
  const path = join(yield* temporaryFolder, "rows")
  writeFileSync(path, content)
  return (yield* readLedgerRows(path)).rows
})

const table = (separator: string, end = "\n") =>
  [
    ["id", "block", "asset", "amount"],
    [A, 7, "", LARGE],
    [B, 21000000, `0x${TOKEN}`, 2500000],
  ]
    .map((cells) => cells.join(separator) + end)
    .join("")

const FIRST = `{"id":"${A}","block":7,"asset":null,"amount":${LARGE}}`
const SECOND = `{"amount":"2500000","note":{"id":"}\\"]"},"id":"${B}","block":21000000,"asset":"\\\\x${TOKEN}"}`

const EXPORTS = {
  CSV: table(","),
  "psql -A": `${table("|")}(2 rows)\n`,
  "psql's aligned table": `${table(" | ").replace("\n", "\n----+----+----+----\n")}(2 Zeilen)\n\n`,
  "\\copy of bytea and numeric": `id\tblock\tasset\tamount\n\\\\x${A}\t7\t\\N\t${LARGE}.000000\n\\\\x${B}\t21000000\t\\\\x${TOKEN}\t2500000.000000\n`,
  "sqlite3 -box": `┌──┬──┐\n│ ${table(" │ ", " │\n│ ").slice(0, -2)}└──┴──┘\n`,
  "sqlite3 -quote": `'id','block','asset','amount'\nX'${A.toUpperCase()}',7,NULL,'${LARGE}'\n'${B.toUpperCase()}',21000000,X'${TOKEN}',2500000\n`,
  "a spreadsheet": `\uFEFFsep=;\r\nDeposits, May\r\n;;;;\r\nNote;Payment ID;Block number;Amount (wei);Asset\r\n"a;\nb";${A};7,00;="${LARGE}"\r\n;${B};21.000.000;2 500 000;0x${TOKEN}\r\n`,
  "Windows-1252, with an accent in the title": Buffer.from(`Einzahlungen März\r\n${table(",", "\r\n")}`, "latin1"),
  "two joined exports": table(",").replace(B, `id,block,asset,amount\n${B}`),
  "a JSON array": `[${FIRST},\n${SECOND}]`,
  row_to_json: `${FIRST}\n${SECOND}\n`,
  "json_agg in psql's table": `   json_agg   \n--------------\n [${FIRST},   +\n  ${SECOND}]\n(1 row)\n\n`,
  "DBeaver's list under its query": `{\n"select id, \\"block\\"\\nfrom deposits where x = '{['": [\n\t${FIRST},\n\t${SECOND}\n]}\n`,
  "objects that begin with a list": `{"tags":[],${FIRST.slice(1)}\n{"tags":[{}],${SECOND.slice(1)}`,
  "a table with a serial and a column token": `id,match_id,block,amount,token\n1,${A},7,${LARGE}\n2,${B},21000000,2500000,\\x${TOKEN}\n`,
  "json_agg through \\copy": `[${FIRST}, \\n ${SECOND}]\n`,
}

const withAmount = (amount: string) => `id;block;amount\n${A};7;5\n${B};8;${amount}\n`

const REFUSALS: ReadonlyArray<readonly [string, string, RegExp]> = [
  ["a rounded amount", withAmount("1,23457E+21"), /"1,23457E\+21" was rounded by a spreadsheet.*as text.*\(line 3\)/],
  ["a float in JSON", `[\n{"id":"${A}","block":7,"amount":1.2e+21}]`, /was rounded.*\(line 2\)/],
  ["an amount in whole tokens", withAmount("2.5"), /smallest unit/],
  ["an ambiguous amount", withAmount("2.000"), /decimals or thousands/],
  ["a spreadsheet's error", withAmount("#REF!"), /error in place of a value/],
  ["a column that was too narrow", withAmount("#####"), /error in place of a value/],
  ["a row without a block", `id,block\n${A},\n`, /without its block/],
  ["a row of totals", `${withAmount("6")}Total;15;11`, /row of totals.*\(line 4\)/],
  ["a negative block", `id,block\n${A},-1\n`, /out of range/],
  ["a table without a heading", `${A}|7|5\n`, /no heading.*sqlite3 -csv -header/],
  ["a heading that was sorted down", `${A},7\nid,block\n`, /above the heading/],
  ["the columns of a join", `id,block,id\n${A},7,1\n`, /column id twice/],
  ["thousands without quotes", `id,block,amount\n${A},7,2,500\n`, /more cells/],
  ["a quote over two rows", `id,block,note\n${A},7,"a\n${B},8,b"\n`, /encloses further rows/],
  ["a table that is cut off", `id,block,amount\n${A},7`, /fewer cells/],
  ["an array that is cut off", `[${FIRST},`, /not a complete array/],
  ["rows deep within an object", `{"data":{"rows":[${FIRST}]}}`, /without the keys id and block/],
  ["a wrapped list that is cut off", `{"rows":[${FIRST}]`, /not a complete array/],
  ["one page of a wrapped list", `{"rows":[${FIRST}],"next":2}`, /not a complete array/],
  ["psql's timing", `Timing is on.\n${table(",")}Time: 0.412 ms\n`, /"Time: 0.412 ms".*psql -X.*\(line 5\)/],
  ["psql's timing with a comma", "id,block\r\nZeit: 0,412 ms\r\n", /"Zeit: 0,412 ms".*\(line 2\)/],
  ["psql's timing above JSON", `Timing is on.\n[${FIRST}]\n`, /"Timing is on.".*psql -X/],
  ["psql's timing below JSON", `[${FIRST}]\nTime: 0.412 ms\n`, /"Time: 0.412 ms".*psql -X.*\(line 2\)/],
  ["the output of a failed export", "\n", /is empty/],
  ["UTF-16", table(",").replaceAll(/./gs, "$&\0"), /save it as UTF-8/],
  ["a workbook", "PK\u0003\u0004\u0014\0\0", /workbook or database as CSV/],
]

describe("the rows of a ledger", () => {
  for (const [name, content] of Object.entries(EXPORTS)) {
    it.effect(`are read exactly from ${name}`, () =>
      Effect.gen(function* () {
        assert.deepStrictEqual(
          (yield* read(content)).map((row) => Struct.pick(row, ["id", "block", "asset", "amount"])),
          [
            { id: A, block: 7, asset: null, amount: LARGE },
            { id: B, block: 21000000, asset: `0x${TOKEN}`, amount: 2500000n },
          ],
        )
      }),
    )
  }

  for (const [name, content, message] of REFUSALS) {
    it.effect(`are refused for ${name}`, () =>
      Effect.map(Effect.flip(read(content)), ({ reason }) => assert.match(reason, message)),
    )
  }

  it.effect("keep a repeated id, their lines and the case of base58, and have only the given values", () =>
    Effect.gen(function* () {
      const address = "9WzDXwBbmkg8ZTbNMqUxvQRAyrZzDsGYdLVL9zYtAWWM"
      assert.deepStrictEqual(yield* read(`id,block,hash,address\n${A},7,,${address}\n\n${A},7,${B},\n`), [
        { line: 2, id: A, block: 7, address },
        { line: 4, id: A, block: 7, hash: B },
      ])
    }),
  )

  it.each([
    ["1234567890123450000000", true],
    ["1234567890123460000000", true],
    ["1234567890123470000000", false],
    ["1234567890123456789013", false],
  ])("with the wrong amount %s blame a spreadsheet: %s", (amount, isRounded) => {
    const verdict = judgeColumns(
      { id: A, block: 7, hash: null, amount },
      { address: B, asset: null, amount: `${LARGE}` },
    )
    assert(verdict.kind === "wrong")
    assert.strictEqual(verdict.detail!.includes("spreadsheet"), isRounded)
  })

  it.effect("may be none", () =>
    Effect.gen(function* () {
      for (const text of ["[]", '{\n"deposits": [\n\n]}', " id | block \n----+-------\n(0 rows)\n"])
        assert.isEmpty(yield* read(text))
    }),
  )

  it.effect("show only the first problems of a wrong column", () =>
    Effect.gen(function* () {
      const { reason } = yield* Effect.flip(read(`id,block\n${`${A},May\n`.repeat(500)}`))
      assert.match(reason, /\(line 11\)\n {2}later rows were not read$/)
    }),
  )
})
