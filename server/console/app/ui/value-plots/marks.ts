/** A match, as far as a plot shows it. */
export interface Marked {
  readonly time: string | null
  readonly event: unknown
  readonly alert: { readonly id: string; readonly status: string; readonly since: string } | null
}

/** The time for which an alert fired, or the moment of another match. */
export interface Mark {
  /** The member that it is about, if any. */
  readonly key: string | null
  readonly from: number
  /** Infinity while the alert fires. */
  readonly to: number
  readonly isAlert: boolean
}

/** So many of the newest matches are marked. */
export const MAX_MARKED = 200

export const marksOf = (matches: ReadonlyArray<Marked>): ReadonlyArray<Mark> => {
  const marks = new Map<string | number, Mark>()
  for (const [i, { time, event, alert }] of matches.entries()) {
    if (time === null) continue
    const at = Date.parse(time)
    const key = (event as { readonly key?: string | number } | null)?.key?.toString() ?? null
    if (alert === null) marks.set(i, { key, from: at, to: at, isAlert: false })
    else {
      const known = marks.get(alert.id) ?? { key, from: Date.parse(alert.since), to: Infinity, isAlert: true }
      marks.set(alert.id, alert.status === "RESOLVED" ? { ...known, to: at } : known)
    }
  }
  return [...marks.values()]
}
