type Names = ReadonlyArray<string> | null | undefined

/** A silence's `match`, as it is stored or as the API gives it. */
type Match = Partial<Record<"monitors" | "networks" | "watches" | "addresses" | "severity" | "keys", Names>> & {
  readonly labels?: unknown
}

/** What a silence selects, in words. */
export const selectedBy = ({ monitors, networks, watches, addresses, severity, labels, keys }: Match): string =>
  [
    monitors?.join(", ") ?? "all monitors",
    addresses && `of ${addresses.join(", ")}`,
    watches && `of ${watches.length === 1 ? "watch" : "watches"} ${watches.join(", ")}`,
    networks && `on ${networks.join(", ")}`,
    severity && `of severity ${severity.join(", ").toLowerCase()}`,
    ...Object.entries(labels ?? {}).map(([name, value]) => `with ${name}=${String(value)}`),
    keys && `for ${keys.join(", ")}`,
  ]
    .filter(Boolean)
    .join(" ")
