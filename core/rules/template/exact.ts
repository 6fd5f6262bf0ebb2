import type { Limit } from "./limits.ts"

/** Why a template cannot give a correct result. The message never quotes a value, which might be a secret. */
export class Refusal extends Error {
  /** The message without its line. */
  readonly reason: string
  readonly line: number | undefined
  readonly limit: Limit | undefined

  constructor(reason: string, options: { line?: number | undefined; limit?: Limit | undefined; cause?: unknown } = {}) {
    super(options.line === undefined ? reason : `line ${options.line}: ${reason}`, options)
    this.reason = reason
    this.line = options.line
    this.limit = options.limit
  }
}

/** The limit that an error reports, if any. */
export const limitOf = (error: unknown): Limit | undefined => (error instanceof Refusal ? error.limit : undefined)

const MAX_BITS = 4_096n
const BOUND = 1n << MAX_BITS
const TOO_LARGE = `a number has more than ${MAX_BITS} bits`
const NUMBER = /^([+-]?)(?=\.?\d)(\d{0,1300})(?:\.(\d{0,1300}))?(?:e([+-]?\d{1,3}))?$/i

export const abs = (value: bigint): bigint => (value < 0n ? -value : value)
const gcd = (a: bigint, b: bigint): bigint => (b === 0n ? a : gcd(b, a % b))

/** The fraction `n / d` in lowest terms. `isFloat` only decides how it prints: `2.0` or `2`. */
export class Exact {
  readonly n: bigint
  readonly d: bigint
  readonly isFloat: boolean

  constructor(n: bigint, d = 1n, isFloat = false) {
    if (d === 0n) throw new Refusal("division by zero")
    if (abs(n) >= BOUND || abs(d) >= BOUND) throw new Refusal(TOO_LARGE)
    const divisor = gcd(abs(n), abs(d)) * (d < 0n ? -1n : 1n)
    this.n = n / divisor
    this.d = d / divisor
    this.isFloat = isFloat || this.d !== 1n
  }

  /** Reads decimal text, with an optional exponent. */
  static parse(text: string): Exact | null {
    const parts = NUMBER.exec(text)
    if (parts === null) return null
    const [, sign, whole, fraction = "", exponent = "0"] = parts
    const digits = BigInt(`${sign}${whole}${fraction}`)
    const shift = BigInt(exponent) - BigInt(fraction.length)
    const isFloat = /[.e]/i.test(text)
    return shift < 0n ? new Exact(digits, 10n ** -shift, isFloat) : new Exact(digits * 10n ** shift, 1n, isFloat)
  }

  compare(other: Exact): number {
    return Math.sign(Number(this.n * other.d - other.n * this.d))
  }

  /** Rounds half away from zero. */
  round(places: number): Exact {
    const scale = power(new Exact(10n), new Exact(BigInt(places)))
    const n = abs(this.n) * scale.n
    const d = this.d * scale.d
    const rounded = (2n * n + d) / (2n * d)
    return new Exact((this.n < 0n ? -rounded : rounded) * scale.d, scale.n, this.isFloat)
  }

  /** All decimal digits, or null if they never end. */
  digits(): string | null {
    if (this.d === 1n) return this.isFloat ? `${this.n}.0` : `${this.n}`
    const places = this.d.toString(2).length
    const scaled = abs(this.n) * 10n ** BigInt(places)
    if (scaled % this.d !== 0n) return null
    const text = `${scaled / this.d}`.padStart(places + 1, "0")
    return `${this.n < 0n ? "-" : ""}${text.slice(0, -places)}.${text.slice(-places).replace(/0+$/, "")}`
  }

  /** The nearest double. */
  toDouble(): number {
    const places = `${this.d}`.length + 40
    return Number(`${(this.n * 10n ** BigInt(places)) / this.d}e-${places}`)
  }
}

/** The bound below which a double holds every digit before the point. */
export const MAX_ROUNDED = 1e15

const power = (a: Exact, b: Exact): Exact => {
  if (b.d !== 1n) {
    const root = a.toDouble() ** b.toDouble()
    if (!(root < MAX_ROUNDED)) throw new Refusal("this power has no exact result; use a whole exponent")
    const { n, d } = Exact.parse(`${root}`)!
    return new Exact(n, d, true)
  }
  const exponent = abs(b.n)
  if (BigInt((abs(a.n) | a.d).toString(2).length - 1) * exponent > MAX_BITS) throw new Refusal(TOO_LARGE)
  const [n, d] = b.n < 0n ? [a.d, a.n] : [a.n, a.d]
  return new Exact(n ** exponent, d ** exponent, a.isFloat || b.isFloat)
}

/** Applies an operator. As in MiniJinja, `//` and the `%` of integers are Euclidean. */
export const calculate = (operator: string, a: Exact, b: Exact): Exact => {
  const x = a.n * b.d
  const y = b.n * a.d
  const d = a.d * b.d
  const isFloat = a.isFloat || b.isFloat
  if (operator === "+") return new Exact(x + y, d, isFloat)
  if (operator === "-") return new Exact(x - y, d, isFloat)
  if (operator === "*") return new Exact(a.n * b.n, d, isFloat)
  if (operator === "/") return new Exact(x, y, true)
  if (operator === "**") return power(a, b)
  if (y === 0n) throw new Refusal("division by zero")
  const rest = ((x % y) + abs(y)) % y
  return operator === "//" ? new Exact((x - rest) / y, 1n, isFloat) : new Exact(isFloat ? x % y : rest, d, isFloat)
}
