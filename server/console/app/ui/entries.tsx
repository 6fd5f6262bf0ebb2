import { visible } from "./values.tsx"

const isFilled = (value: unknown): value is object =>
  typeof value === "object" && value !== null && Object.keys(value).length > 0

/** The values in nested objects, by paths such as `config.url`. A list is one value, unless `opensLists` is set. */
export const entriesOf = (
  value: unknown,
  { path = "", opensLists = false } = {},
): ReadonlyArray<readonly [path: string, value: unknown]> => {
  if (!isFilled(value) || (Array.isArray(value) && !opensLists)) return path === "" ? [] : [[path, value]]
  return Object.entries(value).flatMap(([key, part]) => {
    const name = /^[\w$-]+$/.test(key) ? key : visible(JSON.stringify(key))
    return entriesOf(part, { path: path === "" ? name : `${path}.${name}`, opensLists })
  })
}

/** A JSON value as text, without the quotes of a string. */
export const textOf = (value: unknown): string =>
  visible(typeof value === "string" && value !== "" ? value : JSON.stringify(value))

const SHOWN = 5

const lines = (values: ReadonlyArray<unknown>) => values.map((value, i) => <div key={i}>{textOf(value)}</div>)

/** A JSON value without quotes. A list has a line for each item, and a long one is folded. */
export const Value = ({ value }: { readonly value: unknown }) => {
  const items: ReadonlyArray<unknown> = Array.isArray(value) && value.length > 0 ? value : [value]
  return (
    <div className="code value">
      {lines(items.slice(0, SHOWN))}
      {items.length > SHOWN && (
        <details>
          <summary>{(items.length - SHOWN).toLocaleString("en-US")} more</summary>
          {items.slice(SHOWN).map(textOf).join("\n")}
        </details>
      )}
    </div>
  )
}

/** An object as the items of `Facts`. */
export const factsOf = (object: unknown) =>
  entriesOf(object).map(([path, value]) => [path, <Value key={path} value={value} />] as const)
