import type { ChainStats } from "./chain.ts"
import type { Measured, Reported } from "./contender.ts"
import type { ProcessesTask, ProcessSpeeds } from "./contenders/action-processes.ts"
import type { DepositCosts } from "./contenders/deposits.ts"
import type { ActionSpeed } from "./actions.ts"
import type { LetterTimes } from "./contenders/dead-letters.ts"
import type { IdleMonitorsRun } from "./contenders/idle-monitors.ts"
import type { StatementTimes } from "./contenders/statements.ts"
import type { Stall } from "./contenders/stalled.ts"

type Run = Reported<Measured>
type Watched = Run & { readonly stats: ChainStats; readonly delivered: number }

/** `bytes` is the size of the stored rows and indexes. */
type Stored = Watched & { readonly bytes: number }

/** What one round measured, by workload. Workloads that were not chosen are missing. */
export interface Round extends Partial<Record<Workload, Run>> {
  "catch-up"?: Watched
  delivery?: Stored
  "delivery-postgres"?: Stored
  "beside-stalled"?: Run & { readonly stalled: Stall | null }
  "few-monitors"?: Reported<IdleMonitorsRun>
  "many-monitors"?: Reported<IdleMonitorsRun>
  "varied-monitors"?: Reported<IdleMonitorsRun>
  quiet?: Watched
  /** As `quiet`, in ranges of 1,000 blocks. */
  wide?: Watched
}

type Rounds = ReadonlyArray<Round>
type Workload = (typeof WORKLOADS)[number][0]

const WORKLOADS = [
  ["fetch", "bytes off the socket"],
  ["parse", "the same, and JSON.parse"],
  ["catch-up", "pipeline, predicate rarely holds"],
  ["catch-up-cold", "the same in a process that just started"],
  ["catch-up-default-heap", "the same without the server's memory settings"],
  ["delivery", "pipeline, every log is matched and delivered"],
  ["delivery-nats", "the same to an ordered NATS sink"],
  ["inserts", "raw grouped inserts of the same rows"],
  ["delivery-postgres", "the same as delivery, on PostgreSQL"],
  ["inserts-postgres", "the same as inserts, on PostgreSQL"],
  ["webhook", "every log to a webhook with all defaults"],
  ["webhook-durable", "the same with a durable buffer"],
  ["webhook-bare", "a bare loop of the same requests"],
  ["slow-node-parse", "one range at a time, from a slow node"],
  ["slow-node", "pipeline over the same node"],
  ["alone", "a network alone"],
  ["beside-stalled", "the same next to a stalled network"],
  ["few-monitors", "10 monitors that match no log"],
  ["many-monitors", "10,000 monitors that match no log"],
  ["varied-monitors", "the same with arguments, predicates and ABIs"],
] as const

/** Pairs of workloads, with the lowest acceptable ratio of their speeds. */
const RATIOS = [
  ["catch-up", "parse", 0.6],
  ["catch-up-cold", "parse", null],
  ["delivery", "inserts", 0.6],
  ["delivery-nats", "delivery", 0.5],
  ["delivery-postgres", "inserts-postgres", 0.5],
  ["webhook", "webhook-bare", 0.6],
  ["webhook-durable", "webhook-bare", 0.6],
  ["beside-stalled", "alone", 0.8],
  ["slow-node", "slow-node-parse", 4],
  ["many-monitors", "few-monitors", 0.8],
  ["varied-monitors", "few-monitors", null],
] as const

/** The limit for the peak RSS of catching up, in millions of bytes. */
const PEAK_MB = 250

/** The limit for what 10,000 monitors take more than ten, in millions of bytes. */
const MONITORS_MB = 100

const NAME = 68
const COLUMN = 12

/** Says whether a target is met. */
export const atMost = (value: number, most: number): string => `at most ${most}: ${value <= most ? "met" : "missed"}`

export const median = (values: ReadonlyArray<number>): number => values.toSorted((a, b) => a - b)[values.length >> 1]!

const count = (value: number): string => Math.round(value).toLocaleString("en")

