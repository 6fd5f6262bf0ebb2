import { Schema } from "effect"

/** Keys and list indexes, separated by dots. `*` is every element of a list, and the empty path is the value itself. */
export const Path = Schema.String.check(
  Schema.isPattern(/^([^.]+(\.[^.]+)*)?$/, { expected: 'a path such as "data.results"' }),
)

const follow = (value: unknown, [key, ...rest]: ReadonlyArray<string>): unknown => {
  if (key === undefined || value === null) return value
  if (key === "*" && Array.isArray(value)) {
    return value.flatMap((element) => {
      const found = follow(element, rest) ?? null
      return found === null ? [] : rest.includes("*") ? found : [found]
    })
  }
  return typeof value === "object" && Object.hasOwn(value, key) ? follow(Reflect.get(value, key), rest) : undefined
}

/** The value at a path; undefined if there is none. */
export const valueAt = (value: unknown, path: string): unknown => follow(value, path === "" ? [] : path.split("."))

/** The exact value of a decimal number such as `12`, `12.0` or `1.5e21`; undefined if it is no integer. */
export const parseInteger = (text: string): bigint | undefined => {
  const parts = /^(-?\d{1,300})(?:\.(\d{1,300}))?(?:e([+-]?\d{1,3}))?$/i.exec(text)
  if (parts === null) return undefined
  const [, whole, fraction = "", exponent = "0"] = parts
  const shift = Number(exponent) - fraction.length
  const [digits, scale] = [BigInt(whole + fraction), 10n ** BigInt(Math.abs(shift))]
  if (shift >= 0) return digits * scale
  return digits % scale === 0n ? digits / scale : undefined
}

/** Parsing with a reviver is several times slower, so it is used only if the text may need it. */
const MAY_HAVE_LARGE_NUMBER = /(?:^|[:,[])\s*-?(?:\d{16}|[\d.]+e)/i

const keepExact = (_: string, value: unknown, context?: { readonly source: string }): unknown =>
  typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER
    ? (parseInteger(context!.source) ?? value)
    : value

/** Like `JSON.parse`, but integers beyond 2^53 become exact bigints. */
export const parseJson = (text: string): unknown =>
  JSON.parse(text, MAY_HAVE_LARGE_NUMBER.test(text) ? keepExact : undefined)

/** The inverse of `parseJson`. Keys are sorted, so that their order in an answer does not count as a change. */
export const formatJson = (value: unknown): string => {
  if (typeof value === "bigint") return value.toString()
  if (typeof value !== "object" || value === null) return JSON.stringify(value ?? null)
  if (Array.isArray(value)) return `[${value.map(formatJson).join()}]`
  const members = Object.entries(value).map(([key, member]) => `${JSON.stringify(key)}:${formatJson(member)}`)
  return `{${members.toSorted().join()}}`
}
