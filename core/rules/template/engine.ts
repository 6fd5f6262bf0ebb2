import { Environment } from "minijinja-js"
import { numberOf, TESTS } from "./compare.ts"
import { Exact, MAX_ROUNDED, Refusal } from "./exact.ts"
import { EXCEEDS, type Limit, MAX_BODY_BYTES, MAX_STEPS } from "./limits.ts"
import { escapeStandIns, NUMBER } from "./marks.ts"
import { date, inOrder, NUMBER_FILTERS, operate, ordersAmounts, units } from "./number-filters.ts"
import { TEXT_FILTERS } from "./text-filters.ts"

const NAME = "template"

/**
 * The decimals to which a result is rounded if its digits never end and it reaches `MAX_ROUNDED`. A smaller one is
 * printed as a double, with about 16 significant digits.
 */
const ROUNDED_PLACES = 18

/** The built-in filter that turns a result into a value of the engine. `default` changes nothing. */
type Conversion = "int" | "float" | "default"

/**
 * Carries numbers between the engine and our filters for one rendering. The engine's bindings take no integer above 64
 * bits and turn `2.0` into `2`. So arguments come as JSON, and results go back as text that the template then passes
 * through `conversion`. A number that the engine cannot hold exactly stays text.
 */
class Numbers {
  /** The conversion for the results of the last `write`. */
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

  /**
   * Converts results for the engine. `double` is the result in floating point, printed if the exact digits never end.
   */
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

/**
 * What a failed callback returns, because throwing would break the engine. The engine cannot convert this value, and so
 * stops at the right line.
 */
const STOP = 1n << 64n

const MARKED_NUMBER = new RegExp(`"${NUMBER}([^"]*)"`, "g")

type Callback = (...values: Array<never>) => unknown

/** How the engine reports its own limits. */
const LIMITS: ReadonlyArray<readonly [RegExp, Limit]> = [
  [/^engine ran out of fuel/, "steps"],
  [/recursion limit|^RangeError: Maximum call stack|^RuntimeError: memory access out of bounds/, "depth"],
  [/^invalid operation: range has too many/, "range"],
  [/^RangeError: Invalid string length/, "memory"],
  [/^RuntimeError: unreachable/, "engine"],
]

/** The first line of the engine's error, with `(in template:2)` rewritten as `line 2`. */
const refusalOf = (error: unknown, reason?: string): Refusal => {
  const text = String(error)
  const line = / \(in template:(\d+)\)$/m.exec(text)
  const own = text.slice(0, line?.index).replace(/^Error: |\n[^]*/g, "")
  const limit = reason === undefined ? LIMITS.find(([pattern]) => pattern.test(own))?.[1] : undefined
  const message = reason ?? (limit === undefined ? own : EXCEEDS[limit])
  return new Refusal(message, { line: line === null ? undefined : Number(line[1]), limit, cause: error })
}

/** Checks the syntax of a template, and throws a `Refusal` for an error. */
export const checkSyntax = (source: string): void => {
  const environment = new Environment()
  try {
    environment.addTemplate(NAME, source)
  } catch (error) {
    throw refusalOf(error)
  }
  environment.free()
}

/** A product or quotient as the engine would compute it. */
const inDoubles = (operator: string, operands: ReadonlyArray<unknown>): number | undefined => {
  if (operator !== "*" && operator !== "/") return undefined
  const [a = Number.NaN, b = Number.NaN] = operands.map((operand) => numberOf(operand)?.toDouble())
  return operator === "*" ? a * b : a / b
}

const applyFilter = (name: string, value: unknown, argument: never): unknown =>
  NUMBER_FILTERS[name]?.(value, argument) ?? inOrder(name, value, argument)

/** MiniJinja with a rewritten template and the filters that it calls. Its methods throw a `Refusal`. */
export class Engine {
  readonly #source: string
  readonly #readsStandIns: boolean
  #environment: Environment | null = null
  #numbers = new Numbers()
  #reason: string | undefined

  constructor(source: string, options: { readonly readsStandIns: boolean }) {
    this.#source = source
    this.#readsStandIns = options.readsStandIns
  }

  render(variables: unknown): string {
    const output = this.#run((environment) => environment.renderTemplate(NAME, variables))
    if (output.length > MAX_BODY_BYTES) throw new Refusal(EXCEEDS.body, { limit: "body" })
    return output
  }

  evaluate(expression: string, variables: unknown = {}): unknown {
    return this.#run((environment) => environment.evalExpr(expression, variables))
  }

  #run<A>(use: (environment: Environment) => A): A {
    this.#numbers = new Numbers()
    this.#reason = undefined
    try {
      return use((this.#environment ??= this.#build()))
    } catch (error) {
      // After a WebAssembly trap the environment stays locked, so the next event needs a new one.
      if (error instanceof Error && error.name === "RuntimeError") this.#environment = null
      throw refusalOf(error, this.#reason)
    }
  }

  #guard(callback: Callback): Callback {
    return (...values) => {
      try {
        return callback(...values)
      } catch (error) {
        this.#reason = error instanceof Refusal ? error.message : "a filter got an argument of the wrong type"
        return STOP
      }
    }
  }

  #build(): Environment {
    const read = (json: string) => this.#numbers.read(json)
    const readList = (json: string) => read(json) as ReadonlyArray<unknown>
    const filters: Record<string, Callback> = {
      units,
      date,
      __operate: (json: string, operator: string) => {
        const [a, b] = readList(json)
        return this.#numbers.write([operate(operator, a, b)], inDoubles(operator, [a, b]))
      },
      __apply: (json: string, name: string, argument) => {
        const result = applyFilter(name, read(json), argument)
        return this.#numbers.write(name.endsWith("sort") && Array.isArray(result) ? result : [result])
      },
      __each: (json: string, name: string, argument) =>
        this.#numbers.write(readList(json).map((item) => applyFilter(name, item, argument))),
      __orders_amounts: (json: string, name: string, options) => ordersAmounts(name, read(json), options),
      __missing: (path: string) => {
        throw new Refusal(`${path} does not exist; correct its name, or add | default("") if it may be absent`)
      },
      __number: (json: string) =>
        numberOf(read(json)) === null ? JSON.parse(json) : NUMBER + json.replaceAll('"', ""),
      __json: (json: string) => escapeStandIns(json).replace(MARKED_NUMBER, "$1"),
    }
    for (const [name, filter] of this.#readsStandIns ? Object.entries(TEXT_FILTERS) : []) {
      filters[name] = (value: unknown, ...rest) => filter(String(value ?? ""), ...rest)
    }
    const environment = new Environment()
    environment.fuel = MAX_STEPS
    for (const [name, filter] of Object.entries(filters)) environment.addFilter(name, this.#guard(filter))
    for (const [names, test] of TESTS) for (const name of names) environment.addTest(name, this.#guard(test))
    environment.addGlobal("__conversion", () => this.#numbers.conversion)
    environment.addTemplate(NAME, this.#source)
    return environment
  }
}
