import { loadavg } from "node:os"
import { setTimeout as sleep } from "node:timers/promises"
import { Effect } from "effect"
import type { BrowserContext, Page } from "playwright-core"
import { launchBrowser } from "../test/support/browser.ts"
import type { Pace, Reading } from "./console-server.ts"
import { serveConsole } from "./processes.ts"

/**
 * Runs the console in Chromium against a server with 10,000 monitors and 100 networks, in its own process.
 *
 * - `node bench/console.ts pages [MINUTES]` keeps three pages open at 500 matches a second, and prints their memory and delays.
 * - `node bench/console.ts overview [MINUTES]` does so for the overview alone, with its live list of matches.
 * - `node bench/console.ts cost [MINUTES]` compares the server's CPU time per delivered match with and without an open page.
 */

type Server = Awaited<ReturnType<typeof serveConsole>>

interface View {
  readonly path: string
  /** Exists once the page shows its data. */
  readonly loaded: string
  /** Gets the keys, in turn. Each changes the text of `effect`. */
  readonly control: string
  readonly keys: ReadonlyArray<string>
  readonly effect: string
}

const PAUSE_NEWEST = "section:has(.match-list) button"
const PAUSE = ".match-bar > :last-child"

const VIEWS = {
  Overview: { path: "/", loaded: ".match-row", control: PAUSE_NEWEST, keys: ["Enter", "Enter"], effect: PAUSE_NEWEST },
  Matches: { path: "/matches", loaded: ".match-row", control: PAUSE, keys: ["Enter", "Enter"], effect: PAUSE },
  Monitors: {
    path: "/monitors",
    loaded: "main tbody a",
    control: "main input[type=search]",
    keys: ["7", "Backspace"],
    effect: "main tbody a",
  },
} satisfies Record<string, View>

/** The pages' longest usual interval between two queries. */
const ROUND_MS = 10_000
const SETTLE_MS = 2_000
const PATIENCE_MS = 120_000

const quantile = (values: ReadonlyArray<number>, share: number): number =>
  values.toSorted((a, b) => a - b)[Math.round((values.length - 1) * share)] ?? 0

const row = (name: string, cells: ReadonlyArray<string | number>): void =>
  console.log(`  ${name.padEnd(22)}${cells.map((cell) => String(cell).padStart(14)).join("")}`)

const rate = (from: Reading, to: Reading): number => (1_000 * (to.delivered - from.delivered)) / (to.atMs - from.atMs)

const open = async (context: BrowserContext, { url }: Server, { path, loaded }: View): Promise<Page> => {
  const page = await context.newPage()
  await page.goto(`${url}#${path}`)
  await page.locator(loaded).first().waitFor()
  if (await page.evaluate("document.hidden")) throw new Error(`${path} is hidden, so it would do no work`)
  return page
}

/** The ms from a key press until the frame that shows its effect. */
const timeKey = async (page: Page, { control, effect }: View, key: string): Promise<number> => {
  await page.locator(control).first().focus()
  await page.evaluate(`(() => {
    const text = () => document.querySelector(${JSON.stringify(effect)})?.textContent
    const before = text()
    window.delay = new Promise((resolve, reject) => {
      addEventListener("keydown", ({ timeStamp }) => {
        const look = () => {
          if (text() !== before) setTimeout(() => resolve(performance.now() - timeStamp))
          else if (performance.now() - timeStamp > ${PATIENCE_MS}) reject(new Error("the key has no effect"))
          else requestAnimationFrame(look)
        }
        requestAnimationFrame(look)
      }, { once: true, capture: true })
    })
  })()`)
  await page.keyboard.press(key)
  return page.evaluate<number>("delay")
}

const watch = async (context: BrowserContext, server: Server, name: string, view: View) => {
  const page = await open(context, server, view)
  const devtools = await context.newCDPSession(page)
  await devtools.send("Performance.enable", { timeDomain: "threadTicks" })
  await page.evaluate(`{
    window.tasks = []
    new PerformanceObserver((list) => tasks.push(...list.getEntries().map((task) => task.duration))).observe({ type: "longtask" })
  }`)
  const metrics = async () => {
    const all = (await devtools.send("Performance.getMetrics")).metrics
    return Object.fromEntries(all.map((metric) => [metric.name, metric.value]))
  }
  const delays: Array<number> = []
  const tasks: Array<number> = []
  let last = await metrics()
  return {
    pressKeys: async () => {
      for (const key of view.keys) delays.push(await timeKey(page, view, key))
    },
    printMinute: async (minute: number) => {
      const recent = await page.evaluate<Array<number>>("tasks.splice(0)")
      tasks.push(...recent)
      const busy = await metrics()
      const share = (busy["TaskDuration"]! - last["TaskDuration"]!) / (busy["Timestamp"]! - last["Timestamp"]!)
      await devtools.send("HeapProfiler.collectGarbage")
      // The forced collection is no task of the page.
      await page.evaluate("new Promise((resolve) => setTimeout(resolve, 100)).then(() => void tasks.splice(0))")
      last = await metrics()
      row(`${minute.toFixed(1)} ${name}`, [
        (last["JSHeapUsedSize"]! / 1e6).toFixed(2),
        last["Nodes"]!,
        last["JSEventListeners"]!,
        (100 * share).toFixed(1),
        quantile(recent, 1).toFixed(),
      ])
    },
    printDelays: () =>
      row(name, [
        ...[0.5, 0.95, 1].map((share) => quantile(delays, share).toFixed()),
        tasks.length,
        quantile(tasks, 1).toFixed(),
      ]),
  }
}

