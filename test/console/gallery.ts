/*
 * `node test/console/gallery.ts FOLDER [PATTERN]` takes pictures of every view with realistic, faulty and empty data,
 * in both themes and at two widths, and tiles some into contact sheets. It prints each view's sideways scrolling and
 * violations of WCAG. The pattern chooses views by names such as `faulty-sink`.
 */
import { mkdir, readFile } from "node:fs/promises"
import { join } from "node:path"
import { Effect, Logger } from "effect"
import type { Page } from "playwright-core"
import { paths } from "../../server/console/app/shell/paths.ts"
import { HOLDERS } from "../../server/devnet/simulated/token-logs.ts"
import { assertAccessible, settled } from "./support/looks.ts"
import { emptyScene, faultyScene, incidentScene, realisticScene } from "./support/scenes.ts"
import { startConsole, type TestConsole } from "./support/start.ts"
import { theftScene } from "./support/theft.ts"
import { vaultResources, vaultStored } from "./support/vault.ts"

const [FOLDER, PATTERN = ""] = process.argv.slice(2)
if (FOLDER === undefined) throw new Error("Name the folder for the pictures.")

const SCENES = { realistic: realisticScene, incident: incidentScene, faulty: faultyScene, empty: emptyScene }
const [DESKTOP, PHONE] = [1440, 390]
const PER_SHEET = 6

const isChosen = (name: string) => new RegExp(PATTERN).test(name)

/** A view of one item takes its id. */
const takesId = (path: (id: never) => string) => path.length === 2

type View = readonly [name: string, path: string, button?: string]

/** Further states of pages. A button opens a dialog. */
const STATES: ReadonlyArray<View> = [
  ["matches-found", paths.matches({ search: HOLDERS[1] })],
  ["matches-not-found", paths.matches({ search: `0x${"ab".repeat(32)}`, since: "2020-01-01" })],
  ["acknowledge", paths.overview(), "Acknowledge"],
  ["acknowledge-all", paths.matches({ monitor: "keeper" }), "Acknowledge all"],
  ["silence-key", paths.newSilence({ monitor: "keeper", key: HOLDERS[1] })],
  ["matches-refused", paths.matches({ search: "0x7099…79C8" })],
  ["matches-download", paths.matches({ monitor: "keeper" }), "Download"],
  ["monitor-reads", paths.editMonitor("keeper"), "Add a read"],
  ["monitor-yaml", paths.duplicateMonitor("keeper"), "Edit as YAML"],
]

const viewsOf = async (scene: string, app: TestConsole): Promise<ReadonlyArray<View>> => {
  const list = scene === "incident" ? "alerts" : "matches"
  const { matches } = await app.api(`{ matches: ${list}(first: 1) { edges { node { id monitor } } } }`)
  const match = matches.edges[0]?.node
  const ids: Record<string, string | undefined> = {
    match: match?.id,
    monitor: match?.monitor,
    network: "base",
    sink: "ledger",
    route: "critical",
    silence: "upgrade",
    list: "deposits",
  }
  const { transaction: _, ...simple } = paths
  return Object.entries(simple).map(([name, path]) => {
    const id = takesId(path) ? (ids[name.replace(/edit|duplicate/, "").toLowerCase()] ?? "missing") : undefined
    return [name, path(id as never)]
  })
}

const fileOf = (name: string, width: number, theme: string) => join(FOLDER, `${name}-${width}-${theme}.png`)

/** Returns what is wrong with the view. */
const photograph = async (page: Page, name: string): Promise<ReadonlyArray<string>> => {
  const problems: Array<string> = []
  for (const width of [PHONE, DESKTOP]) {
    await page.setViewportSize({ width, height: 800 })
    await settled(page)
    const needed = await page.evaluate<number>("document.documentElement.scrollWidth")
    if (needed > width) problems.push(`scrolls sideways: ${needed} of ${width} pixels`)
    for (const theme of ["dark", "light"] as const) {
      await page.emulateMedia({ colorScheme: theme })
      await page.screenshot({ path: fileOf(name, width, theme), fullPage: true, caret: "initial" })
    }
  }
  await assertAccessible(page).catch((error: Error) => problems.push(error.message))
  return problems
}

