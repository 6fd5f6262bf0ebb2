import { Exact, MAX_ROUNDED } from "./exact.ts"

const ROUNDED_PLACES = 18

/** The built-in filter that turns a result into a value of the engine. `default` changes nothing. */
type Conversion = "int" | "float" | "default"

/**
 * Carries numbers between the engine and our filters for one rendering. The engine's bindings take no integer above 64
 * bits and turn `2.0` into `2`. So arguments come as JSON, and results go back as text that the template then passes
 * through `conversion`. A number that the engine cannot hold exactly stays text.
 */
export class Numbers {
  /** For the results of the last `write`. */
  conversion: Conversion = "default"
  /** The fractions that were rounded for printing, so that `a / 3 * 3` is `a`. */
  readonly #rounded = new Map<number | string, Exact>()

  read(json: string): unknown {
    return JSON.parse(
      json,
      (_, value, context?: { readonly source: string }) =>
        this.#rounded.get(value) ?? (typeof value === "number" ? Exact.parse(context!.source) : value),
    )
  }

  /** `double` is the result in floating point. It is printed if the exact digits never end. */
  write(results: ReadonlyArray<unknown>, double?: number): ReadonlyArray<unknown> {
    const numbers = results.filter((result) => result instanceof Exact).map((result) => this.#print(result, double))
    const first = numbers[0]?.conversion ?? "default"
    const isUniform = numbers.length === results.length && numbers.every(({ conversion }) => conversion === first)
    this.conversion = isUniform ? first : "default"
    if (isUniform) return numbers.map(({ text }) => text)
    const json = JSON.stringify(results, (_, value) => {
      if (!(value instanceof Exact)) return value
      const { text } = this.#print(value)
      return `${Number(text)}` === text && Math.abs(Number(text)) < MAX_ROUNDED ? Number(text) : text
    })
    return JSON.parse(json)
  }

  #print(number: Exact, double?: number): { readonly text: string; readonly conversion: Conversion } {
    const text = number.digits()
    if (text === null) return this.#round(number, double)
    if (!number.isFloat) return { text, conversion: BigInt.asIntN(128, number.n) === number.n ? "int" : "default" }
    return { text, conversion: Exact.parse(`${Number(text)}`)?.compare(number) === 0 ? "float" : "default" }
  }

  #round(number: Exact, double = number.toDouble()) {
    const fits = Math.abs(double) < MAX_ROUNDED && !Number.isInteger(double)
    const printed = fits ? double : number.round(ROUNDED_PLACES).digits()!
    this.#rounded.set(printed, number)
    return { text: `${printed}`, conversion: fits ? "float" : "default" } as const
  }
}