const mib = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`

export const row = (name: string, ...columns: ReadonlyArray<string>): string =>
  name.padEnd(NAME) + columns.map((column) => column.padStart(COLUMN)).join("")

/** Logs per second. */
const speed = (rounds: Rounds, workload: Workload): number =>
  median(rounds.map((round) => (round[workload]!.logs * 1000) / round[workload]!.ms))

/** CPU time per log, in µs. */
const work = (rounds: Rounds, workload: Workload): number =>
  median(rounds.map((round) => (round[workload]!.cpuMs * 1000) / round[workload]!.logs))

const speedRow = (rounds: Rounds, name: string, workload: Workload): string =>
  row(
    name,
    count(speed(rounds, workload)),
    work(rounds, workload).toFixed(1),
    mib(median(rounds.map((round) => round[workload]!.peakRss))),
  )

/** Takes the median of per-round ratios, because the runs of one round see similar machine load. */
const ratioRow = (rounds: Rounds, a: Workload, b: Workload, target: number | null): string => {
  const ratio = median(rounds.map((round) => speed([round], a) / speed([round], b)))
  const effort = median(rounds.map((round) => work([round], b) / work([round], a)))
  const verdict = target === null ? "" : `   at least ${target}: ${ratio >= target ? "met" : "missed"}`
  return row(`${a} to ${b}`, ratio.toFixed(2), effort.toFixed(2)) + verdict
}

/** The target for HTTP requests per 1,000 blocks. */
const REQUESTS = 3

const requestRow = (name: string, { stats }: Watched, blocks: number, most: number | null = null): string => {
  const each = (requests: number) => ((requests * 1000) / blocks).toFixed(1)
  const calls = Object.entries(stats.calls).map(([method, requests]) => `${method} ${each(requests)}`)
  const verdict = most === null ? "" : `   ${atMost((stats.http * 1000) / blocks, most)}`
  return `${row(name, each(stats.http))}   ${calls.join(", ")}${verdict}`
}

/** A table, or nothing if it has no rows. */
const table = (head: string, rows: ReadonlyArray<string | undefined>): ReadonlyArray<string> => {
  const present = rows.filter((row) => row !== undefined)
  return present.length === 0 ? [] : [[head, ...present].join("\n")]
}

/** Renders the medians of the rounds; `blocks` is the length of the long chain. */
export const report = (rounds: Rounds, blocks: number): string => {
  const last = rounds.at(-1)!
  const stalls = rounds.flatMap((round) => round["beside-stalled"]?.stalled ?? [])
  const stall = (pick: (stall: Stall) => number) => median(stalls.map(pick))
  const peakRow = (workload: Workload) => {
    const mb = Math.ceil(median(rounds.map((round) => round[workload]!.peakRss)) / 1e6)
    return `${row(workload, count(mb))}   ${atMost(mb, PEAK_MB)}`
  }
  const monitorsRow = (workload: "many-monitors" | "varied-monitors", most: number | null) => {
    const more = (key: "peakRss" | "retained") =>
      Math.ceil(median(rounds.map((round) => round[workload]![key] - round["few-monitors"]![key])) / 1e6)
    const [peak, retained] = [more("peakRss"), more("retained")]
    const verdict = most === null ? "" : `   ${atMost(Math.max(peak, retained), most)}`
    return row(workload, count(peak), count(retained)) + verdict
  }
  return [
    table(
      row(`medians of ${rounds.length} rounds`, "logs/s", "CPU µs/log", "peak RSS"),
      WORKLOADS.map(([workload, name]) => last[workload] && speedRow(rounds, `${workload}: ${name}`, workload)),
    ),
    table(
      row("ratios", "speed", "CPU"),
      RATIOS.map(([a, b, target]) => last[a] && last[b] && ratioRow(rounds, a, b, target)),
    ),
    table(
      row("peak RSS of the runtime, with the server's memory settings", "MB"),
      (["catch-up", "catch-up-cold"] as const).map((workload) => last[workload] && peakRow(workload)),
    ),
    table(row("MB more than few-monitors", "peak RSS", "live heap"), [
      last["few-monitors"] && last["many-monitors"] && monitorsRow("many-monitors", MONITORS_MB),
      last["few-monitors"] && last["varied-monitors"] && monitorsRow("varied-monitors", null),
    ]),
    table(
      row("stored per match and its delivery", "bytes"),
      (["delivery", "delivery-postgres"] as const).map(
        (workload) => last[workload] && row(workload, count(last[workload].bytes / last[workload].delivered)),
      ),
    ),
    table(`${row("catch-up-requests: requests per 1,000 blocks", "HTTP")}   calls by method`, [
      last["catch-up"] && requestRow("    of catch-up", last["catch-up"], blocks),
      last.quiet && requestRow("    of quiet blocks", last.quiet, blocks),
      last.wide && requestRow("    of quiet blocks, in ranges of 1,000", last.wide, blocks, REQUESTS),
    ]),
    table(row("beside-stalled: while the other network is stalled", "RSS before", "RSS after", "in flight"), [
      last["beside-stalled"] &&
        row(
          "",
          mib(stall(({ rssAtStart }) => rssAtStart)),
          mib(stall(({ rssAtEnd }) => rssAtEnd)),
          count(stall(({ inFlight }) => inFlight)),
        ),
    ]),
  ]
    .flat()
    .join("\n\n")
}

interface Times {
  readonly name: string
  readonly micros: ReadonlyArray<number>
}

const ratioOf = ({ micros }: Times): number => micros.at(-1)! / micros[0]!

const timesRow = (times: Times): string =>
  row(`    ${times.name}`, ...times.micros.map((micros) => micros.toFixed(1)), ratioOf(times).toFixed(2))

const worstRow = (all: ReadonlyArray<Times>, sizes: ReadonlyArray<number>): string => {
  const worst = Math.max(...all.map(ratioOf))
  return `${row("    the largest ratio", ...sizes.map(() => ""), worst.toFixed(2))}   ${atMost(worst, 2)}`
}

/** Renders the times of statements by the number of delivery rows, the ratio of the last size to the first, and the plan. */
export const reportStatements = (
  title: string,
  statements: ReadonlyArray<StatementTimes>,
  sizes: ReadonlyArray<number>,
): string =>
  [
    "",
    row(title, ...sizes.map(count), "ratio") + "   indexes used",
    ...statements.map((statement) => `${timesRow(statement)}   ${statement.plan}`),
    worstRow(statements, sizes),
  ].join("\n")

/** Renders the time to read and count a page of dead letters, for each size. */
export const reportLetters = (times: ReadonlyArray<LetterTimes>, sizes: ReadonlyArray<number>): string =>
  [
    "",
    row("dead-letters: µs per page of 50, by dead letters", ...sizes.map(count), "ratio"),
    ...times.map(timesRow),
    worstRow(times, sizes),
  ].join("\n")

const speedOf = ({ logs, ms }: Measured): number => (logs * 1000) / ms

/** Renders the throughput of two processes next to that of one. */
export const reportActionProcesses = (results: ReadonlyArray<ProcessesTask & ProcessSpeeds>): string =>
  [
    row("    credits/s on PostgreSQL, by processes", "two", "one", "ratio"),
    ...results.map(({ accounts, oneAtATime, one, two }) => {
      const name = `    ${count(accounts)} accounts${oneAtATime ? ", oneAtATime" : ""}`
      const ratio = speedOf(two) / speedOf(one)
      const columns = [count(speedOf(two)), count(speedOf(one)), ratio.toFixed(2)]
      return `${row(name, ...columns)}   above 1: ${ratio > 1 ? "met" : "missed"}`
    }),
  ].join("\n")

/** Renders an action's throughput next to that of raw SQL. */
export const reportActions = (speeds: ReadonlyArray<ActionSpeed>): string => {
  const runRow = ({ name, action, bare, target }: ActionSpeed) => {
    const ratio = speedOf(action) / speedOf(bare)
    const columns = [count(speedOf(action)), count(speedOf(bare)), ratio.toFixed(2)]
    return `${row(`    ${name}`, ...columns)}   at least ${target}: ${ratio >= target ? "met" : "missed"}`
  }
  return [
    "",
    row("actions: deliveries/s to an action that writes one row", "action", "bare", "ratio"),
    ...speeds.map(runRow),
  ].join("\n")
}

/** Renders the speed of deposits, and the round trips to PostgreSQL and the runs that each takes. */
export const reportDeposits = (costs: ReadonlyMap<string, DepositCosts>): string =>
  [
    "",
    row("deposits: payments from a chain that update a balance", "per second", "trips", "runs"),
    ...Array.from(costs, ([way, one]) =>
      row(`    ${way}`, count(speedOf(one)), (one.roundTrips / one.logs).toFixed(2), (one.runs / one.logs).toFixed(2)),
    ),
  ].join("\n")
