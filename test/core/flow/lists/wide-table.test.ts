import { assert, it } from "@effect/vitest"
import { readListText } from "../../../../core/base/list-text/read.ts"
import { rowsOf } from "../../../../core/base/list-text/table.ts"

const addresses = Array.from({ length: 5 }, (_, i) => `0x${String(i).padStart(40, "a")}`)

it.each([",", ";", "\t"])(
  "the empty cells before a stray one keep their columns, and are not parsed (%j)",
  (separator) => {
    const gap = separator.repeat(8_000)
    const text = addresses.map((address) => `"a label"${gap}${address}${gap}x\r\n`).join("")
    const parsed: Array<string> = []
    const clean = (cell: string) => {
      parsed.push(cell)
      return cell
    }
    for (const { cells } of rowsOf(text, separator, clean)) assert.strictEqual(cells.indexOf("x"), 16_000)
    assert.strictEqual(parsed.length, 2 * addresses.length)

    const { steps, result } = readListText(text)
    steps.forEach(() => {})
    assert.deepInclude(result(), { values: addresses, column: 8_001, separator })
  },
)
