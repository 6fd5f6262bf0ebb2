import { assert, describe, it } from "vitest"
import { sourcesIn } from "../../tools/import-rule.ts"

const GROWTH = [
  /Schedule\.(?:exponential|fibonacci)|Math\.pow/,
  // A power or shift by a variable. Bigints and single bits are no waits.
  /(?<!\dn|\)| 1) (?:\*\*|<<) (?!\d|takes)/,
  /(?:\*|<<)= ?\d/,
  // A variable that is replaced by a multiple of itself.
  /([\w#.]+)(?: =|:) (?:Math\.min\((?:[\w#.]+, )?)?(?:[\d.]+ \* \1(?![\w.])|\1 \* \d)/,
]

const growsIn = (source: string): ReadonlyArray<string> =>
  source.split("\n").filter((line) => !/^\s*\/?\*/.test(line) && GROWTH.some((pattern) => pattern.test(line)))

/** What else grows exponentially: steps of searches, sizes, a rate, the lead of a poll, bits, and the powers of templates. */
const NO_BACKOFF =
  /\b(?:back|step|divisor) \*= \d|step = 10 \*\*|\* (?:size|offers\.limit)\b|each \* 2, limit|1 << n\b|#window \* 2|#learned \* 2|const early =|n \*\* exponent/

describe("backoff", () => {
  it.each([
    "Math.min(MAX, 100 * 2 ** failures)",
    "100 << failures",
    "Math.pow(2, failures)",
    'Schedule.exponential("1 millis")',
    "delay *= 2",
    "delay = Math.min(2 * delay, MAX)",
    "this.#wait = Math.min(MAX, this.#wait * 1.5)",
    "{ wait: Math.min(MAX, 2 * wait) }",
  ])("is recognised in %s", (line) => {
    assert.deepStrictEqual(growsIn(line), [line])
  })

  it("is computed by one function", () => {
    // The console's app may not import that function.
    const sources = [...sourcesIn("core", "plugins", "server")].filter(
      ([file]) => !file.startsWith("server/console/app/"),
    )
    const found = sources.flatMap(([file, source]) =>
      growsIn(source)
        .filter((line) => !NO_BACKOFF.test(line))
        .map(() => file),
    )
    assert.deepStrictEqual(found, ["core/base/backoff.ts"])
  })
})
