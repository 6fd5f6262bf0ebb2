import { type About, CAUSES, type CauseRow, OF_ADDRESSES, remedyOf, TROUBLES } from "../../core/model/causes.ts"
import { table } from "./table.ts"

const EXAMPLE: About = {
  resource: "ID",
  network: "NETWORK",
  instance: "GROUP",
  blocks: { from: 100, to: 200 },
  ranges: [{ network: "NETWORK", from: 100, to: 200 }],
  sinks: ["SINK"],
}

type Entry = readonly [code: string, row: CauseRow]

const tableNameOf = ([code, { cause = code }]: Entry): string => {
  if (code in TROUBLES) return "faults-of-parts"
  if (code in OF_ADDRESSES) return "faults-of-watches"
  return cause.startsWith("monitor_") ? "faults-of-monitors" : "other-faults"
}

/** Faults that differ only in their code share a row. */
const tableOf = (entries: ReadonlyArray<Entry>): string => {
  const hasTexts = entries.some(([, { text }]) => text !== undefined)
  const cellsOf = ([, row]: Entry) => [
    row.severity,
    ...(hasTexts ? [row.text ?? ""] : []),
    row.withoutCommands ?? remedyOf(row, EXAMPLE),
  ]
  const nameOf = ([code, { cause = code }]: Entry) => (cause === code ? `\`${code}\`` : `\`${code}\` (\`${cause}\`)`)
  const groups = Map.groupBy(entries, (entry) => cellsOf(entry).join())
  return table(
    ["code", "severity", ...(hasTexts ? ["meaning"] : []), "remedy"],
    Array.from(groups.values(), (same) => [same.map(nameOf).join(", "), ...cellsOf(same[0]!)]),
  )
}

/** The range `catching_up` is routine, and becomes `start_unread` before any fault shows it. */
const SHOWN = Object.entries<CauseRow>(CAUSES).filter(([code]) => code !== "catching_up")

export const faultTables = (): Array<[name: string, table: string]> =>
  [...Map.groupBy(SHOWN, tableNameOf)].map(([name, entries]) => [name, tableOf(entries)])
