/* Reads all matches of a selection, page by page, into a file. */
import { formatCount } from "../../../../../core/base/format.ts"
import { isRunningTotal } from "../../../loss.ts"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { request } from "../../api/request.ts"
import { actionStateOf, showsSink } from "./action-states.ts"
import { csvLines } from "./csv.ts"
import { newestLives, type Selection } from "./selection.ts"

const PAGE = graphql(`
  query DownloadedMatches(
    $network: ID
    $monitor: ID
    $severity: [Severity!]
    $search: String
    $since: DateTime
    $until: DateTime
    $acknowledged: Boolean
    $before: String
  ) {
    matches(
      network: $network
      monitor: $monitor
      severity: $severity
      search: $search
      since: $since
      until: $until
      acknowledged: $acknowledged
      before: $before
      includeRetracted: true
      last: 250
    ) {
      edges {
        node {
          id
          time
          network
          monitor
          retracted
          message(retraction: false) {
            title
            severity
            text
            url
            amount {
              value
              asset
              token
            }
          }
          alert {
            id
            status
            key
          }
          sum
          count
          deliveries {
            sink
            state
            settledAt
            reason
            actions {
              action
              kind
              state
              reason
            }
            retraction {
              state
            }
          }
          acknowledgement {
            by
            at
            comment
          }
          event
        }
      }
      pageInfo {
        startCursor
        hasPreviousPage
      }
    }
  }
`)

type Match = ResultOf<typeof PAGE>["matches"]["edges"][number]["node"]

/** The most matches in a download, because the file is built in the tab's memory. */
const MAX_MATCHES = 250_000
const MAX_COLUMNS = 200
const TIMEOUT_MS = 60_000

const deliveryText = ({ sink, state, retraction }: Match["deliveries"][number]): string =>
  `${sink}: ${(retraction === null ? state : `retraction ${retraction.state}`).toLowerCase()}`

const deliveriesText = (deliveries: Match["deliveries"]): string => {
  const actions = deliveries.flatMap((delivery) => delivery.actions ?? []).map(actionStateOf)
  return [
    ...deliveries.filter(showsSink).map(deliveryText),
    ...actions.map(({ sink, state }) => `${sink}: ${state.toLowerCase()}`),
  ].join(", ")
}

const columnsOf = ({ message, acknowledgement, alert, ...match }: Match) => ({
  time: match.time,
  network: match.network,
  monitor: match.monitor,
  severity: message.severity.toLowerCase(),
  retracted: match.retracted,
  message: message.text,
  deliveries: deliveriesText(match.deliveries),
  acknowledged_by: acknowledgement?.by,
  acknowledged_at: acknowledgement?.at,
  comment: acknowledgement?.comment,
  alert: alert?.status.toLowerCase(),
  sum: match.sum,
  // The file is passed on without the dialog that explains it.
  units: "sum and event.* have amounts in the smallest unit (such as wei)",
  id: match.id,
  link: message.url,
  event: match.event,
})

/**
 * Flattens a record into cells. Nested fields get titles such as `event.args.to`, and a list stays one cell of JSON.
 */
const cellsOf = (record: object, prefix = ""): ReadonlyArray<readonly [title: string, text: string]> =>
  Object.entries(record).flatMap(([key, value]: [string, unknown]) => {
    if (typeof value !== "object" || value === null) return [[prefix + key, String(value ?? "")] as const]
    return Array.isArray(value) ? [[prefix + key, JSON.stringify(value)] as const] : cellsOf(value, `${prefix}${key}.`)
  })

interface Writer {
  readonly add: (match: Match) => void
  readonly finish: () => Blob
}

/** The columns for a match's amount. They come after those of the events, which programs may read by position. */
const AMOUNT_COLUMNS = { amount: "number", asset: "text", asset_address: "text" } as const

const csv = (): Writer => {
  /** For each alert of a loss, the row that has its largest amount. */
  const totals = new Map<string, number>()
  const columns = new Map<string, number>()
  const columnOf = (title: string) => columns.get(title) ?? columns.set(title, columns.size).size - 1
  const rows: Array<Array<string | undefined>> = []
  const amounts: Array<Match["message"]["amount"]> = []
  /** Each step of a loss reports all that is lost so far. Only the largest keeps its amount, so that the column adds up. */
  const keepLargest = (alert: string, row: number) => {
    const other = totals.get(alert)
    const isLarger = other === undefined || Number(amounts[row]?.value) > Number(amounts[other]?.value)
    if (other !== undefined) amounts[isLarger ? other : row] = null
    if (isLarger) totals.set(alert, row)
  }
  return {
    add: (match) => {
      const row: Array<string> = []
      for (const [title, text] of cellsOf(columnsOf(match))) {
        if (columns.has(title) || columns.size < MAX_COLUMNS) row[columnOf(title)] = text
        else row[columnOf("event")] ??= JSON.stringify(match.event)
      }
      rows.push(row)
      amounts.push(match.message.amount)
      if (match.alert !== null && !match.retracted && isRunningTotal(match))
        keepLargest(match.alert.id, rows.length - 1)
    },
    finish: () => {
      for (const [i, row] of rows.entries()) {
        row.length = columns.size
        row.push(amounts[i]?.value, amounts[i]?.asset, amounts[i]?.token ?? "")
      }
      const titles = [...columns.keys(), ...Object.keys(AMOUNT_COLUMNS)]
      return new Blob(csvLines(titles, rows, AMOUNT_COLUMNS), { type: "text/csv;charset=utf-8" })
    },
  }
}

const json = (): Writer => {
  const lines: Array<string> = []
  return {
    add: (match) => void lines.push(`${lines.length === 0 ? "" : ","}\n${JSON.stringify(match)}`),
    finish: () => new Blob(["[", ...lines, "\n]\n"], { type: "application/json" }),
  }
}

const WRITERS = { csv, json }

export type Format = keyof typeof WRITERS

/** Reads all selected matches into a file. It rejects if any page cannot be read, so a file is always complete. */
export const readFile = async (
  selection: Selection,
  format: Format,
  signal: AbortSignal,
  onProgress: (count: number) => void,
): Promise<{ readonly file: Blob; readonly count: number }> => {
  const writer = WRITERS[format]()
  const seen = new Set<string>()
  let before: string | null = null
  do {
    if (seen.size >= MAX_MATCHES)
      throw new Error(`More than ${formatCount(MAX_MATCHES)} matches are selected. Choose a network or a time range.`)
    const limited = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)])
    const { matches }: ResultOf<typeof PAGE> = await request(PAGE, { ...selection, before }, limited)
    for (const match of newestLives(matches.edges, seen)) writer.add(match)
    onProgress(seen.size)
    before = matches.pageInfo.hasPreviousPage ? matches.pageInfo.startCursor : null
  } while (before !== null)
  if (seen.size === 0) throw new Error("The search and the filters select no match.")
  return { file: writer.finish(), count: seen.size }
}