/** A sheet shows the top of each picture. */
const tile = async (app: TestConsole, sheet: string, names: ReadonlyArray<string>, width: number, theme: string) => {
  const [columns, height] = width === PHONE ? [PER_SHEET, 1300] : [2, 660]
  const tiles = names.map(async (name) => {
    const picture = await readFile(fileOf(name, width, theme), "base64")
    return `<div style="max-height: ${height}px; overflow: hidden">${name}<img width="100%" src="data:image/png;base64,${picture}"></div>`
  })
  const page = await app.context.newPage()
  await page.setViewportSize({ width: 2000, height: 600 })
  await page.setContent(
    `<!doctype html><body style="display: grid; grid-template-columns: repeat(${columns}, 1fr); gap: 8px; background: #999">${(await Promise.all(tiles)).join("")}`,
  )
  await page.screenshot({ path: fileOf(sheet, width, theme), fullPage: true })
  await page.close()
}

const visit = async (scene: string, app: TestConsole, only?: ReadonlyArray<View>) => {
  const views = (only ?? [...(await viewsOf(scene, app)), ...STATES])
    .map(([name, path, button]) => ({ name: `${scene}-${name}`, path, button }))
    .filter(({ name }) => isChosen(name))
  const page = await app.open(paths.overview())
  const show = async (path: string, button: string | undefined) => {
    await page.goto(`${app.consoleUrl}#${path}`)
    await settled(page)
    if (button === undefined) return
    // The empty scene has no monitor to edit.
    const opener = page.getByRole("button", { name: button }).first()
    if (scene !== "empty" || (await opener.isVisible())) await opener.click()
  }
  for (let first = 0; first < views.length; first += PER_SHEET) {
    const some = views.slice(first, first + PER_SHEET)
    for (const { name, path, button } of some) {
      const unopened = await show(path, button).then(
        () => [],
        (error: Error) => [error.message],
      )
      const problems = [...unopened, ...(await photograph(page, name)), ...app.takeTroubles()]
      await page.keyboard.press("Escape")
      if (problems.length > 0) process.exitCode = 1
      process.stdout.write(`${name}: ${problems.join("\n") || "ok"}\n`)
    }
    const names = some.map(({ name }) => name)
    const sheet = `sheet-${scene}-${first / PER_SHEET + 1}`
    await tile(app, sheet, names, DESKTOP, scene === "faulty" ? "dark" : "light")
    await tile(app, sheet, names, PHONE, scene === "faulty" ? "light" : "dark")
  }
}

await mkdir(FOLDER, { recursive: true })
for (const [scene, start] of Object.entries(SCENES)) {
  if (![...Object.keys(paths), ...STATES.map(([name]) => name)].some((name) => isChosen(`${scene}-${name}`))) continue
  const run = Effect.flatMap(start, (app) => Effect.promise(() => visit(scene, app)))
  await Effect.runPromise(run.pipe(Effect.scoped, Effect.provide(Logger.layer([]))))
}

// Transactions need a real chain.
if (isChosen("theft-transaction")) {
  const run = Effect.flatMap(theftScene, (app) => {
    const views = Object.entries(app.hashes).map(([name, hash]): View => [
      `transaction-${name}`,
      paths.transaction("devnet", hash),
    ])
    return Effect.promise(() => visit("theft", app, [["transaction-match", app.link], ...views]))
  })
  await Effect.runPromise(run.pipe(Effect.scoped, Effect.provide(Logger.layer([]))))
}

if (isChosen("vault-values")) {
  const run = Effect.gen(function* () {
    const app = yield* startConsole({ resources: yield* vaultResources })
    yield* Effect.provideContext(vaultStored, app.runtime)
    const views: ReadonlyArray<View> = [
      ["values", paths.monitor("vault")],
      ["values-backtest", paths.editMonitor("vault"), "Run a backtest"],
    ]
    yield* Effect.promise(() => visit("vault", app, views))
  })
  await Effect.runPromise(run.pipe(Effect.scoped, Effect.provide(Logger.layer([]))))
}
