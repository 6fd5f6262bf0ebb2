import { type About, CAUSES, type CauseRow, OF_ADDRESSES, remedyOf, TROUBLES } from "../../core/model/causes.ts"
import { table } from "./table.ts"

const EXAMPLE: About = {
  resource: "ID",
  network: "NETWORK",
  instance: "GROUP",
  blocks: { from: 100, to: 200 },
  sinks: ["SINK"],
}

type Entry = readonly [code: string, row: CauseRow]

const tableNameOf = ([code, { cause = code }]: Entry): string => {
  if (code in TROUBLES) return "faults-of-parts"
  if (code in OF_ADDRESSES) return "faults-of-watches"
  return cause.startsWith("monitor_") ? "faults-of-monitors" : "other-faults"
}

const tableOf = (entries: ReadonlyArray<Entry>): string => {
  const hasTexts = entries.some(([, { text }]) => text !== undefined)
  return table(
    ["code", "severity", ...(hasTexts ? ["meaning"] : []), "remedy"],
    entries.map(([code, row]) => [
      (row.cause ?? code) === code ? `\`${code}\`` : `\`${code}\` (\`${row.cause}\`)`,
      row.severity,
      ...(hasTexts ? [row.text ?? ""] : []),
      row.withoutCommands ?? remedyOf(row, EXAMPLE),
    ]),
  )
}

/** The range `catching_up` is routine, and becomes `start_unread` before any fault shows it. */
const SHOWN = Object.entries<CauseRow>(CAUSES).filter(([code]) => code !== "catching_up")

export const faultTables = (): Array<[name: string, table: string]> =>
  [...Map.groupBy(SHOWN, tableNameOf)].map(([name, entries]) => [name, tableOf(entries)])
