import { entriesOf, Value } from "../../ui/entries.tsx"

/** What has gone from a key, and what has come. A side without a value is undefined. */
interface Change {
  readonly path: string
  readonly word: string
  readonly removed: unknown
  readonly added: unknown
}

const without = (items: ReadonlyArray<unknown>, others: ReadonlyArray<unknown>) => {
  const known = new Set(others.map((item) => JSON.stringify(item)))
  const rest = items.filter((item) => !known.has(JSON.stringify(item)))
  return rest.length > 0 ? rest : undefined
}

const changeOf = (path: string, before: unknown, after: unknown): Change => {
  const whole = { path, removed: before, added: after }
  if (before === undefined || after === undefined) return { ...whole, word: before === undefined ? "added" : "removed" }
  if (!Array.isArray(before) || !Array.isArray(after)) return { ...whole, word: "changed" }
  // One new address among hundreds must stand out.
  const removed = without(before, after)
  const added = without(after, before)
  if ((removed ?? added) === undefined) return { ...whole, word: "reordered" }
  return { path, removed, added, word: `items ${removed && added ? "changed" : added ? "added" : "removed"}` }
}

/** The values of a definition by their paths. It leaves out null, which in a definition is the same as no key. */
const valuesOf = (definition: unknown) => new Map(entriesOf(definition).filter(([, value]) => value !== null))

export const changesOf = (before: unknown, after: unknown): ReadonlyArray<Change> => {
  const old = valuesOf(before)
  const current = valuesOf(after)
  return [...new Set([...current.keys(), ...old.keys()])]
    .filter((path) => JSON.stringify(old.get(path)) !== JSON.stringify(current.get(path)))
    .map((path) => changeOf(path, old.get(path), current.get(path)))
}

export const Difference = ({ changes }: { readonly changes: ReadonlyArray<Change> }) => (
  <dl className="audit-difference">
    {changes.map(({ path, word, removed, added }) => (
      <div key={path}>
        <dt>
          <code>{path}</code> <span className="hint">{word}</span>
        </dt>
        {removed !== undefined && (
          <dd data-tone="bad">
            <span role="img" aria-label="Before">
              −
            </span>
            <Value value={removed} />
          </dd>
        )}
        {added !== undefined && (
          <dd data-tone="good">
            <span role="img" aria-label="After">
              +
            </span>
            <Value value={added} />
          </dd>
        )}
      </div>
    ))}
  </dl>
)