const pages = async (
  context: BrowserContext,
  server: Server,
  minutes: number,
  views: Readonly<Record<string, View>> = VIEWS,
): Promise<void> => {
  const watched = []
  for (const [name, view] of Object.entries(views)) watched.push(await watch(context, server, name, view))
  const first = await server.run("500/s")
  const start = performance.now()
  row("minute", ["heap, MB", "DOM nodes", "listeners", "CPU, %", "longest task"])
  for (let minute = 0; minute < minutes;) {
    minute = Math.min(minute + 1, minutes)
    const left = () => start + minute * 60_000 - performance.now()
    while (left() > 0) {
      for (const page of watched) await page.pressKeys()
      await sleep(Math.max(0, Math.min(ROUND_MS, left())))
    }
    for (const page of watched) await page.printMinute(minute)
  }
  row("ms", ["key: median", "key: 95 %", "key: worst", "tasks > 50 ms", "longest task"])
  for (const page of watched) page.printDelays()
  console.log(`  ${rate(first, await server.run("500/s")).toFixed()} matches a second were delivered`)
}

const overview = (context: BrowserContext, server: Server, minutes: number): Promise<void> =>
  pages(context, server, minutes, { Overview: VIEWS.Overview })

/** The server's CPU µs per delivered match, and its matches a second, while a view is open. */
const measure = async (context: BrowserContext, server: Server, pace: Pace, view: View | null) => {
  // A saturated server may not answer a page's first query in time.
  await server.run("500/s")
  const page = view && (await open(context, server, view))
  await server.run(pace)
  await sleep(SETTLE_MS)
  const from = await server.run(pace)
  await sleep(ROUND_MS)
  const to = await server.run(pace)
  await page?.close()
  return { cpu: (1_000 * (to.cpuMs - from.cpuMs)) / (to.delivered - from.delivered), rate: rate(from, to) }
}

const cost = async (context: BrowserContext, server: Server, minutes: number): Promise<void> => {
  for (const pace of ["500/s", "flat out"] as const) {
    const contenders = Object.entries({ "no page": null, Overview: VIEWS.Overview, Matches: VIEWS.Matches }).map(
      ([name, view]) => ({ name, view, cpus: [] as Array<number>, rates: [] as Array<number> }),
    )
    await server.run(pace)
    await sleep(ROUND_MS)
    const end = performance.now() + minutes * 30_000
    for (let round = 0; performance.now() < end; round++) {
      // The database grows, so the order alternates.
      for (const { view, cpus, rates } of round % 2 === 0 ? contenders : contenders.toReversed()) {
        const result = await measure(context, server, pace, view)
        cpus.push(result.cpu)
        rates.push(result.rate)
      }
    }
    const alone = contenders[0]!.cpus
    row(`${pace}, ${alone.length} rounds`, ["matches/s", "CPU µs/match", "ratio: median", "least", "most"])
    for (const { name, cpus, rates } of contenders) {
      const ratios = cpus.map((cpu, round) => cpu / alone[round]!)
      row(name, [
        ...[rates, cpus].map((values) => quantile(values, 0.5).toFixed()),
        ...[0.5, 0, 1].map((share) => quantile(ratios, share).toFixed(3)),
      ])
    }
  }
}

const [part, minutes = "10"] = process.argv.slice(2)
if ((part !== "pages" && part !== "overview" && part !== "cost") || !(Number(minutes) > 0)) {
  console.error("usage: node bench/console.ts pages|overview|cost [MINUTES]")
  process.exit(1)
}

await Effect.gen(function* () {
  const server = yield* Effect.acquireRelease(Effect.promise(serveConsole), ({ stop }) => Effect.sync(stop))
  const { context } = yield* launchBrowser
  context.setDefaultTimeout(PATIENCE_MS)
  yield* Effect.promise(() => ({ pages, overview, cost })[part](context, server, Number(minutes)))
  console.log(`  load average: ${loadavg()[1]!.toFixed(1)}`)
}).pipe(Effect.scoped, Effect.runPromise)
