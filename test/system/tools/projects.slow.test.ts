/* The compiled package in a program's project, under Next.js and the compiler. */
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad, toEventSelector, toHex } from "viem"
import { Anvil } from "../../support/anvil.ts"
import { printed } from "../../support/code-blocks.ts"
import { freePort } from "../../support/free-port.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../../support/process.ts"
import { programPath } from "../../support/programs.ts"
import { wait, waitFor } from "../../support/wait.ts"

const root = join(import.meta.dirname, "../../..")
const TSC = [process.execPath, join(root, "node_modules/typescript/bin/tsc")]
const NEXT = [process.execPath, "--require", "./offline.cjs", "node_modules/next/dist/bin/next"]
const NO_TELEMETRY = { NEXT_TELEMETRY_DISABLED: "1" }
const CUSTOMER = `0x${"22".repeat(20)}` as const

const TSCONFIG = printed("docs/guides/embedding.md", "json", "compilerOptions")

const SERVICE = readFileSync(join(root, "examples/deposit-service.ts"), "utf8")
  .replace("chain_id: 1,", "chain_id: 31337,")
  .replace("confirmations: 12", "confirmations: 0")

const ROUTE = `
  import { loadDeposits } from "../load-deposits"
  export async function GET() {
    const { service, Deposit, addCustomer } = await loadDeposits()
    await addCustomer("${CUSTOMER}")
    const rows = await service.orm.em.fork().findAll(Deposit, { orderBy: { amount: "asc" } })
    return new Response("amounts: " + rows.map(({ amount }) => amount))
  }`

/** `next dev` asks the registry for a newer version, which a test must not. */
const OFFLINE = `
  const { fetch } = globalThis
  globalThis.fetch = (url, init) => String(url).startsWith("https:") ? Promise.reject(new Error("offline")) : fetch(url, init)`

const run = Effect.fnUntraced(function* (cwd: string, ...command: ReadonlyArray<string>) {
  const { ended, output } = yield* launchProgram(command, { cwd, env: NO_TELEMETRY })
  return { code: yield* ended, text: output.stdout + output.stderr }
})

const succeed = (...args: Parameters<typeof run>) =>
  Effect.map(run(...args), ({ code, text }) => assert.strictEqual(code, 0, text))

/** Copies a folder's entries, as hard links where it can. Next.js does not follow symbolic links out of a project. */
const copyInto = (cwd: string, from: string, to: string) =>
  succeed(cwd, "sh", "-c", 'mkdir -p "$1" && { cp -PRlf "$0"/* "$1" || cp -PRf "$0"/* "$1"; }', from, to)

/** Makes a project with the compiled package. Its types take most of the time. */
const makeProject = Effect.fnUntraced(function* ({ hasTypes }: { readonly hasTypes: boolean }) {
  const cwd = yield* temporaryFolder
  yield* copyInto(cwd, join(root, "node_modules"), "node_modules")
  yield* writeFiles(cwd, {
    "package.json": { type: "module" },
    "node_modules/blockwatcher/package.json": readFileSync(join(root, "package.json"), "utf8"),
  })
  yield* succeed(
    root,
    ...TSC,
    "-p",
    "tsconfig.build.json",
    "--noCheck",
    "--declaration",
    `${hasTypes}`,
    "--outDir",
    join(cwd, "node_modules/blockwatcher/dist"),
  )
  return cwd
})

it.live(
  "the manual's recipe keeps one runtime under next dev with an edit, and under next start",
  () =>
    Effect.gen(function* () {
      const cwd = yield* makeProject({ hasTypes: false })
      yield* copyInto(cwd, dirname(programPath("next")), "node_modules")
      for (const file of ["load-deposits.js", "instrumentation.js", "next.config.mjs"])
        yield* writeFiles(cwd, { [file]: printed("docs/reference/typescript.md", "javascript", `// ${file}`) })
      yield* writeFiles(cwd, { "deposits.ts": SERVICE, "app/route.js": ROUTE, "offline.cjs": OFFLINE })
      const anvil = yield* Effect.acquireRelease(
        wait(() => Anvil.start()),
        (started) => wait(async () => started.stop()),
      )
      const token = yield* wait(() => anvil.deployEmitter())
      const topics = [toEventSelector("Transfer(address,address,uint256)"), pad("0x11"), pad(CUSTOMER)]
      const pay = (amount: number) => wait(() => anvil.emit(token, [{ topics, data: pad(toHex(amount)) }]))

      const launch = Effect.fnUntraced(function* (command: string, variables: object = { RPC_URL: anvil.url }) {
        const port = yield* wait(freePort)
        const env = { ...NO_TELEMETRY, NODE_OPTIONS: "--require ./offline.cjs", TOKEN: token, ...variables }
        const next = yield* launchProgram([...NEXT, command, "-H", "127.0.0.1", "-p", `${port}`], { cwd, env })
        const log = () => next.output.stdout + next.output.stderr
        const page = wait(() =>
          fetch(`http://127.0.0.1:${port}`).then(
            (response) => response.text(),
            () => "",
          ),
        )
        const shows = (expected: string) =>
          waitFor(expected, page, (text) => {
            assert.isFalse(next.hasEnded() || /globalThis|⨯/.test(log()), log())
            return text === expected
          })
        return { ...next, log, shows }
      })

      const dev = yield* launch("dev")
      yield* dev.shows("amounts: ")
      yield* pay(1)
      yield* dev.shows("amounts: 1")
      yield* writeFiles(cwd, {
        "deposits.ts": SERVICE.replace("amount: `", "amount: `new "),
        "app/route.js": ROUTE.replace("amounts", "edited"),
      })
      yield* dev.shows("edited: 1")
      // As the manual warns, the action's old code runs until a restart.
      yield* pay(2)
      yield* dev.shows("edited: 1,2")
      yield* dev.stop

      yield* pay(3)
      yield* succeed(cwd, ...NEXT, "build")
      const production = yield* launch("start")
      yield* production.shows("edited: 1,2,new 3")
      yield* production.stop

      yield* succeed(cwd, "rm", "-r", "data")
      const failing = yield* launch("start", {})
      yield* failing.waitUntil("it names the unset variable", () => failing.log().includes("RPC_URL is not set"))
    }),
  900_000,
)

it.live(
  "the manual quotes what the compiler says of a second MikroORM, and one copy compiles",
  () =>
    Effect.gen(function* () {
      const project = yield* makeProject({ hasTypes: true })
      const cwd = join(project, "program")
      yield* writeFiles(cwd, { "deposits.ts": SERVICE, "tsconfig.json": TSCONFIG })
      yield* succeed(cwd, ...TSC)
      yield* copyInto(cwd, programPath("mikro-orm-other"), "node_modules/@mikro-orm/core")
      const page = readFileSync(join(root, "docs/guides/deployment.md"), "utf8")
      assert.include((yield* run(cwd, ...TSC)).text, /the compiler reports "(.+)"/.exec(page)![1]!)
    }),
  900_000,
)
