/* Finds the name that a misspelt one means. It is here because the client imports nothing, and the runtime needs it too. */

/** The fewest insertions, deletions and replacements of letters that turn one text into the other. */
export const editDistance = (a: string, b: string): number => {
  let previous = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++)
      row.push(Math.min(previous[j]! + 1, row[j - 1]! + 1, previous[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)))
    previous = row
  }
  return previous[b.length]!
}

/** A key without its case and separators, so that `api_key` and `apiKey` are the same. */
export const lettersOf = (key: PropertyKey): string => String(key).toLowerCase().replaceAll(/[-_]/g, "")

/** The known key that differs from `key` only in case, separators or up to two letters. */
export const nearest = (key: string, known: ReadonlyArray<string>): string | undefined => {
  const letters = lettersOf(key)
  const [best] = known
    .filter((name) => Math.abs(lettersOf(name).length - letters.length) <= 2)
    .map((name) => ({ name, distance: editDistance(letters, lettersOf(name)) }))
    .filter(({ name, distance }) => distance <= Math.min(2, Math.floor(name.length / 3)))
    .toSorted((a, b) => a.distance - b.distance)
  return best?.name
}
