import type { Cost, Following } from "./contenders/following.ts"
import type { LiveRun } from "./contenders/live.ts"
import { atMost, row } from "./report.ts"

/** Targets for the added latency: over the node's notification with a WebSocket, and over the poll interval without. */
const MEDIAN_MS = 20
const WORST_MS = 150
/** The target for HTTP requests per new block, not counting one poll per interval. */
const REQUESTS = 2

const quantile = (times: ReadonlyArray<number>, part: number): number =>
  times.toSorted((a, b) => a - b)[Math.min(times.length - 1, Math.floor(times.length * part))]!

const timesRow = (name: string, times: ReadonlyArray<number>): string =>
  row(name, quantile(times, 0.5).toFixed(1), quantile(times, 0.99).toFixed(1))

const requestRow = (name: string, { stats, delivered, tookMs }: LiveRun, pollMs: number): string => {
  const blocks = delivered.length
  const each = (stats.http - tookMs / pollMs) / blocks
  const calls = Object.entries(stats.calls).map(([method, count]) => `${method} ${(count / blocks).toFixed(2)}`)
  return `${row(name, (stats.http / blocks).toFixed(2), Math.max(0, each).toFixed(2))}   ${atMost(each, REQUESTS)}   ${calls.join(", ")}`
}

/** Renders the latency from block to webhook and the requests per block, with and without a WebSocket. */
export const reportLive = (announced: LiveRun, polled: LiveRun, pollMs: number): string => {
  const above = announced.delivered.map((ms, i) => ms - announced.notified[i]!)
  return [
    "",
    row("latency: ms from a block to its delivery", "median", "99 %"),
    timesRow("    the node's own notification", announced.notified),
    timesRow("    with ws_url", announced.delivered),
    `${timesRow("    above the notification", above)}   ${atMost(quantile(above, 0.5), MEDIAN_MS)}, ${atMost(quantile(above, 0.99), WORST_MS)}`,
    `${timesRow("    without", polled.delivered)}   99 % ${atMost(quantile(polled.delivered, 0.99), pollMs + WORST_MS)}`,
    "",
    `${row("block-requests: HTTP requests for a new block", "all", "excl. polls")}   calls by method`,
    requestRow("    with ws_url", announced, pollMs),
    requestRow("    without", polled, pollMs),
  ].join("\n")
}

const DAY_S = 86_400

const costRow = ({ blockMs, socket, confirmations, requests, calls, logCalls, delays }: Cost): string => {
  const isFast = blockMs < 1000
  const delay = quantile(delays, 0.5)
  const counts = [requests, calls, logCalls].map((rate) =>
    isFast ? `${rate.toFixed(2)}/s` : `${Math.round(rate * DAY_S)}/day`,
  )
  const bounds = isFast
    ? `${atMost(requests, 2)}, ${atMost(delay, 500)}`
    : atMost(requests * DAY_S, socket ? 10_000 : 25_000)
  const name = `    ${blockMs / 1000} s blocks, ${socket ? "ws_url" : "polling"}, ${confirmations} confirmations`
  return `${row(name, ...counts, delay.toFixed(0))}   ${bounds}`
}

/** Renders how fast a reorg reaches the webhook, and what following a chain costs. */
export const reportFollowing = ({ costs, retracted, replaced, load }: Following): string =>
  [
    "",
    row(`reorg: ms after a reorg (load ${load.toFixed(1)})`, "median", "99 %"),
    `${timesRow("    last retraction", retracted)}   ${atMost(quantile(retracted, 0.5), 100)}`,
    `${timesRow("    last replacement", replaced)}   ${atMost(quantile(replaced, 0.5), 150)}`,
    "",
    row("following: following the head, per URL", "requests", "calls", "eth_getLogs", "median ms"),
    ...costs.map(costRow),
  ].join("\n")
