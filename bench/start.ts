/*
 * The CPU time that a new process takes to import the runtime, until `serve` is up, until a program's first match,
 * until the demo's first line, or to run `status`.
 */
import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import { createInterface } from "node:readline"
import { pathToFileURL } from "node:url"
import { TRANSFER } from "../server/devnet/simulated/transfer.ts"
import { freePort } from "../test/support/free-port.ts"
import { CHAIN_ID, TOKEN } from "./generated-chain.ts"
import { serveChain } from "./processes.ts"

/** Makes a process answer each message with the CPU time of all its threads. */
const REPORTER = "data:text/javascript,process.on('message', () => process.send(process.cpuUsage()))"

const cpuMsUntilUp = async (args: ReadonlyArray<string>, cwd: string, env: Record<string, string> = {}) => {
  const child = spawn(process.execPath, ["--import", REPORTER, ...args], {
    cwd,
    env,
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  })
  const exited = once(child, "exit")
  for await (const line of createInterface(child.stdout!)) {
    if (!line.includes("is up")) continue
    child.send("report")
    const [{ user, system }] = (await once(child, "message")) as [NodeJS.CpuUsage]
    child.disconnect()
    child.kill()
    await exited
    return (user + system) / 1000
  }
  throw new Error(`node ${args.join(" ")} ended before it was up`)
}

const importing = (file: string, folder: string): Promise<number> => {
  const program = `await import(${JSON.stringify(pathToFileURL(file))}); console.log("it is up")`
  return cpuMsUntilUp(["--input-type=module", "--eval", program], folder)
}

const serving = (root: string, database: string): Promise<number> =>
  cpuMsUntilUp([resolve(root, "bin/blockwatcher.js"), "serve"], dirname(database), {
    BLOCKWATCHER_PORT: "0",
    BLOCKWATCHER_OPEN: "true",
    BLOCKWATCHER_DATABASE_URL: `sqlite:${database}`,
    NODE_COMPILE_CACHE: join(dirname(database), "compile-cache"),
  })

const FIRST_MATCH = `import { Blockwatcher, layerSqlite } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

const [url, path] = process.argv.slice(2)
const transfers = evmEvent({ id: "transfers", network: "chain", address: "${TOKEN}", event: "${TRANSFER}", sinks: [] })
const config = { chain_id: ${CHAIN_ID}, url, confirmations: 0, start: 1 }
const runtime = await Blockwatcher.start({
  storage: layerSqlite({ path }),
  plugins: [evmRpc],
  resources: { networks: [{ id: "chain", module: "evm-rpc", config }], monitors: [transfers] },
})
for await (const _ of runtime.feed.stream(transfers, { from: "beginning" })) console.log("it is up")`

/** A program with a new database, until its first match. */
const untilFirstMatch = async (root: string, database: string): Promise<number> => {
  const chain = await serveChain({ blocks: 1, logsPerBlock: 1 })
  writeFileSync(join(root, "first-match.js"), FIRST_MATCH)
  return cpuMsUntilUp(["first-match.js", chain.url, database], root).finally(chain.stop)
}

/** Makes a process print its CPU time in place of its first line, and exit. A message would wait for the imports. */
const FIRST_LINE_REPORTER = `data:text/javascript,console.log = () => {
  process.stdout.write(JSON.stringify(process.cpuUsage()));
  process.exit();
}`

/** The demo until its first line, with an empty compile cache, as after an installation. */
const untilFirstLine = async (root: string, database: string): Promise<number> => {
  const cwd = mkdtempSync(join(dirname(database), "demo-"))
  const args = ["--import", FIRST_LINE_REPORTER, resolve(root, "bin/blockwatcher.js"), "devnet"]
  const env = { BLOCKWATCHER_PORT: "0", NODE_COMPILE_CACHE: cwd }
  const output = execFileSync(process.execPath, args, { cwd, env, encoding: "utf8", timeout: 30_000 })
  const { user, system } = JSON.parse(output) as NodeJS.CpuUsage
  return (user + system) / 1000
}

/** The CPU time of all threads of the children that have ended. Linux counts it in hundredths of a second. */
const cpuMsOfChildren = (): number => {
  const [user, system] = readFileSync("/proc/self/stat", "utf8").split(" ").slice(15, 17)
  return 10 * (Number(user) + Number(system))
}

/** The second run of `status`, until it has exited, against a server of the same root without networks. */
const status = async (root: string, database: string): Promise<number> => {
  const bin = resolve(root, "bin/blockwatcher.js")
  const cwd = dirname(database)
  const env = { BLOCKWATCHER_PORT: String(await freePort()), NODE_COMPILE_CACHE: join(cwd, "compile-cache") }
  const server = spawn(process.execPath, [bin, "serve"], {
    cwd,
    env: { ...env, BLOCKWATCHER_OPEN: "true", BLOCKWATCHER_DATABASE_URL: `sqlite:${database}` },
    stdio: ["ignore", "pipe", "inherit"],
  })
  const exited = once(server, "exit")
  const run = () => {
    const before = cpuMsOfChildren()
    execFileSync(process.execPath, [bin, "status"], { cwd, env, timeout: 60_000 })
    return cpuMsOfChildren() - before
  }
  try {
    for await (const line of createInterface(server.stdout)) {
      if (!line.includes("is up")) continue
      run()
      return run()
    }
    throw new Error(`${bin} serve ended before it was up`)
  } finally {
    server.kill()
    await exited
  }
}

const oncePerRoot = <A>(prepare: (root: string, folder: string) => A) => {
  const prepared = new Map<string, A>()
  return (root: string, database: string): A => {
    if (!prepared.has(root)) prepared.set(root, prepare(root, dirname(database)))
    return prepared.get(root)!
  }
}

/** The root of a copy that is compiled like the published package. */
const compiled = oncePerRoot((checkout, folder) => {
  const root = mkdtempSync(join(folder, "package-"))
  const options = ["--noCheck", "--declaration", "false", "--outDir", join(root, "dist")]
  execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", "-p", "tsconfig.build.json", ...options], {
    cwd: checkout,
  })
  for (const name of ["bin", "package.json"]) cpSync(join(checkout, name), join(root, name), { recursive: true })
  symlinkSync(resolve(checkout, "node_modules"), join(root, "node_modules"))
  return root
})

/** An untimed start, which fills Node's compile cache. Returns its database. */
const startedOnce = oncePerRoot(async (root, folder) => {
  const database = `${mkdtempSync(join(folder, "existing-"))}.db`
  await serving(root, database)
  return database
})

const restarting = async (root: string, database: string) => serving(root, await startedOnce(root, database))

export const startWorkloads: Record<string, (checkout: string, database: string) => Promise<number>> = {
  import: (checkout, database) => importing(resolve(checkout, "core/index.ts"), dirname(database)),
  "import-compiled": (checkout, database) =>
    importing(join(compiled(checkout, database), "dist/core/index.js"), dirname(database)),
  start: restarting,
  "start-new": async (checkout, database) => {
    await startedOnce(checkout, database)
    return serving(checkout, database)
  },
  "start-compiled": (checkout, database) => restarting(compiled(checkout, database), database),
  "first-match-compiled": (checkout, database) => untilFirstMatch(compiled(checkout, database), database),
  "first-line": untilFirstLine,
  "first-line-compiled": (checkout, database) => untilFirstLine(compiled(checkout, database), database),
  status,
  "status-compiled": (checkout, database) => status(compiled(checkout, database), database),
}
